module_sources += files(
  'clients.c',
  'clients_wire.c',
)
