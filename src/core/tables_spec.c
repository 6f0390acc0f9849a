/* Field tables of the specification. */
#include "core/spec.h"
#include "core/tables.h"

#define A struct hf_agent_spec
static const struct hf_field agent_rows[] = {
    HF_TEXT(A, 1, program), HF_TEXT(A, 2, options_file), HF_U32(A, 3, timeout_ms),
    HF_U32(A, 4, delay_ms), HF_BOOL(A, 5, leave_off),
};
HF_TABLE_STATIC(agent_table, A, agent_rows);
#undef A

#define O struct hf_pooler_spec
static const struct hf_field pooler_rows[] = {
    HF_TEXT(O, 1, host),     HF_U16(O, 2, port),    HF_TEXT(O, 3, user),
    HF_TEXT(O, 4, passfile), HF_U8(O, 5, sslmode),  HF_TEXT(O, 6, sslrootcert),
    HF_TEXT(O, 7, sslcert),  HF_TEXT(O, 8, sslkey), HF_TEXT_SINCE(HF_FORMAT_FOURTH, O, 9, routes),
};
HF_TABLE_STATIC(pooler_table, O, pooler_rows);
#undef O

#define C struct hf_cluster_spec
static const struct hf_field cluster_rows[] = {
    HF_TEXT(C, 1, name),
    HF_U8(C, 2, edition),
    HF_TEXT(C, 3, public_subnet),
    HF_TEXT(C, 4, private_subnet),
    HF_TEXT(C, 70, dns_server),
    HF_TEXT(C, 71, dns_zone),
    HF_TEXT(C, 72, dns_key_file),
    HF_TEXT(C, 73, names_hosts),
    HF_TEXT(C, 5, witness_disk),
    HF_TEXT(C, 15, witness_host),
    HF_U16(C, 16, witness_port),
    HF_U8(C, 17, witness_tls),
    HF_LIST(C, 6, HF_FIELD_U8, fencing, fencing_count),
    HF_U8(C, 9, survive),
    HF_U32(C, 10, token_ms),
    HF_U32(C, 61, consensus_ms),
    HF_U32(C, 11, quorum_loss_stop_ms),
    HF_U32(C, 12, daemon_grace_ms),
    HF_U32(C, 13, watchdog_ms),
    HF_U32(C, 14, key_watch_ms),
    HF_ROW(C, 40, HF_FIELD_U8, reserve_percent, 1, 10),
    HF_U8(C, 41, measured),
    HF_U8(C, 37, quarantine_failures),
    HF_U32(C, 38, quarantine_period_ms),
    HF_U32(C, 60, heartbeat_ms),
    HF_U32(C, 75, disk_silence_ms),
    HF_STRUCTS(C, 50, agents, agent_count, &agent_table),
    /* Behind all that the first release knows: it keeps these as unknown, and writes them last. */
    HF_BOOL(C, 76, patience_stated),
    HF_U16(C, 77, patience_ms),
    HF_BOOL(C, 78, preempt),
    HF_TEXT(C, 79, alerts.webhook),
    HF_TEXT(C, 80, alerts.header),
    HF_TEXT(C, 81, alerts.ca_file),
    HF_TEXT(C, 82, alerts.mail),
    HF_TEXT(C, 83, alerts.from),
    HF_TEXT(C, 84, alerts.command),
    HF_TEXT(C, 85, alerts.user),
    HF_U8_SINCE(3, C, 86, alerts.format),
    HF_TEXT_SINCE(3, C, 87, alerts.routing_key),
    HF_TEXT_SINCE(2, C, 90, shipping.folder),
    HF_TEXT_SINCE(2, C, 91, shipping.archive),
    HF_TEXT_SINCE(2, C, 92, shipping.fetch),
    HF_TEXT_SINCE(2, C, 93, shipping.unpack),
    HF_U64_SINCE(2, C, 94, shipping.keep_ms),
    HF_U64_SINCE(2, C, 95, shipping.base_ms),
    HF_U64_SINCE(2, C, 96, shipping.mark_ms),
    HF_U64_SINCE(2, C, 97, shipping.drill_ms),
    HF_TEXT_SINCE(2, C, 98, shipping.scratch),
    HF_STRUCTS_SINCE(2, C, 110, poolers, pooler_count, &pooler_table),
    HF_BOOL_SINCE(3, C, 130, networks_omitted),
    HF_BOOL_SINCE(3, C, 131, private_added),
    HF_BOOL_SINCE(4, C, 132, shipping.remote),
    HF_TEXT_SINCE(4, C, 133, shipping.endpoint),
    HF_TEXT_SINCE(4, C, 134, shipping.credentials),
    HF_TEXT_SINCE(4, C, 135, shipping.key),
    HF_U8_SINCE(4, C, 136, shipping.compression),
    HF_U32_SINCE(4, C, 137, shipping.rate_mbit),
    HF_U64_SINCE(4, C, 138, certificate_ms),
};
HF_TABLE_EXT(hf_table_cluster_spec, C, cluster_rows);
#undef C

