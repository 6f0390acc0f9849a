driver_sources += files(
  'nfs.c',
)
