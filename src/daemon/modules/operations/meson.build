module_sources += files(
  'commands.c',
  'describe.c',
  'jobs.c',
  'operations.c',
)
