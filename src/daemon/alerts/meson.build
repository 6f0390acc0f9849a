alerts_rule_sources = files(
  'book.c',
  'rule.c',
  'voice.c',
  'voice_word.c',
)
alerts_sources = alerts_rule_sources + files(
  'letter.c',
  'parts.c',
  'signs.c',
)
alerts_lib = static_library('holdfast-alerts', alerts_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: status)
alerts = declare_dependency(link_with: alerts_lib, dependencies: status)
