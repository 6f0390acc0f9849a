driver_sources += files(
  'group.c',
  'layout.c',
  'lvm.c',
  'metadata.c',
)
