core_sources += files(
  'apply.c',
  'decide.c',
  'kinds.c',
  'local.c',
  'request.c',
)
