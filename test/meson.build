# Unit tests are programs of cmocka; those that need root or a kernel feature skip with 77.

subdir('fake_host')

unit_tests = {
  'base/test_advance': [base],
  'base/test_child': [base, uv],
  'base/test_clock': [base],
  'base/test_cut': [base],
  'base/test_durable_file': [base],
  'base/test_encoding': [base],
  'base/test_environment': [base],
  'base/test_file': [base],
  'base/test_finding': [base, jansson],
  'base/test_name': [base],
  'base/test_pages': [base],
  'base/test_values': [base, jansson],
  'cli/diagnose/test_log_time': [cli],
  'cli/diagnose/test_redact': [cli],
  'cli/test_force_preview': [cli],
  'cli/test_removal': [cli],
  'cli/test_time_parse': [cli],
  'cli/setup/test_setup_journal': [cli],
  'cli/show/test_cli_show': [cli],
  'config/test_config_copies': [cli],
  'config/test_config_placement': [cli],
  'config/test_config_replicated': [config],
  'config/test_config_roles': [config],
  'config/test_config_single_ack': [config],
  'config/test_config_zones': [config],
  'config/test_config_networks': [cli],
  'config/test_config_diff': [config],
  'config/test_config_docs': [config],
  'config/test_config_doubts': [config],
  'config/test_config_errors': [config],
  'config/test_config_meaning': [config],
  'config/test_config_names': [config],
  'config/test_config_roundtrip': [config],
  'config/test_config_settings': [config],
  'config/test_config_site': [config],
  'config/test_config_aliases': [config],
  'config/test_config_limits': [config],
  'config/test_config_layers': [config],
  'config/test_config_spelling': [config],
  'config/test_config_times': [config],
  'config/test_config_tls': [config],
  'config/test_config_units': [config],
  'core/place/test_place': [core],
  'core/place/test_place_samples': [cli],
  'core/place/test_place_tight': [core],
  'core/test_core_arrange': [core],
  'core/test_core_codec': [core],
  'core/test_core_format': [core],
  'core/test_core_gate': [core],
  'core/test_core_join': [core],
  'core/test_core_lifecycle': [core],
  'core/test_core_local': [core],
  'core/test_core_persist': [core],
  'core/test_core_reload': [core],
  'core/test_core_request': [core],
  'core/test_core_shot': [core],
  'core/test_core_site': [core],
  'core/test_core_site_table': [core],
  'core/test_core_size': [core],
  'core/test_core_state': [core],
  'daemon/checks/test_fence_files': [daemon_modules],
  'daemon/checks/test_subnets': [daemon_modules],
  'daemon/control/test_control': [control],
  'daemon/control/test_control_events': [control],
  'daemon/control/test_control_parse': [control],
  'daemon/control/test_promote_caveats': [control],
  'daemon/control/test_roles': [roles],
  'daemon/forced/test_force': [core, forced_note],
  'daemon/host/test_daemon_host': [daemon_dependencies, declare_dependency(link_with: daemon_lib, link_args: '-Wl,--wrap=fsync')],
  'daemon/join/test_join_text': [join_common],
  'daemon/join/test_join_tls': [join_server],
  'daemon/journal/test_journal': [journal],
  'daemon/journal/test_journal_store': [journal],
  'daemon/measure/test_measures': [journal],
  'daemon/measure/test_patience': [control],
  'daemon/measure/test_recovery_model': [control],
  'daemon/measure/test_recovery_target': [control],
  'daemon/measure/test_replays': [control],
  'daemon/measure/test_takeover_time': [control],
  'daemon/module/test_module_message': [fake_host],
  'daemon/modules/addresses/test_addresses': [fake_host],
  'daemon/modules/alerts/test_alerts': [fake_host],
  'daemon/modules/alerts/test_alerts_config': [daemon_modules],
  'daemon/modules/causes/test_causes': [fake_host],
  'daemon/modules/commit_stall/test_sentry': [fake_host, declare_dependency(link_args: '-Wl,--wrap=hf_socket_refresh')],
  'daemon/modules/configuration/test_apply': [fake_host, declare_dependency(link_args: '-Wl,--wrap=hf_gather_new,--wrap=hf_subnets_fill')],
  'daemon/modules/certificates/test_verification': [daemon_modules],
  'daemon/modules/configuration/test_versions': [daemon_modules],
  'daemon/modules/eligibility/test_lacks': [fake_host, declare_dependency(link_args: '-Wl,--wrap=hf_storage_is_seen')],
  'daemon/modules/engine_kinds/test_kinds': [fake_host],
  'daemon/modules/facts/test_gather': [daemon_modules],
  'daemon/modules/facts/test_gather_trial': [daemon_modules],
  'daemon/modules/failover_check/test_looks': [fake_host],
  'daemon/modules/failover_delay/test_failover_delay': [fake_host],
  'daemon/modules/heartbeats/test_beats': [fake_host],
  'daemon/modules/key_renewal/test_key': [daemon_modules],
  'daemon/modules/key_renewal/test_key_partition': [fake_host, declare_dependency(link_args: '-Wl,--wrap=hf_corosync_key_forget')],
  'daemon/modules/names/test_names_kept': [fake_host],
  'daemon/modules/node_report/test_node_report': [fake_host],
  'daemon/modules/poolers/test_poolers': [pooler, daemon_modules],
  'daemon/modules/premove_check/test_rehearse': [fake_host],
  'daemon/modules/recovery_target/test_targets': [fake_host],
  'daemon/modules/recovery_work/test_recovery_work': [fake_host],
  'daemon/modules/routes/test_bridge': [daemon_modules],
  'daemon/modules/routes/test_stranded': [daemon_modules],
  'daemon/modules/replica_stats/test_backlog': [fake_host, config],
  'daemon/modules/sessions/test_session': [fake_host],
  'daemon/modules/shutdown/test_orderly': [daemon_modules],
  'daemon/modules/watchdog/test_watchdog_note': [daemon_modules],
  'daemon/status/test_control_address': [control],
  'daemon/status/test_control_failures': [control],
  'daemon/status/test_control_status': [control],
  'daemon/status/test_control_votes': [control],
  'daemon/status/test_copies': [fake_host],
  'daemon/status/test_member_failures': [fake_host, config],
  'daemon/status/test_assessment': [fake_host, config],
  'daemon/status/test_members': [fake_host, config],
  'daemon/status/test_placement_status': [fake_host, config],
  'daemon/status/test_member_zones': [fake_host, config],
  'daemon/status/test_recovery_words': [control, cli],
  'daemon/status/test_standby': [fake_host, config],
  'daemon/status/test_verdict': [status],
  'daemon/words/test_control_history': [control],
  'daemon/words/test_control_words': [control],
  'driver/disk/test_driver_array': [driver],
  'driver/disk/test_driver_ballast': [driver],
  'driver/disk/test_driver_disk_check': [driver],
  'driver/disk/test_driver_filesystem': [driver],
  'driver/disk/test_driver_free': [driver],
  'driver/disk/test_driver_owned': [driver],
  'driver/disk/test_driver_reservation': [driver],
  'driver/disk/test_driver_stamp': [driver],
  'driver/disk/test_driver_trial': [pr],
  'driver/disk/test_force_keys': [driver],
  'driver/disk/test_layers': [driver],
  'driver/disk/test_lvm_layout': [driver],
  'driver/disk/test_one_disk': [control],
  'driver/disk/test_pr_nvme': [pr],
  'driver/engines/mariadb/test_driver_mariadb': [driver],
  'driver/engines/test_driver_exposure': [driver],
  'driver/engines/mariadb/test_driver_mariadb_access': [driver],
  'driver/engines/mariadb/test_driver_mariadb_files': [driver],
  'driver/engines/mariadb/test_driver_mariadb_overrides': [driver],
  'driver/engines/mariadb/test_driver_mariadb_places': [driver],
  'driver/engines/mariadb/test_driver_mariadb_outside': [driver],
  'driver/engines/mariadb/test_driver_mariadb_progress': [driver],
  'driver/engines/mariadb/test_driver_mariadb_drift': [driver],
  'driver/engines/mariadb/test_driver_mariadb_rejoin': [driver],
  'driver/engines/mariadb/test_driver_mariadb_replica': [driver],
  'driver/engines/mariadb/test_driver_mariadb_restore': [driver, control],
  'driver/engines/mariadb/test_driver_mariadb_stop': [driver],
  'driver/engines/mysql/test_driver_mysql': [driver],
  'driver/engines/mysqld/test_mysqld_options': [driver],
  'driver/engines/ocf/test_driver_ocf': [driver],
  'driver/engines/postgresql/test_driver_places': [driver],
  'driver/engines/postgresql/test_driver_postgresql': [driver],
  'driver/engines/postgresql/test_driver_postgresql_adopt': [driver],
  'driver/engines/postgresql/test_driver_postgresql_files': [driver],
  'driver/engines/postgresql/test_driver_postgresql_health': [driver],
  'driver/engines/postgresql/test_driver_postgresql_log': [driver],
  'driver/engines/postgresql/test_driver_postgresql_logical': [driver],
  'driver/engines/postgresql/test_driver_postgresql_members': [driver],
  'driver/engines/postgresql/test_driver_postgresql_module': [driver],
  'driver/engines/postgresql/test_driver_postgresql_repair': [driver],
  'driver/engines/postgresql/test_driver_postgresql_large': [driver],
  'driver/engines/postgresql/test_driver_postgresql_refused_wal': [driver],
  'driver/engines/postgresql/test_driver_postgresql_rebuild': [driver],
  'driver/engines/postgresql/test_driver_postgresql_site': [driver],
  'driver/engines/postgresql/test_driver_postgresql_prepared': [driver],
  'driver/engines/postgresql/test_driver_postgresql_wal': [driver],
  'driver/engines/postgresql/test_driver_postgresql_profile': [driver],
  'driver/engines/postgresql/test_driver_postgresql_promotion': [driver],
  'driver/engines/postgresql/test_driver_postgresql_recovery': [driver],
  'driver/engines/postgresql/test_driver_postgresql_replica': [driver],
  'driver/engines/server/test_driver_pace': [driver],
  'driver/engines/server/test_tls_files': [driver],
  'driver/engines/service/test_driver_service': [driver],
  'driver/engines/test_copy_progress': [driver],
  'driver/engines/test_copy_stall': [driver],
  'driver/engines/test_idle': [driver],
  'driver/engines/test_driver_availability': [driver],
  'driver/engines/test_driver_guards': [driver],
  'driver/test_driver_login_file': [driver],
  'driver/heartbeat/test_driver_heartbeat': [driver],
  'driver/heartbeat/test_driver_heartbeat_place': [driver],
  'driver/measure/test_driver_usage': [driver],
  'driver/network/test_driver_address': [driver],
  'driver/network/test_driver_address_keep': [driver],
  'driver/network/test_driver_address_list': [driver],
  'driver/network/test_driver_clients': [driver, daemon_modules],
  'driver/network/test_driver_clients_watch': [driver],
  'driver/network/test_driver_dead_end': [driver],
  'driver/power/test_driver_fence': [driver],
  'driver/power/test_driver_watchdog': [driver],
  'driver/power/test_fence_agents': [agent],
  'driver/power/test_watchdog_rounds': [base],
  'driver/process/test_driver_cgroup': [driver],
  'driver/test_driver_fit': [driver],
  'driver/test_driver_inspect': [driver],
  'driver/test_driver_rest': [driver, events],
  'driver/test_driver_shared': [driver],
  'driver/test_driver_worker': [driver],
  'driver/test_xml': [agent],
  'driver/witness/test_driver_witness': [driver],
  'group/test_group_conf': [group_conf, group],
  'group/test_group_leftovers': [group],
  'group/test_group_links': [group],
  'group/test_group_recount': [group],
  'guard/test_guard': [guard],
  'guard/test_guard_settings': [guard],
  'plan/test_plan': [plan],
  'plan/test_plan_compare': [plan],
  'plan/test_plan_heal': [plan],
  'plan/test_plan_twin': [plan],
  'ship/test_driver_ship': [cli],
  'ship/test_authentication': [cli],
  'ship/test_repository': [cli],
  'tls/test_authority': [tls],
  'validate/test_validate': [validate],
  'validate/test_validate_copies': [validate],
  'validate/test_validate_engine': [validate],
  'validate/test_validate_facts': [validate],
  'validate/test_validate_replicated': [validate],
  'validate/test_validate_timeouts': [validate],
  'validate/test_validate_volumes': [validate],
}
helpers = {
  'test_failover_delay': files('unit/daemon/status/test_control_world.c'),
  'test_targets': files('unit/daemon/status/test_control_world.c'),
  'test_verdict': files('unit/daemon/status/test_control_world.c'),
  'test_driver_availability': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_alerts': files('unit/daemon/status/test_control_world.c'),
  'test_backlog': files('unit/daemon/status/test_control_world.c'),
  'test_causes': files('unit/daemon/status/test_control_world.c'),
  'test_copies': files('unit/daemon/status/test_control_world.c'),
  'test_member_failures': files('unit/daemon/status/test_control_world.c'),
  'test_assessment': files('unit/daemon/status/test_control_world.c'),
  'test_member_zones': files('unit/daemon/status/test_control_world.c'),
  'test_members': files('unit/daemon/status/test_control_world.c'),
  'test_placement_status': files('unit/daemon/status/test_control_world.c'),
  'test_standby': files('unit/daemon/status/test_control_world.c'),
  'test_promote_caveats': files('unit/daemon/status/test_control_world.c'),
  'test_control_status': files('unit/daemon/status/test_control_world.c'),
  'test_control_address': files('unit/daemon/status/test_control_world.c'),
  'test_control_failures': files('unit/daemon/status/test_control_world.c'),
  'test_control_votes': files('unit/daemon/status/test_control_world.c'),
  'test_control_history': files('unit/daemon/status/test_control_world.c'),
  'test_control_words': files('unit/daemon/status/test_control_world.c'),
  'test_control_events': files('unit/daemon/status/test_control_world.c'),
  'test_driver_ballast': files('unit/driver/disk/test_driver_loop.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_disk_check': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_heartbeat': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_heartbeat_place': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_shared': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_filesystem': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_stamp': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_free': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_owned': files('unit/driver/disk/test_driver_loop.c'),
  'test_journal_store': files('unit/driver/disk/test_driver_loop.c'),
  'test_driver_guards': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_exposure': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_access': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_files': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_places': files('unit/driver/engines/test_driver_places_disk.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_outside': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_progress': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_drift': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_rejoin': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_replica': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_restore': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_mariadb_stop': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_pace': files('unit/driver/engines/mariadb/test_driver_mariadb_server.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_places': files('unit/driver/engines/test_driver_places_disk.c', 'unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_adopt': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_files': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_health': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_log': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_logical': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_members': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_module': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_repair': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_large': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_refused_wal': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_rebuild': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_site': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_profile': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_promotion': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_recovery': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_postgresql_replica': files('unit/driver/engines/postgresql/test_driver_postgresql_server.c'),
  'test_driver_fit': files('unit/driver/disk/test_driver_loop.c'),
  'test_one_disk': files('../src/daemon/steps/owned.c', '../src/driver/reply.c', '../src/driver/disk/kin.c',
    '../src/driver/disk/owned.c', '../src/driver/disk/reservation.c', '../src/driver/disk/reservation_rules.c'),
  'test_plan': files('unit/plan/test_plan_input.c'),
  'test_plan_compare': files('unit/plan/test_plan_input.c'),
  'test_plan_heal': files('unit/plan/test_plan_input.c'),
  'test_plan_twin': files('unit/plan/test_plan_input.c'),
  'test_rehearse': files('unit/daemon/status/test_control_world.c', 'unit/daemon/modules/premove_check/test_rehearse_world.c'),
  'test_recovery_target': files('unit/daemon/status/test_control_world.c'),
  'test_recovery_words': files('unit/daemon/status/test_control_world.c'),
  'test_watchdog_rounds': files('../src/driver/power/watchdog.c'),
  'test_place': files('unit/core/place/test_place_brute.c', '../bench/planner_gen.c'),
  'test_place_tight': files('../bench/planner_gen.c', '../bench/planner_tight.c'),
}

# test_driver_mariadb_files loads this into a server that has no sanitizer.
mariadb_plugin = shared_module('mariadb_plugin', 'unit/driver/engines/mariadb/mariadb_plugin.c', name_prefix: '',
  c_args: '-fno-sanitize=all', link_args: '-fno-sanitize=all', override_options: 'b_sanitize=none')

# Tests in the suite "host" use the host's servers, mounts or networks, and run one at a time.
# Tests in the suite "full" are slow, and run only in make check-full.
slow = ['test_driver_mariadb_access', 'test_driver_mariadb_files', 'test_driver_mariadb_replica', 'test_driver_shared',
  'test_driver_mariadb_outside',
  'test_driver_mariadb_progress',
  'test_driver_mariadb_drift',
  'test_driver_mariadb_rejoin',
  'test_driver_mariadb_stop',
  'test_place_tight', 'test_plan', 'test_plan_heal', 'test_driver_availability']
slow += 'test_driver_postgresql_promotion'
slow += 'test_driver_postgresql_members'
slow += 'test_driver_postgresql_repair'
slow += 'test_driver_postgresql_large'
slow += 'test_driver_postgresql_refused_wal'
slow += ['test_core_arrange', 'test_place']
foreach path, libraries : unit_tests
  name = path.split('/')[-1]
  program = executable(name, 'unit' / path + '.c', helpers.get(name, []),
    include_directories: [includes, include_directories('unit', '../bench')],
    c_args: '-Wno-conversion',
    dependencies: [libraries, cmocka])
  test(name, program, timeout: name in slow ? 900 : 300, workdir: meson.project_source_root(),
    depends: name == 'test_driver_mariadb_files' ? mariadb_plugin : [],
    suite: (name.startswith('test_driver') ? ['host'] : []) + (name in slow ? ['full'] : []),
    is_parallel: not name.startswith('test_driver'))
endforeach

# Who says what when, in drawn worlds; the rule is built once more, with its planted faults.
alerts_world_test = executable('test_alerts_world', 'unit/daemon/modules/alerts/test_alerts_world.c', 'unit/daemon/modules/alerts/test_alerts_net.c',
  files('../src/daemon/modules/alerts/book.c', '../src/daemon/modules/alerts/rule.c',
    '../src/daemon/modules/alerts/voice.c', '../src/daemon/modules/alerts/voice_word.c'),
  include_directories: includes, c_args: ['-Wno-conversion', '-DHF_ALERT_PLANTS'],
  dependencies: [base, jansson, cmocka])
test('test_alerts_world', alerts_world_test, timeout: 300)

test('test_cli_target_time', executable('test_cli_target_time', 'unit/cli/test_cli_target_time.c',
  include_directories: includes, dependencies: [cli, cmocka]))

# The commands against a scripted daemon, without the admission checks.
cli_only = executable('test_cli_verbs', 'unit/cli/test_cli_verbs.c',
  link_args: ['-Wl,--wrap=hf_admit,--wrap=hf_admit_file,--wrap=hf_admit_file_alone',
    '-Wl,--wrap=hf_settings_tell,--wrap=hf_settings_try'],
  include_directories: includes, c_args: '-Wno-conversion', dependencies: [cli, cmocka])
test('test_cli_verbs', cli_only, workdir: meson.project_source_root())

# Logs of a failover in the simulated world, replayed, cut off, damaged.
replay_test = executable('test_replay', 'unit/replay/test_replay.c', core_identity,
  include_directories: sim_includes, c_args: small + ['-Wno-conversion'], link_with: sim_lib,
  dependencies: [base, cmocka], override_options: fast)
test('test_replay', replay_test, timeout: 300, suite: 'full')

# Who is next in line, in the simulated world.
next_test = executable('test_next', 'unit/core/test_next.c',
  include_directories: sim_includes, c_args: small + ['-Wno-conversion'], link_with: sim_lib,
  dependencies: [base, cmocka], override_options: fast)
test('test_next', next_test, timeout: 300)

# Which variant of a seed a swarm runs.
guide_test = executable('test_sim_guide', 'unit/sim/test_sim_guide.c', '../sim/guide.c',
  include_directories: sim_includes, c_args: small + ['-Wno-conversion'], link_with: sim_lib,
  dependencies: [base, cmocka])
test('test_sim_guide', guide_test, timeout: 300)

# The process that writes a daemon's event log, and the command that reads it.
events_test = executable('test_events', 'unit/daemon/events/test_events.c', 'unit/driver/disk/test_driver_loop.c', include_directories: includes,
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
executable('pending_updates', 'platform/pending_updates.c', dependencies: cli)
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
test('admit_spelling', python, args: [files('plan/test_admit_spelling.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)
test('admit_lacks', python, args: [files('plan/test_admit_lacks.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)
test('admit_copies', python, args: [files('plan/test_admit_copies.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)
test('admit_witness', python, args: [files('plan/test_admit_witness.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

test('api', python, args: [files('plan/test_api.py'), holdfast.full_path()], depends: holdfast,
  timeout: 300)

metrics_world = executable('metrics_world', 'metrics/world.c', 'unit/daemon/status/test_control_world.c',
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

test('guard_routes', python, args: [files('guard/test_routes.py'), holdfast_guard.full_path()],
  depends: holdfast_guard, timeout: 900, priority: 5)

test('web', python, args: [files('web/test_web.py'), holdfast_web.full_path()], depends: holdfast_web,
  timeout: 600, priority: 5)

test('postgresql_module', python, args: [files('postgresql/test_module.py'), '/usr/lib/postgresql/15/bin'],
  timeout: 600)

foreach repository : ['RemotePostgres', 'DirectoryPostgres', 'RemoteMariaDB']
  test('repository_' + repository.to_lower(), python, depends: [holdfast, holdfast_ship], timeout: 900,
    args: [files('backup/test_repository.py'), holdfast.full_path(), holdfast_ship.full_path(), repository],
    suite: repository == 'RemotePostgres' ? ['full'] : [])
endforeach
foreach store : ['DirectoryPostgres', 'DirectoryMariaDB', 'BucketPostgres', 'BucketMariaDB']
  test('authentication_' + store.to_lower(), python, depends: [holdfast, holdfast_ship], timeout: 900,
    args: [files('backup/test_authentication.py'), holdfast.full_path(), holdfast_ship.full_path(), store],
    suite: store == 'DirectoryPostgres' ? [] : ['full'])
endforeach
foreach part : ['Settings', 'PostgresJobs', 'MariaDBJobs']
  test('backup_' + part.to_lower(), python, depends: [holdfast, holdfast_ship], timeout: 900,
    args: [files('backup/test_jobs.py'), holdfast.full_path(), holdfast_ship.full_path(), part])
endforeach
foreach store : ['BucketPostgres', 'BucketMariaDB', 'WebDAV', 'Directory']
  test('transfers_' + store.to_lower(), python, depends: [holdfast, holdfast_ship], timeout: 900,
    args: [files('backup/test_transfers.py'), holdfast.full_path(), holdfast_ship.full_path(), store],
    suite: store == 'Directory' ? [] : ['full'])
endforeach
foreach store : ['Directory', 'Remote']
  test('rebuild_' + store.to_lower(), python, depends: [holdfast, holdfast_ship], timeout: 900,
    args: [files('backup/test_rebuild.py'), holdfast.full_path(), holdfast_ship.full_path(), store],
    suite: store == 'Directory' ? [] : ['full'])
endforeach
foreach engine : ['PostgresPasses', 'MariaDBPasses']
  test('restore_' + engine.to_lower(), python, depends: [holdfast, holdfast_ship], timeout: 900,
    args: [files('backup/test_passes.py'), holdfast.full_path(), holdfast_ship.full_path(), engine],
    suite: ['full'])
endforeach
test('upgrade_health', python, depends: holdfast, timeout: 120,
  args: [files('backup/test_upgrade_health.py'), holdfast.full_path()])
test('postgresql_restore', python, depends: [holdfast, holdfast_ship], timeout: 600,
  args: [files('postgresql/test_restore.py'), holdfast.full_path(), holdfast_ship.full_path(), '/usr/lib/postgresql/15/bin'])

test('soak', python, args: files('drill/test_soak.py'), timeout: 60)
test('soak_judge', python, args: files('drill/test_soak_judge.py'), timeout: 300)
test('soak_plan', python, args: files('drill/test_soak_plan.py'), timeout: 300)
test('soak_data', python, args: files('drill/test_soak_data.py'), timeout: 300)
test('soak_tls', python, args: files('drill/test_soak_tls.py'), timeout: 300)
test('ageing', python, args: files('drill/test_ageing.py'), timeout: 60)
test('soak_regions', python, args: files('drill/test_soak_regions.py'), timeout: 300)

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

test('readiness', python, args: [files('validate/test_readiness.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('neighbours', python, args: [files('validate/test_neighbours.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

test('power', python, args: [files('validate/test_power.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('alert', python, args: [files('alerts/test_alert.py'), holdfast_alert.full_path()],
  depends: holdfast_alert, timeout: 300)

test('alert_formats', python, args: [files('alerts/test_formats.py'), holdfast_alert.full_path()],
  depends: holdfast_alert, timeout: 300)

test('names', python, args: [files('names/test_names.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('automation', python, args: [files('automation/test_automation.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('ansible', python, args: files('automation/test_ansible.py'), timeout: 300, suite: 'full')

test('import', python, args: [files('import/test_import.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('disks', python, args: [files('validate/test_disks.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('databases', python, args: [files('databases/test_databases.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300, suite: 'full')

test('haproxy', python, args: [files('databases/test_haproxy.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

test('config', python, args: [files('config/test_config.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('help', python, args: [files('config/test_help.py'), holdfast.full_path()], depends: holdfast,
  timeout: 60)

test('upgrade_refusals', python, args: [files('config/test_upgrade.py'), holdfast.full_path()], depends: holdfast,
  timeout: 60)

test('config_versions', python, args: [files('config/test_versions.py'), holdfast.full_path()],
  depends: holdfast, timeout: 120)

test('wizard', python, args: [files('config/test_wizard.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

test('man', python, args: [files('pages/test_man.py'), holdfast.full_path(), holdfastd.full_path(),
    tables.full_path(), meson.project_build_root() / 'pages'],
  depends: [holdfast, holdfastd, tables, man_pages], timeout: 300, suite: 'full')

test('completion', python, args: [files('pages/test_completion.py'), holdfast.full_path(),
    tables.full_path(), meson.project_build_root() / 'pages'],
  depends: [holdfast, tables, completion_files], timeout: 300)

test('sqlserver_clients', python, args: files('sqlserver/test_clients.py'), timeout: 300)

test('sqlserver_validate', python, depends: [holdfast, driver_tool],
  args: [files('sqlserver/test_validate.py'), holdfast.full_path(), driver_tool.full_path()], timeout: 600,
  suite: 'full')
test('validate_bindir', python, args: [files('validate/test_bindir.py'), holdfast.full_path()],
  depends: holdfast, timeout: 300)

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

# What runs all tests counts them, and leaves nothing behind.
test('check', python, args: files('check/test_check.py'), timeout: 120)
test('check_servers', python, args: files('check/test_servers.py'), timeout: 120)

# The published results of the simulator are checked.
test('verified', python, args: files('check/test_verified.py'), timeout: 120)
