module_sources += files('port_check.c')
