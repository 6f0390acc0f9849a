module_sources += files('failover_delay.c')
