core_sources += files(
  'apply.c',
  'decide.c',
  'failure.c',
  'kinds.c',
  'local.c',
  'request.c',
)
