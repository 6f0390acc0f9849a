# Only its header: the library is loaded by the process that talks to a server (talker.c).
cc.has_header('sybdb.h', required: true)
driver_sources += files(
  'connection.c',
  'examine.c',
  'examine_node.c',
  'examine_server.c',
  'health.c',
  'home.c',
  'key.c',
  'known_settings.c',
  'log.c',
  'name.c',
  'probe.c',
  'ran.c',
  'settings.c',
  'sqlserver.c',
  'start.c',
  'stop.c',
  'talker.c',
  'version.c',
)
