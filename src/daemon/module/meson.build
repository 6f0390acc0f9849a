module_sources += files(
  'message.c',
  'module.c',
)
