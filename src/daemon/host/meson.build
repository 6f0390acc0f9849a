host_sources += files(
  'host.c',
  'memory.c',
  'persist.c',
  'server_watch.c',
  'tasks.c',
)
