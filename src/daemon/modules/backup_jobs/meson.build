module_sources += files(
  'backup_jobs.c',
  'configuration.c',
)
