module_sources += files(
  'qdevice.c',
  'state.c',
  'witness.c',
)
