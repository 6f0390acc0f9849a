module_sources += files(
  'shutdown.c',
  'systemd_jobs.c',
  'undo.c',
)
