/* words.c - what forcing the quorum gives up, and what it leaves to a person. */
#include <string.h>

#include "base/json.h"
#include "cli/force/force.h"
#include "cli/output/time_text.h"
#include "core/node_set.h"
#include "core/replication/rule.h"
#include "daemon/words/reply.h"

static json_t *names_of(const struct hf_force *force, uint64_t nodes)
{
    json_t *names = json_array();
    for (; nodes; nodes &= nodes - 1)
        (void)json_array_append_new(
            names, hf_control_text(hf_force_name(force, (uint8_t)__builtin_ctzll(nodes))));
    return names;
}

static json_t *devices(const struct hf_force *force, uint16_t i, enum hf_force_disk found)
{
    const struct hf_instance_spec *spec = &hf_force_state(force)->spec.instances[i];
    json_t *list = json_array();
    for (unsigned d = 0; d < spec->disk_count; d++) {
        if (force->disks[i][d] == found)
            (void)json_array_append_new(list, hf_control_text(spec->disks[d].device));
    }
    return list;
}

static json_t *instance_json(const struct hf_force *force, uint16_t i)
{
    const struct hf_state *state = hf_force_state(force);
    return json_pack("{s:o, s:b, s:b, s:b, s:b, s:o, s:o}", "name",
                     hf_control_text(state->spec.instances[i].name), "wanted",
                     state->instances[i].wanted, "in_doubt", hf_copy_in_doubt(state, i),
                     "owners_lost", hf_force_orphans(state, i, force->note.survivors), "reserved",
                     hf_spec_keyed(&state->spec, i), "disks_gone",
                     devices(force, i, HF_FORCE_DISK_GONE), "heartbeat_unread",
                     devices(force, i, HF_FORCE_DISK_UNREAD));
}

static json_t *replicated_json(const struct hf_force *force, uint16_t group)
{
    const struct hf_state *state = hf_force_state(force);
    uint16_t members[HF_MEMBERS_MAX];
    uint64_t survivors = 0, complete = 0;
    const char *primary = NULL;
    for (unsigned k = 1, count = hf_copy_members(state, group, members); k < count; k++) {
        uint16_t i = members[k];
        uint64_t node = hf_bit(hf_member_node(&state->spec.instances[i])) & force->note.survivors;
        bool leads = state->instances[i].copy.role == HF_COPY_PRIMARY;
        survivors |= hf_copy_has_data(state, i) ? node : 0;
        complete |= leads || hf_rule_guarantees(state, i) ? node : 0;
        primary = node && leads ? state->spec.instances[i].name : primary;
    }
    return json_pack("{s:s, s:s?, s:o, s:o}", "name", state->spec.instances[group].name, "primary",
                     primary, "survivors", names_of(force, survivors), "complete",
                     names_of(force, complete));
}

json_t *hf_force_json(const struct hf_force *force)
{
    const struct hf_state *state = hf_force_state(force);
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    const char *witness = cluster->witness_disk[0] ? cluster->witness_disk : cluster->witness_host;
    json_t *instances = json_array(), *replicated = json_array();
    uint64_t idle = 0;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        if (hf_spec_is_group(&state->spec.instances[i]))
            (void)json_array_append_new(replicated, replicated_json(force, i));
        else if (state->spec.instances[i].name[0])
            (void)json_array_append_new(instances, instance_json(force, i));
    }
    for (uint8_t n = 0; n < state->node_end; n++)
        idle |= state->nodes[n].drained || state->nodes[n].quarantined ? hf_bit(n) : 0;
    return json_pack(
        "{s:o, s:o, s:o, s:o, s:o, s:I, s:I, s:o, s:b, s:o, s:o}", "cluster",
        hf_control_text(cluster->name), "node", hf_control_text(force->node.name), "survivors",
        names_of(force, force->note.survivors), "lost", names_of(force, force->lost),
        "out_of_service", names_of(force, idle & force->note.survivors), "state_ms",
        (json_int_t)state->wall_ms, "config_version", (json_int_t)state->config_version, "witness",
        hf_control_text(witness[0] ? witness : NULL), "power_switch", cluster->agent_count > 0,
        "instances", instances, "replicated", replicated);
}

/* Returns whether there was any. but: NULL, or one to leave out. */
static bool add_list(struct hf_strbuf *out, const char *before, const json_t *list, const char *but)
{
    bool any = false;
    for (size_t k = 0; k < json_array_size(list); k++) {
        const char *text = json_string_value(json_array_get(list, k));
        if (!text || (but && !strcmp(text, but)))
            continue;
        hf_strbuf_addf(out, "%s%s", any ? ", " : before, text);
        any = true;
    }
    return any;
}

static void show_instance(const json_t *one, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "  %s: ", hf_json_text(one, "name"));
    if (add_list(out,
                 hf_json_bool(one, "in_doubt")
                     ? "UNAVAILABLE until a replica is promoted or this storage returns: "
                     : "UNAVAILABLE, and its data is lost unless this storage returns: ",
                 json_object_get(one, "disks_gone"), NULL))
        hf_strbuf_add(out, "; that storage is unreachable, so the lost nodes cannot be blocked "
                           "from writing to it");
    else if (hf_json_bool(one, "in_doubt"))
        hf_strbuf_add(out, "stays OFFLINE because a replica may have been promoted. Start it with "
                           "holdfast online, or promote the replica. If a replica has no surviving "
                           "node to run on, take it offline and remove it from cluster.yaml");
    else if (!hf_json_bool(one, "owners_lost"))
        hf_strbuf_add(out, hf_json_bool(one, "wanted") ? "will be started" : "stays offline");
    else
        hf_strbuf_add(out, "its disks are left unchanged");
    if (hf_json_bool(one, "owners_lost"))
        hf_strbuf_add(out, "; it stays OFFLINE because all of its possible owners are lost");
    if (!hf_json_bool(one, "reserved"))
        hf_strbuf_add(out, "; NO DISK RESERVATION protects its data");
    (void)add_list(out,
                   "; debugfs or xfs_db is missing or the volume is not active, so writes by the "
                   "lost nodes could not be ruled out on ",
                   json_object_get(one, "heartbeat_unread"), NULL);
    hf_strbuf_add(out, "\n");
}

