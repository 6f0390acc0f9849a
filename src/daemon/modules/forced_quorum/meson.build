module_sources += files('forced_quorum.c')
