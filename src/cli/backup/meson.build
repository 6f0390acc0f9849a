cli_sources += files(
  'backup.c',
  'cluster.c',
  'common.c',
  'replace.c',
  'restore.c',
  'upgrade.c',
)
