module_sources += files(
  'commands.c',
  'working_directory.c',
)
