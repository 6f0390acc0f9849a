module_sources += files(
  'answer.c',
  'ask.c',
  'facts.c',
  'gather.c',
  'trial.c',
  'wire.c',
)
