cli_sources += files(
  'demand.c',
  'event.c',
  'history.c',
  'history_html.c',
  'lifecycle.c',
  'patience.c',
  'replay.c',
  'replay_collect.c',
  'room.c',
  'status.c',
  'use.c',
  'why.c',
)
