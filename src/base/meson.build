base_sources = files(
  'assert.c',
  'child.c',
  'child_uv.c',
  'clock.c',
  'cut.c',
  'durable_file.c',
  'encoding.c',
  'engine.c',
  'error.c',
  'file.c',
  'finding.c',
  'finding_wire.c',
  'hosts_file.c',
  'name.c',
  'pages.c',
  'roots.c',
  'secret.c',
  'size.c',
  'strbuf.c',
  'systemd.c',
  'theirs.c',
  'volume.c',
  'warning_code.c',
)
# Only programs that use child_uv.h have to link libuv.
base_lib = static_library('holdfast-base', base_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: uv.partial_dependency(compile_args: true))
base = declare_dependency(link_with: base_lib, include_directories: includes)
