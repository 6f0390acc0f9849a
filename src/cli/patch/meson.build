cli_sources += files(
  'packages.c',
  'run.c',
  'show.c',
  'verdict.c',
  'work.c',
)
