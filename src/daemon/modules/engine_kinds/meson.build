module_sources += files('engine_kinds.c')
