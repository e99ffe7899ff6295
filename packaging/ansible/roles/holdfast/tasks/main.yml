---
- name: Validate the variables
  ansible.builtin.assert:
    that:
      - holdfast_first_node in groups['all']
      - holdfast_cluster_name | length > 0
      - holdfast_addresses | length > 0
      - holdfast_quorum | length > 0
    fail_msg: >-
      holdfast_first_node (a host of the inventory), holdfast_cluster_name, holdfast_addresses and holdfast_quorum have to be set:
      /usr/share/doc/holdfast/guides/ansible.md
    quiet: true

- name: Install the package
  ansible.builtin.include_tasks: package.yml
  when: holdfast_package | length > 0 or holdfast_needs | length > 0

- name: Check whether this machine is in a cluster
  ansible.builtin.stat:
    path: /etc/holdfast/holdfast.toml
  register: holdfast_there

- name: Create the cluster
  ansible.builtin.command:
    argv: "{{ ['holdfast', 'cluster', 'create', '--name', holdfast_cluster_name, '--node', holdfast_node_name, '--quorum', '-']
      + (holdfast_addresses | map('regex_replace', '^', '--address=') | list) }}"
    stdin: "{{ holdfast_quorum }}"
    creates: /etc/holdfast/holdfast.toml
  register: holdfast_made
  failed_when: false
  no_log: true  # the quorum's address may have a password in it
  when: inventory_hostname == holdfast_first_node

- name: Check that the cluster was created
  ansible.builtin.assert:
    that: holdfast_made.rc | default(0) == 0
    fail_msg: "{{ holdfast_made.stderr | default('') }}"
    quiet: true

- name: Join the cluster
  ansible.builtin.include_tasks: join.yml
  when: inventory_hostname != holdfast_first_node and not holdfast_there.stat.exists and not ansible_check_mode

- name: Report that this machine would join
  ansible.builtin.debug:
    msg: "{{ holdfast_node_name }} would join {{ holdfast_cluster_name }}"
  changed_when: true
  when: inventory_hostname != holdfast_first_node and not holdfast_there.stat.exists and ansible_check_mode

- name: Configure the cluster
  ansible.builtin.include_tasks: configure.yml
  # Where the cluster would only be made there is nothing to compare with yet.
  when: holdfast_configuration | length > 0 and (holdfast_there.stat.exists or not ansible_check_mode)
  run_once: true
