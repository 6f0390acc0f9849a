module_sources += files('guards.c')
