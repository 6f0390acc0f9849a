driver_sources += files(
  'disks.c',
  'original.c',
  'provision.c',
  'tree.c',
)
