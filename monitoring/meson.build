# What Prometheus and Grafana are given: docs/reference/control-protocol.md.
install_data('alerts.yml', 'grafana.json', install_dir: get_option('datadir') / 'holdfast')
