module_sources += files('names.c')
