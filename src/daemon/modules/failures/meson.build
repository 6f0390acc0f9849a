module_sources += files('failures.c')
