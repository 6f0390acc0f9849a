key_sources = files(
  'files.c',
  'rules.c',
  'seal.c',
)
key_lib = static_library('holdfast-key', key_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [group_conf, sodium])
cluster_key = declare_dependency(link_with: key_lib, dependencies: [group_conf, sodium])
