module_sources += files(
  'authority.c',
  'certificates.c',
  'moves.c',
  'policy.c',
  'verification.c',
)
