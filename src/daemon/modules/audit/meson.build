module_sources += files('audit.c')
