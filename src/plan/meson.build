plan_sources = files(
  'change.c',
  'compare.c',
  'explain.c',
  'heal.c',
  'input.c',
  'make.c',
  'many.c',
  'near.c',
  'primaries.c',
  'problem.c',
  'replicated.c',
  'simple.c',
  'sites.c',
  'topology.c',
  'verdict.c',
)
plan_lib = static_library('holdfast-plan', plan_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: core)
plan = declare_dependency(link_with: plan_lib, dependencies: core)
