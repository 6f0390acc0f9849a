module_sources += files('prestart_check.c')
