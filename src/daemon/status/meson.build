status_sources = files(
  'addresses.c',
  'examined.c',
  'engines.c',
  'fence.c',
  'in_use.c',
  'lacks.c',
  'not_served.c',
  'notes.c',
  'roles.c',
  'size.c',
  'status.c',
  'takeover.c',
  'unseen.c',
  'use.c',
  'votes.c',
  'warn.c',
  'warning.c',
  'why.c',
)
status_lib = static_library('holdfast-status', status_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [words, measure])
status = declare_dependency(link_with: status_lib, dependencies: [words, measure])
