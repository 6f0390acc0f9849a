driver_sources += files(
  'checksum.c',
  'files.c',
  'freeze.c',
  'run.c',
  'ship.c',
)
