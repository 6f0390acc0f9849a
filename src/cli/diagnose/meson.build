cli_sources += files(
  'archive.c',
  'collector.c',
  'history_pages.c',
  'local_logs.c',
  'log_time.c',
  'query.c',
  'redact.c',
  'secrets.c',
)
