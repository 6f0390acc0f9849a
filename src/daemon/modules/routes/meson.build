module_sources += files(
  'bridge.c',
  'partial.c',
  'routes.c',
  'stranded.c',
)
