module_sources += files('logging.c')
