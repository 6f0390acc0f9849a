# The daemon's sources are compiled again, with the simulator's smaller limits. keys.c replaces key_renewal/files.c.
simulated_sources = files('backups.c', 'draw.c', 'host.c', 'keys.c', 'neighbours.c', 'poolers.c', 'run.c', 'shutdown.c', 'tasks.c')
foreach directory, names : {
  'config': ['engine.c'],
  'daemon/control': ['parse.c', 'verbs.c'],
  'daemon/module': ['message.c', 'module.c'],
  'daemon/modules/backups': ['backups.c', 'restore_points.c'],
  'daemon/modules/key_renewal': ['command.c', 'key_renewal.c', 'rules.c', 'seal.c'],
  'daemon/modules/poolers': ['commands.c', 'monitor.c', 'pause.c', 'poolers.c', 'record.c', 'run.c'],
  'daemon/modules/premove_check': ['stopped.c'],
  'daemon/modules/shutdown': ['drainer.c', 'shutdown.c', 'systemd_jobs.c', 'undo.c'],
  'daemon/poolers': ['task.c'],
  'daemon/status': ['warning.c'],
  'daemon/words': ['group.c', 'json.c', 'orders.c', 'reply.c'],
}
  foreach name : names
    simulated_sources += files('../../src' / directory / name)
  endforeach
endforeach

# The linker drops the functions that the simulation never calls, and with them their dependencies.
simulated_daemon = declare_dependency(sources: simulated_sources, dependencies: [base, jansson, sodium, uv],
  compile_args: ['-Dhf_wall_ms=sim_system_ms', '-ffunction-sections', '-fdata-sections'], link_args: '-Wl,--gc-sections')
