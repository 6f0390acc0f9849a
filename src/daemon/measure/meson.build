measure_sources = files(
  'histogram.c',
  'log_history.c',
  'measure.c',
  'measures.c',
  'measures_json.c',
  'pauses.c',
  'recovery_model.c',
  'recovery_target.c',
  'replays.c',
  'takeover_time.c',
)
measure_lib = static_library('holdfast-measure', measure_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [base, core, jansson, sqlite])
measure = declare_dependency(link_with: measure_lib, dependencies: [base, core, jansson, sqlite])
