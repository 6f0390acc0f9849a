cli_sources += files(
  'follow.c',
  'job.c',
)
