module_sources += files('replica_data.c')
