---
# Ansible logs its commands, and the configuration may contain passwords. Show only the names of changed properties.
- name: Compare the configuration
  ansible.builtin.command:
    argv: [holdfast, --json, apply, "-", --dry-run]
    stdin: "{{ holdfast_configuration }}"
  delegate_to: "{{ holdfast_first_node }}"
  register: holdfast_difference
  check_mode: false
  changed_when: ansible_check_mode and holdfast_difference.rc == 0 and (holdfast_difference.stdout | from_json).changes | length > 0
  failed_when: false
  no_log: true

- name: Check that the configuration is valid
  ansible.builtin.assert:
    that: holdfast_difference.rc == 0
    fail_msg: "{{ holdfast_difference.stderr }}"
    quiet: true

- name: Show the differences
  ansible.builtin.debug:
    msg: "{{ (holdfast_difference.stdout | from_json).changes | map('regex_replace', '=[\\s\\S]*', '=…') | list }}"
  when: (holdfast_difference.stdout | from_json).changes | length > 0

- name: Apply the configuration
  ansible.builtin.command:
    argv: [holdfast, --json, --yes, apply, "-"]
    stdin: "{{ holdfast_configuration }}"
  delegate_to: "{{ holdfast_first_node }}"
  register: holdfast_applied
  changed_when: true
  failed_when: false
  no_log: true
  when: (holdfast_difference.stdout | from_json).changes | length > 0

- name: Check that the configuration was applied
  ansible.builtin.assert:
    that: holdfast_applied.rc | default(0) == 0
    fail_msg: "{{ holdfast_applied.stderr | default('') }}"
    quiet: true
