module_sources += files('disk_use.c')
