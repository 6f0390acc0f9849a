driver_sources += files(
  'hang.c',
  'lag.c',
  'observer.c',
  'prepared.c',
  'primary.c',
  'rule.c',
)
