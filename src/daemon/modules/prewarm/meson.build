module_sources += files('prewarm.c')
