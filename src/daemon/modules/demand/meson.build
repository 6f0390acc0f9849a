module_sources += files('demand.c')
