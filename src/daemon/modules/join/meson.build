module_sources += files('join.c')
