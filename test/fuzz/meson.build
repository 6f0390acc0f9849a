# Each fuzz target is one program: with libFuzzer in the build of tools/fuzz, else with replay.c, which
# runs the corpus in the tree as a test.

# To begin with, for the targets of the wire; run by hand (seeds.c).
executable('fuzz_seeds', 'seeds.c', 'check_state.c', 'wire.c', 'world.c', include_directories: includes,
  c_args: '-Wno-conversion', dependencies: control, build_by_default: false)

scratch = declare_dependency(sources: files('files.c'), dependencies: driver,
  link_args: ['-Wl,--wrap=open64,--wrap=faccessat,--wrap=utimensat',
    '-Wl,--wrap=hf_child_run,--wrap=hf_child_spawn,--wrap=hf_scratch_path'])

fuzz_targets = {
  'alerts': {'uses': [fake_host]},
  'answers': {'uses': [scratch, guard], 'with': files('../../src/cli/time_parse.c'),
    'replaces': ['PQsendQueryPrepared', 'connect', 'hf_mariadb_ship_ask', 'hf_rclone_run', 'send']},
  'binlog': {'uses': [scratch], 'mutator': files('mutate_binlog.c'), 'defines': ['-DPIECE_BYTES=200u'],
    'with': files('../../src/driver/engines/mariadb/restore_split.c'),
    'replaces': ['hf_archive_put', 'hf_mariadb_do', 'hf_mariadb_ship_ask', 'hf_mariadb_source_reach',
      'hf_mysql_fetch_state']},
  'clients': {'uses': [daemon_modules]},
  'config': {'uses': [config]},
  'control': {'uses': [control]},
  'core': {'uses': [control], 'with': files('check_state.c', 'wire.c', 'world.c'),
    'mutator': files('mutate_core.c', 'mutate_wire.c')},
  'gather': {'uses': [daemon_modules]},
  'guard': {'uses': [guard]},
  'import': {'uses': [importer]},
  'join': {'uses': [join_common, group_conf], 'mutator': files('mutate_join.c')},
  'journal': {'uses': [control], 'with': files('check_state.c', 'wire.c'),
    'mutator': files('mutate_series.c', 'mutate_wire.c')},
  'lvm': {'uses': [driver]},
  'message': {'uses': [core], 'mutator': files('mutate_message.c', 'mutate_wire.c', 'wire.c')},
  'nvme': {'uses': [pr]},
  'place': {'uses': [cli]},
  'repository': {'uses': [scratch, ship], 'mutator': files('mutate_json.c'),
    'replaces': ['hf_ship_start', 'hf_ship_wait']},
  'said': {'uses': [fake_host]},
  'settings': {'uses': [scratch],
    'replaces': ['hf_mariadb_version', 'hf_server_ask_program']},
  'snapshot': {'uses': [control], 'with': files('check_state.c', 'wire.c'),
    'mutator': files('mutate_series.c', 'mutate_wire.c')},
  'wal': {'uses': [scratch],
    'replaces': ['hf_postgresql_redirect_tablespace', 'hf_server_ask_program', 'hf_source_history']},
  'web': {'uses': [web, control, daemon_modules]},
}

foreach name, target : fuzz_targets
  fuzzing = get_option('fuzzers')
  link_args = fuzzing ? ['-fsanitize=fuzzer'] : []
  foreach function : target.get('replaces', []) # see FUZZ_REPLACES in files.h
    link_args += '-Wl,--wrap=' + function
  endforeach
  program = executable('fuzz_' + name, 'fuzz_' + name + '.c', target.get('with', []),
    fuzzing ? target.get('mutator', []) : files('replay.c'),
    include_directories: [includes, include_directories('.')],
    c_args: ['-Wno-conversion', target.get('defines', [])],
    link_args: link_args,
    dependencies: target['uses'])
  if not fuzzing
    test('fuzz_' + name, program, args: meson.current_source_dir() / 'corpus' / name, timeout: 300)
  endif
endforeach
