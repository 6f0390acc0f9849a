/*
 * check.h - what must hold between the values of a file, one file a rule.
 *
 * Each check takes what was read, also when something was wrong with it, and adds errors. A value
 * that could not be read is empty here and is passed over.
 */
#ifndef HF_CONFIG_CHECK_H
#define HF_CONFIG_CHECK_H

#include "config/reader.h"

/* Addresses are in their subnets and used once; sets each instance's prefix. */
void hf_check_ports(struct hf_reader *r);
void hf_check_addresses(struct hf_reader *r);

/* A disk and a mount point belong to one instance; data is on a disk. */
void hf_check_disks(struct hf_reader *r);
void hf_check_layers(struct hf_reader *r, unsigned slot);

/* Preferred owners are possible ones; the edition's limit; names and databases are used once. */
void hf_check_owners(struct hf_reader *r);
void hf_check_names(struct hf_reader *r);

/* A copy is like its source, and is kept apart from it and the others: that is added. */
void hf_check_copies(struct hf_reader *r);

/* check_member.c. `role` is the map with the role keys, and `yaml` the one with `engine`. */
void hf_check_role(struct hf_reader *r, const struct hf_instance_spec *one,
                   const struct hf_yaml *role);
void hf_check_overrides(struct hf_reader *r, const struct hf_instance_spec *one,
                        const struct hf_yaml *yaml);

/* after has no circle; apart_from and together_with do not contradict each other. */
void hf_check_relations(struct hf_reader *r);
/* Whether replicas.placement_rules has an effect on this instance. */
bool hf_rules_can_follow(const struct hf_spec *spec, uint16_t i);

/* A systemd unit belongs to one instance. */
void hf_check_units(struct hf_reader *r);

/* Settings of an engine are not those that Holdfast states itself: it could not be started. */
void hf_check_settings(struct hf_reader *r);

/* What a degraded profile sets, the engine knows. */
void hf_check_degraded(struct hf_reader *r);

/* Who ships its log has where to; the folder is on no disk of an instance. */
void hf_check_shipping(struct hf_reader *r);

/* The witness is a disk or a host, and none of the nodes. */
void hf_check_tls(struct hf_reader *r); /* also sets the default */
void hf_check_witness(struct hf_reader *r);

/* Timings fit together and with the fencing levels. */
void hf_check_timings(struct hf_reader *r);

/* The part of an instance that an error is about: the value at the key, or the instance. */
static inline const struct hf_yaml *hf_check_at(const struct hf_yaml *map, const char *key)
{
    const struct hf_yaml *yaml = hf_yaml_get(map, key);
    return yaml ? yaml : map;
}

/* replicated.c. Runs last: it adds members, which have no place in the file. */
void hf_expand_replicated(struct hf_reader *r);

#endif
