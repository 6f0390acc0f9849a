module_sources += files('recovery_work.c')