static void show_replicated(const json_t *one, struct hf_strbuf *out)
{
    const char *name = hf_json_text(one, "name"), *primary = hf_json_text(one, "primary");
    hf_strbuf_addf(out, "  %s (local disks): ", name);
    if (!add_list(out, "its data survives on ", json_object_get(one, "survivors"), NULL)) {
        hf_strbuf_add(out, "UNAVAILABLE, because no surviving node has its data.\n    ALL COMMITS "
                           "ARE LOST unless a lost node returns or you restore a backup.\n");
        return;
    }
    hf_strbuf_add(out, ". ACKNOWLEDGED COMMITS MAY BE LOST.\n");
    if (add_list(out, "    All commits up to the date of the cluster state are on ",
                 json_object_get(one, "complete"), NULL))
        hf_strbuf_add(out, ". Later commits may be only on the lost nodes.\n");
    else
        hf_strbuf_add(
            out,
            "    Commits did not have to wait for a particular survivor. Those that no survivor "
            "has received are lost,\n    even if they are older than the cluster state.\n");
    if (primary[0])
        hf_strbuf_addf(out, "    The primary stays OFFLINE until you run: holdfast online %s\n",
                       primary);
    else
        hf_strbuf_addf(out, "    There is NO PRIMARY until you run: holdfast promote %s NODE\n",
                       name);
}

void hf_force_show(const json_t *plan, struct hf_strbuf *out)
{
    const json_t *instances = json_object_get(plan, "instances");
    const json_t *replicated = json_object_get(plan, "replicated");
    bool unreserved = false;
    hf_strbuf_addf(out, "Cluster %s", hf_json_text(plan, "cluster"));
    (void)add_list(out, " will continue with these nodes: ", json_object_get(plan, "survivors"),
                   NULL);
    (void)add_list(out, "\nNodes to be removed permanently: ", json_object_get(plan, "lost"), NULL);
    if (hf_json_text(plan, "witness")[0])
        hf_strbuf_addf(out, "\nWitness to be removed from the configuration: %s",
                       hf_json_text(plan, "witness"));
    hf_strbuf_addf(out,
                   "\n\n"
                   "Changes recorded only on the lost nodes will be discarded. %s has "
                   "configuration version %lld,\n"
                   "and its cluster state dates from %s. Any later apply, online, offline or drain "
                   "is undone.\n",
                   hf_json_text(plan, "node"), (long long)hf_json_int(plan, "config_version"),
                   hf_time_stamp(hf_json_int(plan, "state_ms")).text);
    for (size_t k = 0; k < json_array_size(replicated); k++)
        show_replicated(json_array_get(replicated, k), out);
    for (size_t k = 0; k < json_array_size(instances); k++) {
        if (strchr(hf_json_text(json_array_get(instances, k), "name"), '@'))
            continue; /* a member of a replicated instance */
        show_instance(json_array_get(instances, k), out);
        unreserved |= !hf_json_bool(json_array_get(instances, k), "reserved");
    }
    if (add_list(out, "\nThese nodes must be POWERED OFF first: ", json_object_get(plan, "lost"),
                 NULL))
        hf_strbuf_add(
            out,
            ". They show no network or disk activity,\n"
            "but they could still be running. Verify that they are powered off or destroyed.\n");
    if (unreserved)
        hf_strbuf_add(
            out,
            "Without a disk reservation, a lost node that is in fact still running can start the\n"
            "same instance on the same disk. THIS DESTROYS THE DATABASE. Keep the lost nodes off, "
            "or disconnect their storage.\n");
    if (json_array_size(replicated))
        hf_strbuf_add(out, "Lost nodes that are still running can keep accepting writes on their "
                           "local disks (SPLIT BRAIN).\n");
    if (hf_json_bool(plan, "power_switch"))
        hf_strbuf_add(out, "The lost nodes have the fence device's password and could power off a "
                           "surviving node. Change the password.\n");
}

void hf_force_show_next(const json_t *plan, struct hf_strbuf *out)
{
    const char *self = hf_json_text(plan, "node");
    hf_strbuf_addf(out,
                   "Quorum has been forced on %s%s.\n\n"
                   "Next steps:\n",
                   self, hf_json_bool(plan, "up") ? ", and the node is up" : "");
    if (add_list(out, "  - If you have not done so yet, run the same command on: ",
                 json_object_get(plan, "survivors"), self))
        hf_strbuf_add(out, "\n");
    if (json_array_size(json_object_get(plan, "replicated")))
        hf_strbuf_add(out, "  - Give each replicated instance a primary with the command that "
                           "holdfast status shows\n");
    hf_strbuf_add(out, "  - Watch the instances start: holdfast status --watch\n");
    if (add_list(out, "  - Run holdfast resume NODE for the nodes that are out of service: ",
                 json_object_get(plan, "out_of_service"), NULL))
        hf_strbuf_add(out, "\n");
    hf_strbuf_add(out, "  - If someone else could have the lost nodes' files, replace the cluster "
                       "key: holdfast key renew\n"
                       "  - Add each new or recovered node: holdfast node add NAME\n");
}
