module_sources += files('eligibility.c')
