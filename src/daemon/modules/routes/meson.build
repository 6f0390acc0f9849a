module_sources += files(
  'routes.c',
  'stranded.c',
)
