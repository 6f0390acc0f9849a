module_sources += files('links.c')
