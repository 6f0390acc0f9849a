driver_sources += files(
  'adopt.c',
  'align.c',
  'compare.c',
  'inherit.c',
  'option_list.c',
  'option_use.c',
  'options.c',
  'profile.c',
  'restore_settings.c',
)
