cli_sources += files(
  'case.c',
  'command.c',
  'looks.c',
  'rival.c',
  'steps.c',
  'words.c',
)
