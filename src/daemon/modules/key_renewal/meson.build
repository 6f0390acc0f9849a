module_sources += files(
  'command.c',
  'files.c',
  'key_renewal.c',
  'rules.c',
  'seal.c',
)
