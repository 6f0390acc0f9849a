module_sources += files(
  'corosync.c',
  'timings.c',
)
