poolers_sources = files(
  'task.c',
)
poolers_lib = static_library('holdfast-poolers', poolers_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [config, jansson])
poolers = declare_dependency(link_with: poolers_lib, dependencies: [config, jansson])
