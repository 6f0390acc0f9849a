module_sources += files('recovery_target.c')
