module_sources += files(
  'commit_stall.c',
  'isolation.c',
  'sentry.c',
)
