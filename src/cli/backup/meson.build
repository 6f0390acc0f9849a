cli_sources += files(
  'backup.c',
  'cluster.c',
  'common.c',
  'latest.c',
  'replace.c',
  'replace_check.c',
  'replace_loss.c',
  'restore.c',
  'rolling.c',
  'take_over.c',
  'upgrade.c',
)
