mariadb = dependency('libmariadb')
engine_dependencies += mariadb
driver_sources += files(
  'command.c',
  'connection.c',
  'examine.c',
  'log.c',
  'mariadb.c',
  'pace.c',
  'places.c',
  'probe.c',
  'resize.c',
  'restore.c',
  'ship.c',
  'slips.c',
  'start.c',
  'stop.c',
  'temporary.c',
)
