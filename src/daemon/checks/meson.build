module_sources += files(
  'fence_files.c',
  'subnets.c',
)
