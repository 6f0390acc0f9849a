module_sources += files(
  'drainer.c',
  'shutdown.c',
  'systemd_jobs.c',
  'undo.c',
)
