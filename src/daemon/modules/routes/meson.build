module_sources += files('routes.c')
