module_sources += files('maintenance.c')
