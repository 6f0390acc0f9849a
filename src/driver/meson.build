driver_sources = files(
  'address_agent.c',
  'address_list.c',
  'addresses.c',
  'backlog.c',
  'driver.c',
  'fit.c',
  'inspect.c',
  'look.c',
  'reply.c',
  'shared.c',
  'shared_child.c',
  'worker.c',
  'worker_child.c',
)
engine_dependencies = [] # each kind adds its own
subdir('network')
subdir('process')
subdir('disk')
subdir('heartbeat')
subdir('witness')
subdir('power')
subdir('measure')
subdir('provision')
subdir('ship')
subdir('engines')
subdir('pooler')

# The reservation commands of one disk, which validate asks a disk for as well.
pr_lib = static_library('holdfast-pr', pr_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: base)
pr = declare_dependency(link_with: pr_lib, dependencies: base)
# Fence agents and their options, which validate asks as well.
agent_sources += files('xml.c') # loads libxml2 at run time
agent_lib = static_library('holdfast-agent', agent_sources, include_directories: includes,
  implicit_include_directories: false,
  dependencies: [base, jansson, xml.partial_dependency(compile_args: true, includes: true)])
agent = declare_dependency(link_with: agent_lib, dependencies: [base, jansson])
driver_dependencies = [core, pr, agent, uv, engine_dependencies, mnl, blkid, gnutls, tls, zstd, jansson]
driver_lib = static_library('holdfast-driver', driver_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: driver_dependencies)
driver = declare_dependency(link_with: driver_lib, dependencies: driver_dependencies)
