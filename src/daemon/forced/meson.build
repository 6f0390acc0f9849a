forced_sources = files(
  'note.c',
  'notice.c',
)
forced_lib = static_library('holdfast-forced', forced_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [group_conf, sodium])
forced_note = declare_dependency(link_with: forced_lib, dependencies: [group_conf, sodium])
