driver_sources += files(
  'group.c',
  'lvm.c',
  'metadata.c',
)
