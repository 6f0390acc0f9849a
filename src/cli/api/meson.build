cli_sources += files(
  'action.c',
  'api.c',
  'apply.c',
  'clients.c',
  'foresee.c',
  'judge.c',
  'plan.c',
  'removal.c',
  'secrets.c',
  'told.c',
)
