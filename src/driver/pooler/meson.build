pooler_sources = files(
  'console.c',
  'job.c',
  'judge.c',
  'look.c',
  'pause.c',
  'release.c',
  'retry.c',
  'view.c',
)
pooler_dependencies = [base, pq, jansson, dependency('threads')]
pooler_lib = static_library('holdfast-pooler', pooler_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: pooler_dependencies)
pooler = declare_dependency(link_with: pooler_lib, dependencies: pooler_dependencies)

holdfast_pooler = executable('holdfast-pooler', 'main.c', include_directories: includes,
  implicit_include_directories: false, dependencies: pooler,
  install: true, install_dir: get_option('prefix') / 'libexec' / 'holdfast')
