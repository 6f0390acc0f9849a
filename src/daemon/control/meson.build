# The command line reads the file of roles as well, and holdfast-web the table of verbs.
roles_sources = files(
  'roles.c',
  'verbs.c',
)
roles_lib = static_library('holdfast-roles', roles_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: base)
roles = declare_dependency(link_with: roles_lib, dependencies: base)

control_sources = files(
  'conn.c',
  'control.c',
  'copy_verbs.c',
  'demote.c',
  'events.c',
  'follow.c',
  'follow_group.c',
  'follow_replica.c',
  'follow_site.c',
  'parse.c',
  'peer.c',
  'promote.c',
  'promote_site.c',
)
control_lib = static_library('holdfast-control', control_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [status, roles, uv])
control = declare_dependency(link_with: control_lib, dependencies: [status, roles, uv])
