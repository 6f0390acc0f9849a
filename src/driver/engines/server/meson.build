driver_sources += files(
  'examine.c',
  'memory.c',
  'needs.c',
  'places.c',
  'port.c',
  'probe.c',
  'progress.c',
  'server.c',
  'settings.c',
  'slips.c',
  'start.c',
  'stop.c',
)
