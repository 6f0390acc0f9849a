cli_sources += files(
  'drill.c',
  'look.c',
  'part.c',
  'restore.c',
  'retention.c',
  'store.c',
  'tidy.c',
)
ship_sources = files('main.c')
