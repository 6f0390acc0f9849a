module_sources += files('recovery.c')
