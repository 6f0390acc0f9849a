# What history and replay say of a decision, in the same words.
words_sources = files(
  'apply_refusal.c',
  'cause.c',
  'group.c',
  'hint.c',
  'history.c',
  'json.c',
  'late.c',
  'orders.c',
  'outage.c',
  'phases.c',
  'promotion.c',
  'reply.c',
)
words_lib = static_library('holdfast-words', words_sources, include_directories: includes,
  implicit_include_directories: false, dependencies: [core, jansson])
words = declare_dependency(link_with: words_lib, dependencies: [core, jansson])
