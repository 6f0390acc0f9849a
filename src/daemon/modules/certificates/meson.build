module_sources += files(
  'authority.c',
  'certificates.c',
  'policy.c',
  'verification.c',
)
