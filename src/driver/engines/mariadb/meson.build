driver_sources += files(
  'command.c',
  'connection.c',
  'examine.c',
  'log.c',
  'mariadb.c',
  'places.c',
  'probe.c',
  'resize.c',
  'slips.c',
  'start.c',
  'stop.c',
  'temporary.c',
)
