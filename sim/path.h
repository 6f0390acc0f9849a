/* path.h - a node's path to the shared disks, and the disks at its end. */
#ifndef HF_SIM_PATH_H
#define HF_SIM_PATH_H

#include <stdbool.h>
#include <stdint.h>

struct sim_world;

/* Commands to the disks hang for so long, then they fail. */
#define SIM_PATH_HANGS_US (6 * SIM_S)
void sim_path_cut(struct sim_world *world, uint8_t node, uint64_t hangs_us);
void sim_path_detour(struct sim_world *world, uint8_t n, uint64_t hangs_us);
void sim_array_silent(struct sim_world *world, uint8_t n, uint64_t hangs_us);
void sim_path_mend(struct sim_world *world, uint8_t node);
void sim_look_for_disks(struct sim_world *world, uint8_t n);
bool sim_path_works(const struct sim_world *world, uint8_t n);
bool sim_path_hangs(const struct sim_world *world, uint8_t node);
/* How long such a step is held up now. */
uint64_t sim_path_delay(const struct sim_world *world, uint8_t node, uint16_t instance,
                        uint8_t step);
uint64_t sim_path_wait(const struct sim_world *world, uint8_t node); /* of any command, from now */

/* The same of one disk, whose array may be gone (family.h). */
bool sim_disk_seen(const struct sim_world *world, uint8_t n, uint16_t instance);
bool sim_disk_hangs(const struct sim_world *world, uint8_t n, uint16_t instance);
bool sim_disk_works(const struct sim_world *world, uint8_t n, uint16_t instance);
uint64_t sim_disk_wait(const struct sim_world *world, uint8_t n, uint16_t instance);

#endif
