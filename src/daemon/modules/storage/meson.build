module_sources += files(
  'disk_paths.c',
  'storage.c',
)
