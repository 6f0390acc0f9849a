module_sources += files(
  'ended.c',
  'sessions.c',
  'ticket.c',
)
