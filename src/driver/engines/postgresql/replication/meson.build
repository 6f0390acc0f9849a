driver_sources += files(
  'hang.c',
  'observer.c',
  'primary.c',
)
