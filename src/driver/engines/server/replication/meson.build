driver_sources += files(
  'contact.c',
  'idle.c',
  'observer.c',
  'progress.c',
  'socket.c',
  'stall.c',
)
