host_sources += files(
  'addresses.c',
  'family.c',
  'owned.c',
  'reply.c',
  'request.c',
)