#define N struct hf_node_spec
static const struct hf_field node_rows[] = {
    HF_TEXT(N, 1, name),
    HF_TEXT(N, 2, public_address),
    HF_TEXT(N, 3, private_address),
    HF_TEXT(N, 4, site),
    HF_U8(N, 5, role),
    HF_FIXED(N, 6, HF_FIELD_U64, capacity),
    HF_TEXT(N, 7, former),
    HF_TEXT_SINCE(HF_FORMAT_FIFTH, N, 8, public_name),
};
HF_TABLE_EXT(hf_table_node_spec, N, node_rows);
#undef N

#define D struct hf_disk_spec
static const struct hf_field disk_rows[] = {
    HF_TEXT(D, 1, device),
    HF_TEXT(D, 2, mount),
    HF_TEXT(D, 3, options),
    HF_U8(D, 4, type),
    HF_TEXT_SINCE(3, D, 120, key_file),
};
HF_TABLE_STATIC(disk_table, D, disk_rows);
#undef D

#define B struct hf_database_spec
static const struct hf_field database_rows[] = {
    HF_TEXT(B, 1, name),
    HF_U8(B, 2, written_by),
};
HF_TABLE_STATIC(database_table, B, database_rows);
#undef B

#define E struct hf_engine_spec
static const struct hf_field engine_rows[] = {
    HF_U8(E, 1, type),       HF_U16(E, 2, version),
    HF_U16(E, 3, port),      HF_TEXT(E, 4, data),
    HF_TEXT(E, 5, user),     HF_TEXT(E, 6, unit),
    HF_TEXT(E, 7, settings), HF_TEXT_SINCE(3, E, 150, bindir),
};
HF_TABLE_STATIC(engine_table, E, engine_rows);
#undef E

#define K struct hf_check_spec
static const struct hf_field check_rows[] = {
    HF_TEXT(K, 1, name),
    HF_TEXT(K, 2, database),
    HF_TEXT(K, 3, query),
    HF_TEXT(K, 4, expect),
};
HF_TABLE_STATIC(check_table, K, check_rows);
#undef K

#define H struct hf_health_spec
static const struct hf_field health_rows[] = {
    HF_U8(H, 1, level),
    HF_U32(H, 2, timeout_ms),
    HF_STRUCTS(H, 3, checks, check_count, &check_table),
};
HF_TABLE_STATIC(health_table, H, health_rows);
#undef H

#define F struct hf_failure_spec
static const struct hf_field failure_rows[] = {
    HF_U8(F, 1, restarts),  HF_U32(F, 2, restart_period_ms),
    HF_U8(F, 3, failovers), HF_U32(F, 4, failover_period_ms),
    HF_U32(F, 5, retry_ms),
};
HF_TABLE_STATIC(failure_table, F, failure_rows);
#undef F

#define P struct hf_companion_spec
static const struct hf_field companion_rows[] = {
    HF_TEXT(P, 1, unit),
    HF_BOOL(P, 2, failover),
};
HF_TABLE_STATIC(companion_table, P, companion_rows);
#undef P

static const struct hf_field address_rows[] = {HF_TEXT(struct hf_address_spec, 1, ip)};
HF_TABLE_STATIC(address_table, struct hf_address_spec, address_rows);

#define G struct hf_address_agent_spec
static const struct hf_field address_agent_rows[] = {
    HF_TEXT(G, 1, ip),
    HF_TEXT(G, 2, agent),
    HF_TEXT(G, 3, settings),
};
HF_TABLE_STATIC(address_agent_table, G, address_agent_rows);
#undef G

