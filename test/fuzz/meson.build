# Each fuzz target is one program: with libFuzzer in the build of tools/fuzz, else with replay.c, which
# runs the corpus in the tree as a test.

# To begin with, for the targets of the wire; run by hand (seeds.c).
executable('fuzz_seeds', 'seeds.c', 'check_state.c', 'wire.c', 'world.c', include_directories: includes,
  c_args: '-Wno-conversion', dependencies: control, build_by_default: false)

fuzz_targets = {
  'alerts': {'uses': [fake_host]},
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
  'said': {'uses': [fake_host]},
  'snapshot': {'uses': [control], 'with': files('check_state.c', 'wire.c'),
    'mutator': files('mutate_series.c', 'mutate_wire.c')},
  'web': {'uses': [web, control, daemon_modules]},
}

foreach name, target : fuzz_targets
  fuzzing = get_option('fuzzers')
  program = executable('fuzz_' + name, 'fuzz_' + name + '.c', target.get('with', []),
    fuzzing ? target.get('mutator', []) : files('replay.c'),
    include_directories: [includes, include_directories('.')],
    c_args: '-Wno-conversion',
    link_args: fuzzing ? ['-fsanitize=fuzzer'] : [],
    dependencies: target['uses'])
  if not fuzzing
    test('fuzz_' + name, program, args: meson.current_source_dir() / 'corpus' / name, timeout: 300)
  endif
endforeach
