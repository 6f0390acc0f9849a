module_sources += files(
  'files.c',
  'key_renewal.c',
  'rules.c',
  'seal.c',
)
