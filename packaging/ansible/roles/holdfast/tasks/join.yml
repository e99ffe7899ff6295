---
- name: Get a token for this machine
  ansible.builtin.include_tasks: token.yml

- name: Remove the node entry of an unfinished join
  ansible.builtin.command:
    argv: [holdfast, --yes, node, evict, "{{ holdfast_node_name }}"]
  delegate_to: "{{ holdfast_first_node }}"
  register: holdfast_forgotten
  changed_when: true
  when: holdfast_invitation.rc != 0 and 'has not joined yet' in holdfast_invitation.stderr

- name: Get another token
  ansible.builtin.include_tasks: token.yml
  when: holdfast_forgotten is not skipped

- name: Check that a token was issued
  ansible.builtin.assert:
    that: holdfast_invitation.rc == 0
    fail_msg: "{{ holdfast_invitation.stderr }}"
    quiet: true

- name: Join
  ansible.builtin.command:
    argv: [holdfast, cluster, join, "-"]
    stdin: "{{ (holdfast_invitation.stdout | from_json).token }}"
    creates: /etc/holdfast/holdfast.toml
  register: holdfast_joined
  failed_when: false
  no_log: true

- name: Check that the node has joined
  ansible.builtin.assert:
    that: holdfast_joined.rc == 0
    fail_msg: "{{ holdfast_joined.stderr }}"
    quiet: true
