module_sources += files(
  'apply.c',
  'configuration.c',
  'versions.c',
)
