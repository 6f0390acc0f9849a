module_sources += files(
  'addresses.c',
  'reach.c',
)
