driver_sources += files(
  'lag.c',
  'observer.c',
  'primary.c',
)
