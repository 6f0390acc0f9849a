module_sources += files(
  'authority.c',
  'certificates.c',
)
