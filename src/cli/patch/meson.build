cli_sources += files(
  'managers.c',
  'packages.c',
  'run.c',
  'show.c',
  'verdict.c',
  'work.c',
)
