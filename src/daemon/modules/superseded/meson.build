module_sources += files('superseded.c')
