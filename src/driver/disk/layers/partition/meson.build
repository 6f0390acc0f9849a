driver_sources += files(
  'partition.c',
)
