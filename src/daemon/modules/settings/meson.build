module_sources += files('settings.c')
