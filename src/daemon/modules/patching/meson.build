module_sources += files(
  'commands.c',
  'patching.c',
)
