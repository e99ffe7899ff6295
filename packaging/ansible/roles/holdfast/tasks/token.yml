---
- name: Get a token
  ansible.builtin.command:
    argv: "{{ ['holdfast', '--json', 'node', 'add', holdfast_node_name] + (holdfast_addresses | map('regex_replace', '^', '--address=') | list) }}"
  delegate_to: "{{ holdfast_first_node }}"
  throttle: 1
  register: holdfast_invitation
  changed_when: true
  # The output is secret. The calling task reports errors.
  failed_when: false
  no_log: true
