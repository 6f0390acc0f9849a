---
- name: Check the role variables
  ansible.builtin.import_tasks: variables.yml
  any_errors_fatal: true

# Hosts outside --limit count too. Otherwise a reinstalled first node would create a second cluster.
- name: Find the existing members
  ansible.builtin.stat:
    path: /etc/holdfast/node
    get_checksum: false
    get_mime: false
    get_attributes: false
  delegate_to: "{{ item }}"
  loop: "{{ holdfast_hosts }}"
  run_once: true
  any_errors_fatal: true
  register: _holdfast_node_files

- name: Prepare the node
  ansible.builtin.import_tasks: prepare.yml

- name: Check whether Holdfast is installed
  ansible.builtin.command: holdfast version
  register: _holdfast_version
  check_mode: false
  changed_when: false
  failed_when: false

# An existing installation is never upgraded here, because nodes must be upgraded one at a time.
- name: Install Holdfast
  ansible.builtin.include_tasks: install.yml
  vars:
    _holdfast_source: "{{ holdfast_package_file or 'holdfast' }}"
  when: _holdfast_version.rc != 0

- name: Install the PostgreSQL module
  ansible.builtin.include_tasks: install.yml
  loop: "{{ holdfast_module_packages }}"
  loop_control:
    loop_var: _holdfast_source

- name: Store the backup secrets
  ansible.builtin.import_tasks: secrets.yml

- name: Create the cluster, or check an existing member
  ansible.builtin.command:
    argv: "{{ ['holdfast', 'init', '--cluster', _holdfast_config.cluster] + _holdfast_identity + _holdfast_options }}"
  register: _holdfast_init
  check_mode: false
  changed_when: _holdfast_init.rc == 0 and (_holdfast_init.stdout | from_json)[_holdfast_changed]
  any_errors_fatal: true
  when:
    - inventory_hostname in _holdfast_members + [_holdfast_seed]
    - _holdfast_version.rc == 0 or not ansible_check_mode

- name: Join the other nodes, one at a time
  ansible.builtin.include_tasks: join.yml
  loop: "{{ holdfast_hosts | reject('in', _holdfast_members + [_holdfast_seed]) | list }}"
  loop_control:
    loop_var: _holdfast_joiner
  when: inventory_hostname == _holdfast_joiner

- name: Configure the cluster
  when: not ansible_check_mode or _holdfast_members == holdfast_hosts
  block:
    - name: Create the instances
      ansible.builtin.include_tasks: create.yml
      loop: "{{ range(holdfast_instances | length) | list }}"
      loop_control:
        loop_var: _holdfast_index

    - name: Apply the configuration
      ansible.builtin.import_tasks: apply.yml

    # In check mode, the instance may be missing from a configuration that is not applied yet.
    - name: Create the databases and logins
      ansible.builtin.include_tasks: login.yml
      loop: "{{ range(holdfast_instances | length) | list }}"
      loop_control:
        loop_var: _holdfast_index
      when: "'database' in _holdfast_instance and not (ansible_check_mode and _holdfast_apply is changed)"

- name: Start the console
  ansible.builtin.systemd:
    name: holdfast-web
    state: started
    enabled: true
  when: holdfast_console | bool and (_holdfast_version.rc == 0 or not ansible_check_mode)

- name: Test the alerts
  ansible.builtin.import_tasks: alerts.yml
  when: holdfast_test_alerts | bool
