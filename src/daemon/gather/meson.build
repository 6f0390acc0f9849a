gather_sources = files(
  'answer.c',
  'ask.c',
  'clients_wire.c',
  'gather.c',
  'job.c',
  'program.c',
  'said.c',
  'wire.c',
)
gather_lib = static_library('holdfast-gather', gather_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [words, uv])
gather = declare_dependency(link_with: gather_lib, dependencies: [words, uv])
