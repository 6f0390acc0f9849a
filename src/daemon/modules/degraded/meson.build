module_sources += files('degraded.c')
