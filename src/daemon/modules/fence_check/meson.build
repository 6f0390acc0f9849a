module_sources += files('fence_check.c')
