# The simulated world. It links the same core, built for fewer instances (a step touches less memory);
# planted is built from a core in which faults can be switched on.

world_sources = files('assertion.c', 'beats.c', 'check_conf.c', 'check_decisions.c', 'check_end.c', 'check_fence.c', 'check_health.c',
  'check_placement.c', 'placement_stories.c',
  'check_relations.c', 'check_replication.c', 'check_retention.c',
  'check_assessment.c', 'hurried.c', 'replicated_advice.c',
  'check_rows.c', 'check_room.c', 'check_state.c', 'check_versions.c', 'client.c', 'clocks.c',
  'companion.c', 'conf.c', 'coverage.c', 'disk.c', 'doubts.c', 'draw.c', 'drift.c', 'driver.c', 'driver_network.c',
  'driver_streams.c', 'family.c', 'family_plan.c', 'family_steps.c', 'family_stories.c', 'faults.c', 'fingerprint.c', 'force.c',
  'group.c', 'group_process.c', 'group_quorum.c', 'group_ring.c', 'halves.c', 'heartbeat.c', 'heirs.c', 'inspect.c', 'journal.c', 'measure.c',
  'member_data.c', 'node.c', 'observers.c', 'partial.c', 'operation_data.c', 'operation_jobs.c', 'operations.c', 'patch_work.c', 'patches.c', 'path.c', 'patience.c', 'plan.c', 'power.c', 'prefixes.c', 'record.c', 'replaced.c', 'replicated.c', 'replicated_admin.c', 'replicated_drift.c', 'replicated_outages.c', 'replicated_partial.c', 'replicated_quorum.c', 'replicated_repair.c', 'replicated_faults.c', 'replicated_single.c', 'replicated_slow.c', 'replicated_stories.c',
  'replicated_zone_stories.c', 'replicated_zones.c', 'retries.c', 'saved.c', 'sentry.c',
  'setup.c', 'slips.c', 'specs.c', 'stamps.c', 'trace.c', 'turns.c', 'witness.c', 'witness_host.c', 'witness_state.c', 'whole.c', 'world.c',
  '../src/driver/engines/server/replication/progress.c', '../src/driver/engines/server/replication/stall.c',
  '../src/daemon/modules/routes/bridge.c', '../src/daemon/modules/routes/partial.c',
  '../src/daemon/modules/routes/stranded.c',
  '../src/driver/heartbeat/rules.c', '../src/driver/heartbeat/pace.c',
  '../src/driver/disk/reservation_rules.c', '../src/driver/witness/rules.c',
  'case_report.c', 'case_text.c', 'draw_instances.c', 'fault_kinds.c', 'plan_case.c', 'story.c',
  'pair.c', 'pair_faults.c', 'standby.c', 'standby_faults.c', 'standby_golden.c',
  'standby_stories.c')
small = ['-DHF_NODES_MAX=12u', '-DHF_INSTANCES_MAX=40u', '-DHF_PLACE_INSTANCES_MAX=40',
  '-DHF_REPLACED_MAX=16384u', '-DHF_SMALL_INSTANCES']
# Hardening costs seeds, and a simulator is never installed.
small += ['-U_FORTIFY_SOURCE', '-fno-stack-protector', '-fno-stack-clash-protection', '-fcf-protection=none']
if host_machine.cpu_family() == 'x86_64'
  small += '-msse4.2' # crc32c.c; whatever runs a simulator has it
endif
# Thousands of seeds are run in each check: optimised whatever the build type. Assertions are checks and
# stay. Optimising while linking makes a seed a quarter faster and each of the four links take 20 s: tools/swarm
# asks for it, with b_lto.
fast = get_option('b_sanitize') == 'none' and not get_option('demo') ? ['optimization=3'] : []
sim_includes = [includes, include_directories('.')]

sim_lib = static_library('holdfast-sim', world_sources, core_sources, place_sources, replay_sources, core_identity,
  include_directories: sim_includes, c_args: small, dependencies: base, override_options: fast)
sim = executable('sim', 'main.c', 'swarm.c', 'guide.c', include_directories: sim_includes, c_args: small,
  link_with: sim_lib, dependencies: base, override_options: fast)
worlds = executable('worlds', 'worlds.c', include_directories: sim_includes, c_args: small,
  link_with: sim_lib, dependencies: base, override_options: fast)
copies = executable('copies', 'copies.c', include_directories: sim_includes, c_args: small,
  link_with: sim_lib, dependencies: base, override_options: fast)
golden = executable('golden', 'golden.c', include_directories: sim_includes, c_args: small,
  link_with: sim_lib, dependencies: base, override_options: fast)

subdir('daemon')
modules = executable('modules', 'daemon/main.c', include_directories: sim_includes, c_args: small,
  link_with: sim_lib, dependencies: simulated_daemon)
cases = executable('cases', 'cases.c', 'case_files.c', include_directories: sim_includes, c_args: small,
  link_with: sim_lib, dependencies: simulated_daemon)

planted_lib = static_library('holdfast-planted', world_sources, core_sources, place_sources, replay_sources,
  core_identity,
  include_directories: sim_includes, c_args: small + ['-DHF_PLANTS'], dependencies: base,
  override_options: fast)
planted = executable('planted', 'planted.c', 'boots.c', 'case_files.c', 'fences.c', 'forced.c', 'maintenance.c', 'pauses.c', 'rests.c', 'stale.c', 'stops.c', 'storms.c', 'trades.c', 'unseen.c', 'votes.c', include_directories: sim_includes,
  c_args: small + ['-DHF_PLANTS'], link_with: planted_lib, dependencies: simulated_daemon)
