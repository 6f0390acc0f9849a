session_sources = files(
  'ended.c',
  'ticket.c',
)
session_lib = static_library('holdfast-session', session_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [base, jansson, sodium])
session = declare_dependency(link_with: session_lib, dependencies: [base, jansson, sodium])
