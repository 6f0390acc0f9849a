# The Ansible role: docs/how-to/ansible.md.
install_subdir('roles', install_dir: get_option('datadir') / 'holdfast' / 'ansible')