#define I struct hf_instance_spec
static const struct hf_field instance_rows[] = {
    HF_TEXT(I, 1, name),
    HF_STRUCT(I, 2, engine, &engine_table),
    HF_STRUCTS(I, 3, disks, disk_count, &disk_table),
    HF_TEXT(I, 4, address),
    HF_U8(I, 5, prefix),
    HF_TEXT(I, 6, network_name),
    HF_STRUCTS(I, 7, databases, database_count, &database_table),
    HF_U64(I, 8, possible),
    HF_LIST(I, 9, HF_FIELD_U8, preferred, preferred_count),
    HF_ROW(I, 10, HF_FIELD_U32, priority, 4, 0),
    HF_BOOL(I, 11, priority_stated),
    HF_BOOL(I, 12, online),
    HF_BOOL(I, 13, start_first),
    HF_FIXED(I, 14, HF_FIELD_U64, demand),
    HF_FIXED(I, 15, HF_FIELD_U64, degraded),
    HF_TEXT(I, 16, degraded_settings),
    HF_U8(I, 17, failback),
    HF_U16(I, 18, failback_from_min),
    HF_U16(I, 19, failback_to_min),
    HF_STRUCT(I, 20, health, &health_table),
    HF_STRUCT(I, 21, failure, &failure_table),
    HF_U32(I, 22, start_timeout_ms),
    HF_U32(I, 23, stop_timeout_ms),
    HF_LIST(I, 24, HF_FIELD_U16, after, after_count),
    HF_LIST(I, 25, HF_FIELD_U16, apart_from, apart_count),
    HF_LIST(I, 26, HF_FIELD_U16, together_with, together_count),
    HF_STRUCTS(I, 50, companions, companion_count, &companion_table),
    HF_TEXT_SINCE(HF_FORMAT_PLANNED, I, 27, description),
    /* Behind all that the first release knows, and left out unless stated. */
    HF_U32(I, 53, recovery.within_ms),
    HF_ROW(I, 54, HF_FIELD_BOOL, recovery.warm, 1, 1),
    HF_U16_SINCE(2, I, 60, copies.follows),
    HF_U8_SINCE(2, I, 61, copies.required),
    HF_ROW_SINCE(2, I, 62, HF_FIELD_U8, copies.preferred, 1, 1),
    HF_U32_SINCE(2, I, 63, copies.delay_ms),
    HF_U32_SINCE(2, I, 64, copies.patience_ms),
    HF_TEXT_SINCE(2, I, 65, copies.credentials),
    HF_TEXT_SINCE(2, I, 66, copies.site),
    HF_BOOL_SINCE(2, I, 67, copies.site_copy),
    HF_TEXT_SINCE(3, I, 85, copies.reader),
    HF_BOOL_SINCE(3, I, 130, addresses.on_node),
    HF_BOOL_SINCE(3, I, 131, addresses.outside),
    HF_STRUCTS_SINCE(3, I, 132, addresses.more, addresses.more_count, &address_table),
    HF_STRUCTS_SINCE(3, I, 133, addresses.agents, addresses.agent_count, &address_agent_table),
    HF_U8_SINCE(2, I, 90, ship),
    HF_U8_SINCE(3, I, 160, storage),
    HF_BOOL_SINCE(4, I, 161, copies.quorum),
    HF_BOOL_SINCE(4, I, 162, copies.asynchronous),
    HF_BOOL_SINCE(4, I, 163, copies.never_promoted),
    HF_U8_SINCE(4, I, 164, tls.mode),
    HF_TEXT_SINCE(4, I, 165, tls.certificate),
    HF_TEXT_SINCE(4, I, 166, tls.key),
    HF_TEXT_SINCE(4, I, 167, tls.ca),
    HF_U8_SINCE(4, I, 168, copies.cross_site),
    HF_U16_SINCE(4, I, 169, copies.site_port),
    HF_TEXT_SINCE(4, I, 170, copies.site_more),
    HF_BOOL_SINCE(4, I, 175, copies.rules_follow),
    HF_BOOL_SINCE(4, I, 176, copies.single_ack),
};
HF_TABLE_EXT(hf_table_instance_spec, I, instance_rows);
#undef I
