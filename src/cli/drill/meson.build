cli_sources += files(
  'client.c',
  'engine.c',
  'html.c',
  'libmariadb.c',
  'libpq.c',
  'live.c',
  'show.c',
)
