guard_sources = files(
  'certificate.c',
  'check.c',
  'decide.c',
  'facts.c',
  'follow.c',
  'haproxy.c',
  'memory.c',
  'order.c',
  'proxies.c',
  'report.c',
  'route.c',
  'run.c',
  'settings.c',
  'setup.c',
  'systemd.c',
  'trust.c',
  'verify.c',
)
guard_dependencies = [config, jansson, tls, dependency('libcurl', version: '>= 7.74')]
guard_lib = static_library('holdfast-guard', guard_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: guard_dependencies)
guard = declare_dependency(link_with: guard_lib, dependencies: guard_dependencies)

guard_main = files(
  'main.c',
)
holdfast_guard = executable('holdfast-guard', guard_main, include_directories: includes,
  implicit_include_directories: false, dependencies: guard,
  install: true, install_dir: get_option('sbindir'))
