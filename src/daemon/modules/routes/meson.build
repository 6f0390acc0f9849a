module_sources += files(
  'bridge.c',
  'routes.c',
  'stranded.c',
)
