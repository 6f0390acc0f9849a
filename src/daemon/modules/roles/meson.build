module_sources += files('roles.c')
