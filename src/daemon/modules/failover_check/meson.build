module_sources += files('failover_check.c')
