module_sources += files(
  'history.c',
  'page.c',
)
