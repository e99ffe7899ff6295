---
# A service that runs is not restarted: 'holdfast cluster patch' does that, node by node.
- name: Install the package from APT
  ansible.builtin.apt:
    name: "{{ holdfast_package }}"
  when: not holdfast_package.endswith('.deb')

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ holdfast_package }}"
    dest: /var/cache/apt/archives/{{ holdfast_package | basename }}
    mode: "0644"
  when: holdfast_package.endswith('.deb')

- name: Install the package from the file
  ansible.builtin.apt:
    deb: /var/cache/apt/archives/{{ holdfast_package | basename }}
  # In a dry run the file is not there.
  when: holdfast_package.endswith('.deb') and not ansible_check_mode
