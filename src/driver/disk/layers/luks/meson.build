driver_sources += files(
  'luks.c',
)
