driver_sources += files(
  'adopt.c',
  'align.c',
  'channels.c',
  'compare.c',
  'external.c',
  'inherit.c',
  'option_list.c',
  'option_use.c',
  'options.c',
  'profile.c',
  'restore_settings.c',
)
