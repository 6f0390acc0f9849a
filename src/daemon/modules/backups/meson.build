module_sources += files(
  'backups.c',
  'restore_points.c',
)
