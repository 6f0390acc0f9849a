module_sources += files('causes.c')
