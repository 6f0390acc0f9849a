module_sources += files(
  'premove_check.c',
  'stopped.c',
)
