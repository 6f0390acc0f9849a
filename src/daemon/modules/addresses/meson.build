module_sources += files('addresses.c')
