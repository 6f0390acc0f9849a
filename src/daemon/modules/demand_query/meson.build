module_sources += files('demand_query.c')
