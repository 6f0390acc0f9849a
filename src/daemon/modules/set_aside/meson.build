module_sources += files('set_aside.c')
