module_sources += files('restart_check.c')
