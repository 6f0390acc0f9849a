# The command line prints a node's address, too.
web_address_sources = files(
  'address.c',
)
web_address_lib = static_library('holdfast-web-address', web_address_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [base, jansson])
web_address = declare_dependency(link_with: web_address_lib, dependencies: [base, jansson])

web_sources = files(
  'api.c',
  'ask.c',
  'certificate.c',
  'files.c',
  'follow.c',
  'health.c',
  'known.c',
  'metrics.c',
  'metrics_history.c',
  'metrics_shipping.c',
  'metrics_text.c',
  'metrics_use.c',
  'openapi.c',
  'operations.c',
  'renew.c',
  'reply.c',
  'route.c',
  'scrape.c',
  'serve.c',
  'settings.c',
  'stream.c',
  'supplied.c',
  'visit.c',
)
web_dependencies = [web_address, roles, config, event, openssl, tls]
web_lib = static_library('holdfast-web', web_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: web_dependencies)
web = declare_dependency(link_with: web_lib, dependencies: web_dependencies)

web_main = files(
  'main.c',
)
holdfast_web = executable('holdfast-web', web_main, include_directories: includes,
  implicit_include_directories: false, dependencies: web,
  install: true, install_dir: get_option('sbindir'))

if not get_option('fuzzers')
  openapi = custom_target('openapi', output: 'openapi.json', capture: true, command: [holdfast_web, '--openapi'],
    install: true, install_dir: get_option('datadir') / 'holdfast')
endif
