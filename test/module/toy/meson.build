module_sources += files('toy.c')
