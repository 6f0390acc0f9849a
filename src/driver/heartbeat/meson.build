driver_sources += files(
  'block.c',
  'heartbeat.c',
  'locate.c',
  'pace.c',
  'ping.c',
  'rules.c',
  'watch.c',
)
