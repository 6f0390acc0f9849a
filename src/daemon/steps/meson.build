host_sources += files(
  'family.c',
  'owned.c',
  'reply.c',
  'request.c',
)
