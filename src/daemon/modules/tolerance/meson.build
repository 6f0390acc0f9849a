module_sources += files('tolerance.c')
