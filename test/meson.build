# Unit tests are programs of cmocka; those that need root or a kernel feature skip with 77.

subdir('fake_host')

unit_tests = {
  'test_core_codec': [core],
  'test_core_format': [core],
  'test_core_arrange': [core],
  'test_core_join': [core],
  'test_core_lifecycle': [core],
  'test_core_local': [core],
  'test_core_persist': [core],
  'test_core_request': [core],
  'test_core_shot': [core],
  'test_core_size': [core],
  'test_core_state': [core],
  'test_config_errors': [config],
  'test_config_meaning': [config],
  'test_config_roundtrip': [config],
  'test_config_times': [config],
  'test_config_units': [config],
  'test_config_diff': [config],
  'test_config_docs': [config],
  'test_config_settings': [config],
  'test_control': [control],
  'test_control_parse': [control],
  'test_control_status': [control],
  'test_control_address': [control],
  'test_control_votes': [control],
  'test_control_events': [control],
  'test_control_failures': [control],
  'test_control_history': [control],
  'test_control_words': [control],
  'test_cli_show': [cli],
  'test_driver_address': [driver],
  'test_driver_address_keep': [driver],
  'test_driver_ballast': [driver],
  'test_driver_cgroup': [driver],
  'test_driver_array': [driver],
  'test_driver_clients': [driver, daemon_modules],
  'test_driver_clients_watch': [driver],
  'test_driver_dead_end': [driver],
  'test_driver_rest': [driver, events],
  'test_driver_disk_check': [driver],
  'test_driver_fence': [driver],
  'test_driver_filesystem': [driver],
  'test_driver_free': [driver],
  'test_driver_guards': [driver],
  'test_driver_heartbeat': [driver],
  'test_driver_heartbeat_place': [driver],
  'test_driver_inspect': [driver],
  'test_driver_ocf': [driver],
  'test_driver_service': [driver],
  'test_driver_mariadb': [driver],
  'test_driver_mariadb_files': [driver],
  'test_driver_fit': [driver],
  'test_driver_owned': [driver],
  'test_driver_mariadb_places': [driver],
  'test_driver_mariadb_replica': [driver],
  'test_driver_mariadb_restore': [driver, control],
  'test_driver_pace': [driver],
  'test_driver_places': [driver],
  'test_driver_postgresql_files': [driver],
  'test_driver_postgresql': [driver],
  'test_driver_postgresql_health': [driver],
  'test_driver_postgresql_log': [driver],
  'test_driver_postgresql_profile': [driver],
  'test_driver_postgresql_promotion': [driver],
  'test_driver_postgresql_recovery': [driver],
  'test_driver_postgresql_replica': [driver],
  'test_driver_reservation': [driver],
  'test_driver_shared': [driver],
  'test_driver_stamp': [driver],
  'test_driver_trial': [pr],
  'test_driver_usage': [driver],
  'test_driver_watchdog': [driver],
  'test_driver_witness': [driver],
  'test_driver_worker': [driver],
  'test_addresses': [fake_host],
  'test_alerts': [fake_host],
  'test_verdict': [status],
  'test_driver_availability': [driver],
  'test_alerts_config': [daemon_modules],
  'test_poolers': [pooler, daemon_modules],
  'test_apply': [fake_host, declare_dependency(link_args: '-Wl,--wrap=hf_gather_new,--wrap=hf_subnets_fill')],
  'test_causes': [fake_host],
  'test_config_copies': [cli],
  'test_copies': [fake_host],
  'test_promote_caveats': [control],
  'test_child': [base, uv],
  'test_clock': [base],
  'test_cut': [base],
  'test_encoding': [base],
  'test_fence_agents': [agent],
  'test_fence_files': [daemon_modules],
  'test_file': [base],
  'test_durable_file': [base],
  'test_values': [base, jansson],
  'test_xml': [agent],
  'test_finding': [base, jansson],
  'test_guard': [guard],
  'test_guard_settings': [guard],
  'test_name': [base],
  'test_pages': [base],
  'test_group_conf': [group_conf, group],
  'test_group_leftovers': [group],
  'test_group_links': [group],
  'test_group_recount': [group],
  'test_join_text': [join_common],
  'test_force': [core, forced_note],
  'test_force_keys': [driver],
  'test_key': [daemon_modules],
  'test_kinds': [fake_host],
  'test_lacks': [fake_host],
  'test_roles': [roles],
  'test_measures': [journal],
  'test_join_tls': [join_server],
  'test_journal': [journal],
  'test_journal_store': [journal],
  'test_names_kept': [fake_host],
  'test_one_disk': [control],
  'test_orderly': [daemon_modules],
  'test_patience': [control],
  'test_pr_nvme': [pr],
  'test_recovery_model': [control],
  'test_recovery_target': [control],
  'test_recovery_words': [control, cli],
  'test_replays': [control],
  'test_takeover_time': [control],
  'test_rehearse': [fake_host],
  'test_place': [core],
  'test_place_samples': [cli],
  'test_place_tight': [core],
  'test_session': [fake_host],
  'test_driver_ship': [cli],
  'test_setup_journal': [cli],
  'test_plan': [plan],
  'test_plan_compare': [plan],
  'test_plan_heal': [plan],
  'test_plan_twin': [plan],
  'test_gather': [daemon_modules],
  'test_gather_trial': [daemon_modules],
  'test_beats': [fake_host],
  'test_looks': [fake_host],
  'test_targets': [fake_host],
  'test_module_message': [fake_host],
  'test_node_report': [fake_host],
  'test_daemon_host': [daemon_dependencies, declare_dependency(link_with: daemon_lib, link_args: '-Wl,--wrap=fsync')],
  'test_subnets': [daemon_modules],
  'test_validate': [validate],
  'test_validate_copies': [validate],
  'test_validate_engine': [validate],
  'test_validate_facts': [validate],
  'test_versions': [daemon_modules],
  'test_watchdog_note': [daemon_modules],
  'test_watchdog_rounds': [base],
}
helpers = {
  'test_targets': files('unit/test_control_world.c'),
  'test_verdict': files('unit/test_control_world.c'),
  'test_driver_availability': files('unit/test_driver_mariadb_server.c', 'unit/test_driver_postgresql_server.c'),
  'test_alerts': files('unit/test_control_world.c'),
  'test_causes': files('unit/test_control_world.c'),
  'test_copies': files('unit/test_control_world.c'),
  'test_promote_caveats': files('unit/test_control_world.c'),
  'test_control_status': files('unit/test_control_world.c'),
  'test_control_address': files('unit/test_control_world.c'),
  'test_control_failures': files('unit/test_control_world.c'),
  'test_control_votes': files('unit/test_control_world.c'),
  'test_control_history': files('unit/test_control_world.c'),
  'test_control_words': files('unit/test_control_world.c'),
  'test_control_events': files('unit/test_control_world.c'),
  'test_driver_ballast': files('unit/test_driver_loop.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_disk_check': files('unit/test_driver_loop.c'),
  'test_driver_heartbeat': files('unit/test_driver_loop.c'),
  'test_driver_heartbeat_place': files('unit/test_driver_loop.c'),
  'test_driver_shared': files('unit/test_driver_loop.c'),
  'test_driver_filesystem': files('unit/test_driver_loop.c'),
  'test_driver_stamp': files('unit/test_driver_loop.c'),
  'test_driver_free': files('unit/test_driver_loop.c'),
  'test_journal_store': files('unit/test_driver_loop.c'),
  'test_driver_guards': files('unit/test_driver_mariadb_server.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_mariadb': files('unit/test_driver_mariadb_server.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_mariadb_files': files('unit/test_driver_mariadb_server.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_mariadb_places': files('unit/test_driver_places_disk.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_mariadb_replica': files('unit/test_driver_mariadb_server.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_mariadb_restore': files('unit/test_driver_mariadb_server.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_pace': files('unit/test_driver_mariadb_server.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_places': files('unit/test_driver_places_disk.c', 'unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql': files('unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql_files': files('unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql_health': files('unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql_log': files('unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql_profile': files('unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql_promotion': files('unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql_recovery': files('unit/test_driver_postgresql_server.c'),
  'test_driver_postgresql_replica': files('unit/test_driver_postgresql_server.c'),
  'test_driver_fit': files('unit/test_driver_loop.c'),
  'test_one_disk': files('../src/daemon/steps/owned.c', '../src/driver/reply.c', '../src/driver/disk/kin.c',
    '../src/driver/disk/owned.c', '../src/driver/disk/reservation.c', '../src/driver/disk/reservation_rules.c'),
  'test_plan': files('unit/test_plan_input.c'),
  'test_plan_compare': files('unit/test_plan_input.c'),
  'test_plan_heal': files('unit/test_plan_input.c'),
  'test_plan_twin': files('unit/test_plan_input.c'),
  'test_rehearse': files('unit/test_control_world.c', 'unit/test_rehearse_world.c'),
  'test_recovery_target': files('unit/test_control_world.c'),
  'test_recovery_words': files('unit/test_control_world.c'),
  'test_watchdog_rounds': files('../src/driver/power/watchdog.c'),
  'test_place': files('unit/test_place_brute.c', '../bench/planner_gen.c'),
  'test_place_tight': files('../bench/planner_gen.c', '../bench/planner_tight.c'),
}

# test_driver_mariadb_files loads this into a server that has no sanitizer.
mariadb_plugin = shared_module('mariadb_plugin', 'unit/mariadb_plugin.c', name_prefix: '',
  c_args: '-fno-sanitize=all', link_args: '-fno-sanitize=all', override_options: 'b_sanitize=none')

# Tests in the suite "host" use the host's servers, mounts or networks, and run one at a time.
# Tests in the suite "full" are slow, and run only in make check-full.
slow = ['test_driver_mariadb_files', 'test_driver_mariadb_replica', 'test_driver_shared',
  'test_place_tight', 'test_plan', 'test_plan_heal', 'test_driver_availability']
slow += 'test_driver_postgresql_promotion'
foreach name, libraries : unit_tests
  program = executable(name, 'unit' / name + '.c', helpers.get(name, []),
    include_directories: [includes, include_directories('unit', '../bench')],
    c_args: ['-Wno-conversion', '-DHF_SOURCE_ROOT="' + meson.project_source_root() + '"'],
    dependencies: [libraries, cmocka])
  test(name, program, timeout: 300, workdir: meson.project_source_root(),
    depends: name == 'test_driver_mariadb_files' ? mariadb_plugin : [],
    suite: (name.startswith('test_driver') ? ['host'] : []) + (name in slow ? ['full'] : []),
    is_parallel: not name.startswith('test_driver'))
endforeach

# Who says what when, in drawn worlds; the rule is built once more, with its planted faults.
alerts_world_test = executable('test_alerts_world', 'unit/test_alerts_world.c', 'unit/test_alerts_net.c',
  files('../src/daemon/modules/alerts/book.c', '../src/daemon/modules/alerts/rule.c',
    '../src/daemon/modules/alerts/voice.c', '../src/daemon/modules/alerts/voice_word.c'),
  include_directories: includes, c_args: ['-Wno-conversion', '-DHF_ALERT_PLANTS'],
  dependencies: [base, jansson, cmocka])
test('test_alerts_world', alerts_world_test, timeout: 300)

# The commands against a scripted daemon, without the admission checks.
cli_only = executable('test_cli_verbs', 'unit/test_cli_verbs.c',
  link_args: ['-Wl,--wrap=hf_admit,--wrap=hf_admit_file,--wrap=hf_admit_file_alone',
    '-Wl,--wrap=hf_settings_tell,--wrap=hf_settings_try'],
  include_directories: includes, c_args: '-Wno-conversion', dependencies: [cli, cmocka])
test('test_cli_verbs', cli_only, workdir: meson.project_source_root())

# Logs of a failover in the simulated world, replayed, cut off, damaged.
replay_test = executable('test_replay', 'unit/test_replay.c', core_identity,
  include_directories: sim_includes, c_args: small + '-Wno-conversion', link_with: sim_lib,
  dependencies: [base, cmocka], override_options: fast)
test('test_replay', replay_test, timeout: 300, suite: 'full')

# Who is next in line, in the simulated world.
next_test = executable('test_next', 'unit/test_next.c',
  include_directories: sim_includes, c_args: small + '-Wno-conversion', link_with: sim_lib,
  dependencies: [base, cmocka], override_options: fast)
test('test_next', next_test, timeout: 300)

# Which variant of a seed a swarm runs.
guide_test = executable('test_sim_guide', 'unit/test_sim_guide.c', '../sim/guide.c',
  include_directories: sim_includes, c_args: small + '-Wno-conversion', link_with: sim_lib,
  dependencies: [base, cmocka])
test('test_sim_guide', guide_test, timeout: 300)

# The process that writes a daemon's event log, and the command that reads it.
events_test = executable('test_events', 'unit/test_events.c', 'unit/test_driver_loop.c', include_directories: includes,
  c_args: '-Wno-conversion', dependencies: [events, cli, jansson, cmocka])
test('test_events', events_test, timeout: 300)

# Programs that lab and integration tests use.
executable('hf_client', 'tool/hf_client.c', 'tool/hf_client_ledger.c', 'tool/hf_client_link.c',
  'tool/hf_client_compare.c', 'tool/hf_client_verify.c', include_directories: [includes, include_directories('tool')],
  dependencies: pq)
executable('hf_mariadb_client', 'tool/hf_mariadb_client.c', 'tool/hf_client_ledger.c',
  'tool/hf_client_compare.c', include_directories: [includes, include_directories('tool')],
  dependencies: [pq.partial_dependency(compile_args: true, includes: true), mariadb])
driver_tool = executable('hf_driver_tool', 'tool/hf_driver_tool.c', include_directories: includes,
  dependencies: driver)
executable('hf_nvme_tool', 'nvme/hf_nvme_tool.c', include_directories: includes, dependencies: pr)
# The next version of the daemon, for the test of an upgrade: it speaks the format that is planned.
executable('holdfastd_next', speaking_sources, include_directories: includes,
  c_args: ['-UHF_FORMAT_NEWEST', '-DHF_FORMAT_NEWEST=HF_FORMAT_PLANNED'], link_with: daemon_lib,
  dependencies: daemon_dependencies)
group_peer = executable('group_peer', 'tool/group_peer.c', include_directories: includes,
  dependencies: group)
executable('hf_large_cluster', 'console/large_cluster.c', include_directories: includes,
  dependencies: [control, config])
render_conf = executable('render_conf', 'tool/render_conf.c', include_directories: includes,
  dependencies: group_conf)
setup_cluster = executable('setup_cluster', 'tool/setup_cluster.c', include_directories: includes,
  dependencies: [join_server, group_conf])
setup_verbs = executable('setup_verbs', 'tool/setup_verbs.c', include_directories: includes,
  dependencies: cli)

python = find_program('/usr/bin/python3', 'python3')
test('group', python, args: [files('group/test_group.py'), group_peer.full_path(),
    render_conf.full_path()], depends: [group_peer, render_conf],
  timeout: 300, suite: ['host', 'full'], is_parallel: false)
test('group_removal', python, args: [files('group/test_removal.py'), group_peer.full_path(),
    render_conf.full_path()], depends: [group_peer, render_conf],
  timeout: 300, suite: 'host', is_parallel: false)
test('setup', python, args: [files('group/test_setup.py'), setup_verbs.full_path(),
    setup_cluster.full_path(), render_conf.full_path()], depends: [setup_verbs, setup_cluster, render_conf],
  timeout: 300, suite: 'host', is_parallel: false)

test('plan', python, args: [files('plan/test_plan.py'), holdfast.full_path()], depends: holdfast,
  timeout: 120)

test('admit', python, args: [files('plan/test_admit.py'), holdfast.full_path()], depends: holdfast,
  timeout: 300)
test('admit_roles', python, args: [files('plan/test_admit_roles.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)
test('admit_disks', python, args: [files('plan/test_admit_disks.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)
test('admit_tried', python, args: [files('plan/test_admit_tried.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)
test('admit_lacks', python, args: [files('plan/test_admit_lacks.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)
test('admit_copies', python, args: [files('plan/test_admit_copies.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)
test('admit_witness', python, args: [files('plan/test_admit_witness.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

test('api', python, args: [files('plan/test_api.py'), holdfast.full_path()], depends: holdfast,
  timeout: 300)

metrics_world = executable('metrics_world', 'metrics/world.c', 'unit/test_control_world.c',
  include_directories: [includes, include_directories('unit')], c_args: '-Wno-conversion',
  dependencies: [web, control, cmocka])
test('metrics', python, args: [files('metrics/test_metrics.py'), metrics_world.full_path(), holdfast.full_path()],
  depends: [metrics_world, holdfast], timeout: 300)

test('drill', python, args: [files('drill/test_drill.py'), holdfast.full_path()], depends: holdfast,
  timeout: 60)

# A real systemd stops and restarts the daemon by its unit.
test('systemd', python, args: [files('systemd/test_systemd.py'), holdfastd.full_path(),
    meson.project_build_root() / 'holdfastd.service', driver_tool.full_path(), holdfast.full_path()],
  depends: [holdfastd, driver_tool, holdfast],
  timeout: 300, suite: ['host', 'full'], is_parallel: false)

test('guards', python, args: [files('guards/test_guards.py'), holdfast.full_path(), holdfastd.full_path(),
    driver_tool.full_path(), meson.project_build_root() / 'holdfastd.service'],
  depends: [holdfast, holdfastd, holdfast_web, driver_tool], timeout: 300, suite: 'host', is_parallel: false)

test('guard', python, args: [files('guard/test_guard.py'), holdfast_guard.full_path()], depends: holdfast_guard,
  timeout: 900, priority: 5)

test('web', python, args: [files('web/test_web.py'), holdfast_web.full_path()], depends: holdfast_web,
  timeout: 600, priority: 5)

test('soak', python, args: files('drill/test_soak.py'), timeout: 60)

test('transcript', python, args: files('guide/test_transcript.py'), timeout: 60)

test('docs_checks', python, args: files('docs/test_docs_checks.py'), timeout: 60)

test('docs_commands', python, args: [files('docs/test_commands.py'), holdfast.full_path()], depends: holdfast,
  timeout: 300, suite: 'host', is_parallel: false)

test('demo', python, args: files('demo/test_readme.py'), timeout: 60)

test('install_packages', python, args: files('demo/test_install_packages.py'), timeout: 300, suite: 'host',
  is_parallel: false)

test('history', python, args: [files('history/test_history.py'), holdfast.full_path()], depends: holdfast,
  timeout: 60)

test('validate', python, args: [files('validate/test_validate.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('neighbours', python, args: [files('validate/test_neighbours.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

test('power', python, args: [files('validate/test_power.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('alert', python, args: [files('alerts/test_alert.py'), holdfast_alert.full_path()],
  depends: holdfast_alert, timeout: 300)

test('names', python, args: [files('names/test_names.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('import', python, args: [files('import/test_import.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('disks', python, args: [files('validate/test_disks.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('databases', python, args: [files('databases/test_databases.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300, suite: 'full')

test('config', python, args: [files('config/test_config.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('help', python, args: [files('config/test_help.py'), holdfast.full_path()], depends: holdfast,
  timeout: 60)

test('config_versions', python, args: [files('config/test_versions.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('wizard', python, args: [files('config/test_wizard.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

test('man', python, args: [files('pages/test_man.py'), holdfast.full_path(), holdfastd.full_path(),
    tables.full_path(), meson.project_build_root() / 'pages'],
  depends: [holdfast, holdfastd, tables, man_pages], timeout: 300)

test('completion', python, args: [files('pages/test_completion.py'), holdfast.full_path(),
    tables.full_path(), meson.project_build_root() / 'pages'],
  depends: [holdfast, tables, completion_files], timeout: 300)

test('sqlserver_clients', python, args: files('sqlserver/test_clients.py'), timeout: 300)

test('sqlserver_validate', python, depends: [holdfast, driver_tool],
  args: [files('sqlserver/test_validate.py'), holdfast.full_path(), driver_tool.full_path()], timeout: 600)

test('sqlserver_slips', python, depends: holdfast, timeout: 600,
  args: ['-B', files('sqlserver/test_slips.py'), holdfast.full_path()])

test('sqlserver_driver', python, args: ['-B', files('sqlserver/test_driver.py')], depends: driver_tool,
  env: {'HF_DRIVER_TOOL': driver_tool.full_path()}, timeout: 900, suite: 'full')

test('sqlserver_life', python, args: files('sqlserver/test_life.py'), timeout: 300)

test('sqlserver_real', python, args: ['-B', files('sqlserver/test_real.py')], timeout: 900, suite: ['host', 'full'],
  is_parallel: false)

# What bench/ needs: the floor, the planner's own problems, the coordinator's decisions.
executable('floor_node', files('../bench/floor_node.c', '../bench/floor_address.c',
    '../bench/floor_disk.c', '../bench/floor_engine.c', '../bench/floor_group.c'),
  include_directories: [includes, include_directories('../bench')], dependencies: [group, driver])
executable('planner', files('../bench/planner.c', '../bench/planner_gen.c',
    '../bench/planner_plan.c', '../bench/planner_tight.c'),
  include_directories: [includes, include_directories('../bench')],
  c_args: '-Wno-conversion', dependencies: plan)

executable('decision', files('../bench/decision.c'), include_directories: includes,
  c_args: '-Wno-conversion', dependencies: core)

# A new kind of engine is one folder and one row: builds a copy that has one.
# It takes longest, and so begins first.
test('engine', python, args: files('engine/test_engine.py'), timeout: 900, priority: 10, suite: 'full')

# A new module is one directory and one row. The test links a holdfastd with one, reusing this build's objects.
test('module', python, args: [files('module/test_module.py'), meson.project_build_root()], depends: holdfastd,
  env: {'CC': ' '.join(cc.cmd_array())}, timeout: 300)

# What looks at new Python and JavaScript finds what is wrong there.
test('lint', python, args: files('lint/test_lint.py'), timeout: 300)

# What runs all tests counts them, and leaves nothing behind.
test('check', python, args: files('check/test_check.py'), timeout: 120)
