module_sources += files(
  'hang.c',
  'last_boot.c',
  'note.c',
  'watchdog.c',
)
