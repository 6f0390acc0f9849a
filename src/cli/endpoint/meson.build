cli_sources += files(
  'endpoint.c',
  'env.c',
  'haproxy.c',
  'show.c',
  'string.c',
)
