module_sources += files('health.c')
