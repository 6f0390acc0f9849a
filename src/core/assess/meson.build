core_sources += files(
  'advice.c',
  'assess.c',
  'candidate.c',
  'evidence.c',
)
