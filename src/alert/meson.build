alert_sources = files(
  'format_chat.c',
  'format_incident.c',
  'mail.c',
  'main.c',
  'run.c',
  'text.c',
  'verdict.c',
  'webhook.c',
)
holdfast_alert = executable('holdfast-alert', alert_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [cli, dependency('libcurl', version: '>= 7.74')],
  install: true, install_dir: get_option('prefix') / 'libexec' / 'holdfast')
