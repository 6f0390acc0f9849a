/*
 * json.h - small pieces that every answer is made of.
 */
#ifndef HF_DAEMON_STATUS_JSON_H
#define HF_DAEMON_STATUS_JSON_H

#include <jansson.h>

#include "core/state.h"

/* A name as a JSON string, or null for none or a free slot. */
json_t *hf_json_node(const struct hf_spec *spec, uint8_t node);
json_t *hf_json_instance(const struct hf_spec *spec, uint16_t instance);

/* {"code":"word","text":"sentence"}, or null for no reason. */
json_t *hf_json_reason(const struct hf_reason *reason, const struct hf_spec *spec);

/* [{"node":"db2","code":"word","text":"sentence"}] */
/* status/fence.c: [{"time_ms","text"}], the tries to switch off the node that the instance had. */
json_t *hf_status_attempts_json(const struct hf_state *state, uint16_t instance);
json_t *hf_json_rejections(const struct hf_takeover *takeover, const struct hf_spec *spec);

/* The phase for people: an instance that failed too often keeps that in the state, also when nobody
 * wants it any more and nothing of it runs. */
enum hf_phase hf_phase_of(const struct hf_instance_state *instance);

/* Whether it is not served, and nothing is being done about it now. */
bool hf_gave_up(const struct hf_instance_state *instance);

/* The node for which the disks of what is offline stay reserved; HF_NODE_NONE = for nobody. */
uint8_t hf_reserved_for(const struct hf_state *state, uint16_t instance);

/* The address at which its clients come now: its root's while it leads. "" = none. */
const char *hf_family_address(const struct hf_state *state, uint16_t instance);
/* The configured virtual IP addresses of an instance, as an array. */
json_t *hf_json_addresses(const struct hf_instance_spec *instance);
/* All virtual IP addresses that belong to the instance in its current role. */
json_t *hf_family_addresses(const struct hf_state *state, uint16_t instance);
/* The member of the instance's group that holds copies.reader_address, or HF_INSTANCE_NONE. */
uint16_t hf_family_reader(const struct hf_state *state, uint16_t instance);

/* Never NULL: "nothing" and "?" stand for none. */
const char *hf_name_node(const struct hf_spec *spec, uint8_t node);
const char *hf_name_instance(const struct hf_spec *spec, uint16_t instance);

#endif
