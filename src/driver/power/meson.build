agent_sources = files(
  'fence_agent.c',
  'fence_kind.c',
  'fence_options.c',
)
driver_sources += files(
  'power.c',
  'watchdog.c',
)
