module_sources += files(
  'commands.c',
  'monitor.c',
  'pause.c',
  'poolers.c',
  'record.c',
  'run.c',
)
