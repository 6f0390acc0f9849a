driver_sources += files(
  'files.c',
  'freeze.c',
  'run.c',
  'ship.c',
)
