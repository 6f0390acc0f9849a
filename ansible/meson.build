# The Ansible role: docs/how-to/automate.md.
install_subdir('roles', install_dir: get_option('datadir') / 'holdfast' / 'ansible')
