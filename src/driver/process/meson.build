driver_sources += files(
  'cgroup.c',
  'command.c',
  'process.c',
  'renewal.c',
  'turns.c',
  'view.c',
)
