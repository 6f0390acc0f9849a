import_sources = files(
  'cib.c',
  'pacemaker.c',
  'pacemaker_addresses.c',
  'pacemaker_copies.c',
  'pacemaker_disks.c',
  'pacemaker_instance.c',
  'pacemaker_mariadb.c',
  'pacemaker_nodes.c',
  'pacemaker_ops.c',
  'pacemaker_params.c',
  'pacemaker_postgresql.c',
  'pacemaker_replaced.c',
  'pacemaker_text.c',
  'pacemaker_units.c',
  'pacemaker_where.c',
)
import_lib = static_library('holdfast-import', import_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [config, jansson, xml])
importer = declare_dependency(link_with: import_lib, dependencies: [config, jansson, xml])
