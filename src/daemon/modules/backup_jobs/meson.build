module_sources += files(
  'backup_jobs.c',
  'backup_key.c',
  'configuration.c',
)
