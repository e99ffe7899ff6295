---
# A service that runs is not restarted: 'holdfast cluster patch' does that, node by node.
- name: Find the package manager and the package names
  ansible.builtin.import_tasks: distribution.yml

- name: Check that the needs are known
  ansible.builtin.assert:
    that: holdfast_needs | difference(holdfast_distribution) | length == 0
    fail_msg: "holdfast_needs has names that are not in distributions.txt: {{ holdfast_needs | difference(holdfast_distribution) | join(', ') }}"
    quiet: true

- name: Install the packages that the cluster needs
  ansible.builtin.package:
    name: "{{ (holdfast_needs | map('extract', holdfast_distribution) | join(' ')).split() }}"
    state: present
    use: "{{ holdfast_distribution.manager }}"
  when: holdfast_needs | length > 0

- name: Install the package from a repository
  ansible.builtin.package:
    name: "{{ holdfast_package }}"
    state: present
    use: "{{ holdfast_distribution.manager }}"
  when: holdfast_package | length > 0 and not holdfast_package_is_file

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ holdfast_package }}"
    dest: "{{ holdfast_package_copy | dirname }}/"
    mode: "0644"
  when: holdfast_package_is_file

# In a dry run the file is not there.
- name: Install the Debian package from the file
  ansible.builtin.apt:
    deb: "{{ holdfast_package_copy }}"
  when: holdfast_package.endswith('.deb') and not ansible_check_mode

# The file comes from the control machine and is not signed, like the Debian package.
- name: Install the RPM from the file
  ansible.builtin.package:
    name: "{{ holdfast_package_copy }}"
    state: present
    disable_gpg_check: true
    use: "{{ holdfast_distribution.manager }}"
  when: holdfast_package.endswith('.rpm') and not ansible_check_mode
