/* prefixes.h - actions cut off in the middle, in a small world of one instance. */
#ifndef HF_SIM_PREFIXES_H
#define HF_SIM_PREFIXES_H

#include "world.h"

/* A cluster with one instance that is online. False: it could not be made. */
bool sim_small_world(struct sim_world *world, unsigned nodes, bool witness);

/* The same, with delays of a seed's own. */
bool sim_drawn_world(struct sim_world *world, uint64_t seed, unsigned nodes, bool witness);

/* Everything is mended, and must be whole again in time. */
void sim_ends_well(struct sim_world *world);

/* Of five nodes those of the set and the others hear each other, or only themselves. */
void sim_part(struct sim_world *world, uint64_t set, bool whole);

/* Every action, cut off at every step by each node's loss of power. Return how many ended badly;
 * which ones is printed. */
unsigned sim_prefixes(struct sim_world *world);

/* votes.c, in planted only: two nodes come for the first time at once. */
unsigned sim_votes(struct sim_world *world);

/* The only node that is not drained is lost again and again: it must not be quarantined. */
unsigned sim_last_node(struct sim_world *world);

/* heirs.c: an owner dies where a power switch fences, and its heir is struck at each moment then.
 */
unsigned sim_heirs(struct sim_world *world);

/* Two nodes are removed at once, and the cluster falls in two at each moment of it. */
unsigned sim_removals(struct sim_world *world);
unsigned sim_pair_removal(struct sim_world *world);
unsigned sim_retries(struct sim_world *world);

/* boots.c: all nodes start together. */
unsigned sim_boots(struct sim_world *world);

/* slips.c: what runs would not start again, and has a better owner. */
unsigned sim_slips(struct sim_world *world);

/* clocks.c: clocks jump while a node has to stop, and the others wait for that. */
unsigned sim_clocks(struct sim_world *world);

/* The small world of three, with nothing but watchdogs to fence. */
bool sim_watchdog_world(struct sim_world *world, uint64_t seed);

/* unseen.c, in planted only: a new daemon cannot find out what runs. */
unsigned sim_unseen(struct sim_world *world);
unsigned sim_slow_looks(struct sim_world *world);

/* pauses.c, in planted only: an owner stands still for a moment, again and again; then it dies. */
unsigned sim_pauses(struct sim_world *world);

/* rests.c, in planted only: an owner of several instances, most of whose heartbeats rest. */
unsigned sim_rests(struct sim_world *world);

/* stops.c, in planted only: the daemon is restarted amid a planned stop. */
unsigned sim_stops(struct sim_world *world);

/* stale.c, in planted only: some or all nodes see an older copy of the data. */
unsigned sim_stale(struct sim_world *world);

/* maintenance.c */
unsigned sim_maintenance(struct sim_world *world);

/* storms.c, in planted only: a fault that goes along in every move. */
unsigned sim_storms(struct sim_world *world);

/* trades.c, in planted only: drawn pauses and deaths against the best possible waiting; and seeds
 * of the swarm that end with a pause. */
unsigned sim_trades(struct sim_world *world);
unsigned sim_swarm_pauses(struct sim_world *world);

/* A node that runs nothing stands still within a stated patience, again and again. */
unsigned sim_standby_pauses(struct sim_world *world);

/* fences.c, in planted only: an agent that shuts paths; PREEMPT alone; a watchdog that is slow. */
unsigned sim_late_power_off(struct sim_world *world);
unsigned sim_hung_nfs(struct sim_world *world);
unsigned sim_hung_disk(struct sim_world *world);
unsigned sim_assumption_02_fabric(struct sim_world *world);
unsigned sim_assumption_12_preempt(struct sim_world *world);
unsigned sim_assumption_15_watchdog(struct sim_world *world);

/* doubts.c: drivers that answer late, wrongly or not at all. */
unsigned sim_doubts(struct sim_world *world);

/* patches.c: a patch run meets every fault at every step. */
unsigned sim_patches(struct sim_world *world);

/* turns.c: two nodes and a witness, each alone in its turn. */
unsigned sim_turns(struct sim_world *world);

/* replaced.c: a node is gone for ever, and another one takes its place. */
unsigned sim_replaced(struct sim_world *world);

/* forced.c, in planted only: the quorum is forced, and the lost nodes wake. */
unsigned sim_forced(struct sim_world *world);

/* halves.c: four nodes and a witness, two halves in turn. */
unsigned sim_halves(struct sim_world *world);

/* daemon/run.c: fixed seeds with the daemon's modules. */
unsigned sim_modules(struct sim_world *world);

#endif
