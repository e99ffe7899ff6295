---
- name: Identify the distribution
  ansible.builtin.shell: . /etc/os-release && echo "$ID $ID_LIKE $(uname -m)"
  register: holdfast_os_ids
  check_mode: false
  changed_when: false

- name: Read the table of distributions
  ansible.builtin.set_fact:
    holdfast_table: "{{ lookup('file', role_path + '/files/distributions.txt') }}"
