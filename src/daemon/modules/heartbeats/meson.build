module_sources += files('heartbeats.c')
