cli_sources += files(
  'backup.c',
  'cluster.c',
  'common.c',
  'replace.c',
  'replace_check.c',
  'restore.c',
  'rolling.c',
  'upgrade.c',
)
