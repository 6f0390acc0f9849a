patch_files_lib = static_library('holdfast-patch-files', 'files.c', include_directories: includes,
  implicit_include_directories: false, dependencies: [group_conf, jansson])
patch_files = declare_dependency(link_with: patch_files_lib, dependencies: [group_conf, jansson])
