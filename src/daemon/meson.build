subdir('join')
subdir('words')
subdir('measure')
subdir('status')
subdir('control')
subdir('journal')
subdir('events')
subdir('forced')
subdir('patch')
subdir('poolers')

# The modules do not link to the host, so tests can supply their own.
module_sources = []
subdir('module')
subdir('checks')
foreach row : run_command('cat', files('modules.def'), check: true).stdout().split('\n')
  if row.startswith('HF_MODULE(')
    subdir('modules' / row.split('(')[1].split(')')[0])
  endif
endforeach
module_dependencies = [core, config, group, group_conf, driver, join_server, control, journal, sodium, forced_note,
  patch_files, poolers]
modules_lib = static_library('holdfast-modules', module_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: module_dependencies)
daemon_modules = declare_dependency(link_with: modules_lib, dependencies: module_dependencies)

host_sources = files(
  'execute.c',
  'leave.c',
)
subdir('host')
subdir('steps')
daemon_dependencies = [daemon_modules, events]
daemon_lib = static_library('holdfast-daemon', host_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: daemon_dependencies)

# What knows the newest format that this build speaks.
speaking_sources = files(
  'daemon.c',
  'format_check.c',
  'main.c',
)
holdfastd = executable('holdfastd', speaking_sources, include_directories: includes, implicit_include_directories: false,
  link_with: daemon_lib, dependencies: daemon_dependencies,
  install: true, install_dir: get_option('sbindir'))
