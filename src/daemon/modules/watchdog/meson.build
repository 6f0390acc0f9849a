module_sources += files(
  'last_boot.c',
  'note.c',
  'watchdog.c',
)
