module_sources += files('node_report.c')
