module_sources += files('replica_stats.c')
