alert_sources = files(
  'mail.c',
  'main.c',
  'run.c',
  'text.c',
  'verdict.c',
  'webhook.c',
)
