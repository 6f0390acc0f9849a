module_sources += files('requests.c')
