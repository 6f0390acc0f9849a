driver_sources += files(
  'mapper.c',
  'tool.c',
)
subdir('luks')
subdir('lvm')
subdir('nfs')
subdir('partition')
