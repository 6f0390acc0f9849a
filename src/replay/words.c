#include "replay/words.h"

#include <stdio.h>

#include "base/strbuf.h"

static const char *const steps[HF_STEPS] = {
    [HF_STEP_STAMP] = "updating the file that detects outdated data",
    [HF_STEP_INSPECT] = "checking what runs on this node",
    [HF_STEP_ACQUIRE] = "acquiring the disk reservation",
    [HF_STEP_RELEASE] = "releasing the disk reservation",
    [HF_STEP_KEY_WATCH] = "monitoring the reservation key",
    [HF_STEP_MOUNT] = "mounting the disks",
    [HF_STEP_UNMOUNT] = "unmounting the disks",
    [HF_STEP_ADDRESS_UP] = "adding the virtual IP address",
    [HF_STEP_ADDRESS_DOWN] = "removing the virtual IP address",
    [HF_STEP_ANNOUNCE] = "announcing the virtual IP address",
    [HF_STEP_ENGINE_START] = "starting the server",
    [HF_STEP_ENGINE_STOP] = "stopping the server",
    [HF_STEP_ENGINE_KILL] = "killing the server",
    [HF_STEP_PROBE] = "checking the health",
    [HF_STEP_RESIZE] = "switching between normal and degraded settings",
    [HF_STEP_DISK_CHECK] = "checking write access to the disks",
    [HF_STEP_NETWORK] = "monitoring the public network",
    [HF_STEP_COMPANIONS] = "supervising the companion services",
    [HF_STEP_COMPANIONS_STOP] = "stopping the companion services",
    [HF_STEP_HEARTBEAT] = "writing the disk heartbeat",
    [HF_STEP_HEARTBEAT_WATCH] = "monitoring the disk heartbeat",
    [HF_STEP_POWER_OFF] = "powering off a node",
    [HF_STEP_POWER_ON] = "powering on a node",
    [HF_STEP_COPIES] = "monitoring the replication",
    [HF_STEP_PREPARE] = "preparing the stop",
    [HF_STEP_SITE] = "monitoring the other site",
    [HF_STEP_SOURCE_DISK] = "monitoring the primary's disk",
    [HF_STEP_PROMOTE] = "promoting the server",
};

static const char *const statuses[HF_STEP_STATUSES] = {
    [HF_STEP_DATA_OLDER] = "the data on disk is older than when the instance last ran",
    [HF_STEP_OK] = "ok",
    [HF_STEP_TIMEOUT] = "timed out",
    [HF_STEP_DISK_MISSING] = "the disk is missing",
    [HF_STEP_DISK_IO] = "the disk is not responding",
    [HF_STEP_NO_RESERVATIONS] = "the disk does not support reservations",
    [HF_STEP_NEWER] = "another node has since reserved the disk",
    [HF_STEP_FOREIGN] = "the disk is reserved from outside this cluster",
    [HF_STEP_KEY_LOST] = "this node lost its disk reservation",
    [HF_STEP_FS_WRONG] = "the file system is not of the configured type",
    [HF_STEP_FS_CORRUPT] = "the file system needs repair",
    [HF_STEP_BUSY] = "in use",
    [HF_STEP_ADDRESS] = "the virtual IP address is unavailable",
    [HF_STEP_ENGINE_EXIT] = "the server exited",
    [HF_STEP_ENGINE_STUCK] = "crash recovery has stalled",
    [HF_STEP_NO_ANSWER] = "no response",
    [HF_STEP_FAILED] = "failed",
    [HF_STEP_SLOW] = "slow, but making progress",
    [HF_STEP_DISK_FULL] = "the disk is full",
    [HF_STEP_READ_ONLY] = "writes are rejected",
    [HF_STEP_EXHAUSTED] = "resources exhausted",
    [HF_STEP_CHECK_FAILED] = "a health check failed",
    [HF_STEP_OFF_ALREADY] = "the node was already powered off",
    [HF_STEP_STILL_ON] = "the node is still powered on",
    [HF_STEP_FABRIC] = "the fence agent blocks storage paths instead of cutting power",
    [HF_STEP_TAKEN] = "another instance is using the disk",
    [HF_STEP_UNWELL] = "the server reports an internal error",
};

static const char *const verbs[HF_VERBS] = {
    [HF_VERB_NONE] = "none",
    [HF_VERB_ONLINE] = "online",
    [HF_VERB_OFFLINE] = "offline",
    [HF_VERB_MOVE] = "move",
    [HF_VERB_DRAIN] = "drain",
    [HF_VERB_RESUME] = "resume",
    [HF_VERB_CONFIRM_FENCED] = "confirm-fenced",
    [HF_VERB_JOIN] = "join",
    [HF_VERB_REMOVE] = "remove",
    [HF_VERB_APPLY] = "apply",
    [HF_VERB_PATCH] = "patch",
    [HF_VERB_OPERATION] = "operation",
    [HF_VERB_PROMOTE] = "promote",
    [HF_VERB_DEMOTE] = "demote",
    [HF_VERB_RECOPY] = "recopy",
    [HF_VERB_MAINTENANCE_ON] = "maintenance-on",
    [HF_VERB_MAINTENANCE_OFF] = "maintenance-off",
    [HF_VERB_RESTART] = "restart",
    [HF_VERB_HAND_OVER] = "hand-over",
    [HF_VERB_FAILOVER] = "failover",
};

static const char *word(const char *const *list, unsigned count, unsigned number)
{
    return number < count && list[number] ? list[number] : "unknown";
}

static const char *instance_name(const struct hf_spec *spec, uint16_t i)
{
    return i < HF_INSTANCES_MAX && spec->instances[i].name[0] ? spec->instances[i].name
                                                              : "an unnamed instance";
}

static void add_nodes(struct hf_strbuf *out, const struct hf_spec *spec, uint64_t set)
{
    const char *between = "";
    if (!set)
        hf_strbuf_add(out, "none");
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(set >> n & 1))
            continue;
        if (spec->nodes[n].name[0])
            hf_strbuf_addf(out, "%s%s", between, spec->nodes[n].name);
        else
            hf_strbuf_addf(out, "%snode %u", between, n + 1);
        between = ", ";
    }
}

static void add_membership(struct hf_strbuf *out, const struct hf_spec *spec,
                           const struct hf_event_membership *membership)
{
    hf_strbuf_add(out,
                  membership->settled ? "corosync: members are " : "corosync: members will be ");
    add_nodes(out, spec, membership->members);
    if (membership->left_down) {
        hf_strbuf_add(out, "; nodes down: ");
        add_nodes(out, spec, membership->left_down);
    }
    if (membership->left_process) {
        hf_strbuf_add(out, "; holdfastd exited on: ");
        add_nodes(out, spec, membership->left_process);
    }
    hf_strbuf_addf(out, " (ring %llu)", (unsigned long long)membership->ring.seq);
}

static bool add_step(struct hf_strbuf *out, const struct hf_spec *spec,
                     const struct hf_event_step *step)
{
    hf_strbuf_addf(out, "driver, %s: %s", instance_name(spec, (uint16_t)(step->id & 0xffff)),
                   word(statuses, HF_STEP_STATUSES, step->status));
    if (step->text && step->text[0])
        hf_strbuf_addf(out, ": %s", step->text);
    return step->status != HF_STEP_OK;
}

static void add_request(struct hf_strbuf *out, const struct hf_spec *spec,
                        const struct hf_event_request *request)
{
    hf_strbuf_addf(out, "administrator command on this node: %s",
                   word(verbs, HF_VERBS, request->verb));
    if (request->instance < HF_INSTANCES_MAX)
        hf_strbuf_addf(out, " %s", instance_name(spec, request->instance));
    if (request->node < HF_NODES_MAX) {
        hf_strbuf_add(out, " ");
        add_nodes(out, spec, 1ull << request->node);
    }
    if (request->text[0])
        hf_strbuf_addf(out, " %s", request->text);
}

static bool add_witness(struct hf_strbuf *out, const struct hf_event_witness *witness)
{
    static const char *const news[HF_NEWS_KINDS] = {
        [HF_NEWS_FOUND] = "read part of the stored cluster state",
        [HF_NEWS_READ] = "finished reading",
        [HF_NEWS_HOLDS] = "the cluster state was written",
        [HF_NEWS_FAILED] = "the cluster state could not be written"};
    hf_strbuf_addf(out, "witness disk: %s", word(news, HF_NEWS_KINDS, witness->news));
    return witness->news == HF_NEWS_READ || witness->news == HF_NEWS_FAILED;
}

static bool add_event(struct hf_strbuf *out, const struct hf_event *event,
                      const struct hf_spec *spec)
{
    switch ((enum hf_event_type)event->type) {
    case HF_EVENT_TICK:
        hf_strbuf_add(out, "timer tick");
        return false;
    case HF_EVENT_SHUTDOWN:
        hf_strbuf_add(out, "this node is shutting down");
        return true;
    case HF_EVENT_GROUP_UP:
        hf_strbuf_add(out, "corosync: connected");
        return true;
    case HF_EVENT_GROUP_DOWN:
        hf_strbuf_add(out, "corosync: connection lost");
        return true;
    case HF_EVENT_MEMBERSHIP:
        add_membership(out, spec, &event->membership);
        return true;
    case HF_EVENT_QUORUM:
        hf_strbuf_addf(out, "corosync: %squorate, %u of %u votes (ring %llu)",
                       event->quorum.quorate ? "" : "not ", event->quorum.votes,
                       event->quorum.expected, (unsigned long long)event->quorum.ring.seq);
        return true;
    case HF_EVENT_MESSAGE:
        hf_strbuf_addf(out, "message of %zu bytes from ", event->message.length);
        add_nodes(out, spec, event->message.node < HF_NODES_MAX ? 1ull << event->message.node : 0);
        return false;
    case HF_EVENT_STEP:
        return add_step(out, spec, &event->step);
    case HF_EVENT_EXITED:
        hf_strbuf_addf(out, "the server process of %s exited",
                       instance_name(spec, event->exited.instance));
        return true;
    case HF_EVENT_REQUEST:
        add_request(out, spec, &event->request);
        return true;
    case HF_EVENT_MEASURED:
        hf_strbuf_addf(out, "measured: %s %s %llu millicores, %llu MiB, %llu Mbit/s, %llu IOPS",
                       event->measured.instance == HF_INSTANCE_NONE
                           ? "this node"
                           : instance_name(spec, event->measured.instance),
                       event->measured.instance == HF_INSTANCE_NONE ? "has" : "needs",
                       (unsigned long long)event->measured.amount[HF_CPU],
                       (unsigned long long)event->measured.amount[HF_MEMORY],
                       (unsigned long long)event->measured.amount[HF_NETWORK],
                       (unsigned long long)event->measured.amount[HF_IOPS]);
        return true;
    case HF_EVENT_LACKS:
        hf_strbuf_addf(
            out, "%s: %s%s%s%s%s", instance_name(spec, event->lacks.instance),
            event->lacks.what == HF_LACKS_RESTART
                ? "a restart might fail: the configuration has an error or has not been checked yet"
            : event->lacks.what ? "cannot currently run on this node:"
                                : "this node meets all requirements",
            event->lacks.what & HF_LACKS_DISK ? " a disk is missing;" : "",
            event->lacks.what & HF_LACKS_SERVER ? " no server is installed;" : "",
            event->lacks.what & HF_LACKS_FREE ? " a disk is in use;" : "",
            event->lacks.what & HF_LACKS_OTHER ? " a start would most likely fail;" : "");
        return true;
    case HF_EVENT_PATIENCE:
        hf_strbuf_addf(out, "%s: the failover delay for this node is %u ms",
                       instance_name(spec, event->patience.instance), event->patience.ms);
        return true;
    case HF_EVENT_WITNESS:
        return add_witness(out, &event->witness);
    case HF_EVENT_PERSISTED:
        hf_strbuf_addf(out, "cluster state written to this node's disk up to position %llu",
                       (unsigned long long)event->persisted.mark);
        return false;
    case HF_EVENT_TYPES:
        break;
    }
    return false;
}

bool hf_event_text(const struct hf_event *event, const struct hf_spec *spec, char *text,
                   size_t room)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    bool tells = add_event(&out, event, spec);
    (void)snprintf(text, room, "%s", out.data);
    return tells;
}

uint16_t hf_event_instance(const struct hf_event *event)
{
    if (event->type == HF_EVENT_STEP)
        return (uint16_t)(event->step.id & 0xffff);
    if (event->type == HF_EVENT_EXITED)
        return event->exited.instance;
    if (event->type == HF_EVENT_MEASURED)
        return event->measured.instance;
    if (event->type == HF_EVENT_PATIENCE)
        return event->patience.instance;
    if (event->type == HF_EVENT_LACKS)
        return event->lacks.instance;
    return event->type == HF_EVENT_REQUEST ? event->request.instance : HF_INSTANCE_NONE;
}

static void add_action(struct hf_strbuf *out, const struct hf_log_action *logged,
                       const struct hf_spec *spec)
{
    const struct hf_action *action = &logged->action;
    char reason[512];
    switch ((enum hf_action_type)action->type) {
    case HF_ACTION_MULTICAST:
        hf_strbuf_add(out, "multicast");
        break;
    case HF_ACTION_STEP:
        hf_strbuf_addf(out, "driver: %s of %s, generation %u, within %u ms, every %u ms%s%s",
                       word(steps, HF_STEPS, action->step), instance_name(spec, action->instance),
                       action->generation, action->deadline_ms, action->interval_ms,
                       action->kill ? ", by force" : "", action->degraded ? ", degraded" : "");
        break;
    case HF_ACTION_CANCEL:
        hf_strbuf_add(out, "cancel");
        break;
    case HF_ACTION_REPLY:
        hf_strbuf_addf(out, "reply to a command: %s", action->ok ? "accepted" : "refused");
        break;
    case HF_ACTION_PERSIST:
        hf_strbuf_addf(out, "write to the journal%s", action->sync ? ", with immediate sync" : "");
        break;
    case HF_ACTION_SNAPSHOT:
        hf_strbuf_add(out, "write a cluster state snapshot to the journal");
        break;
    case HF_ACTION_WITNESS_READ:
        hf_strbuf_add(out, "read the cluster state from the witness disk");
        break;
    case HF_ACTION_WITNESS_WRITE:
        hf_strbuf_add(out, "write a cluster state snapshot to the witness disk");
        break;
    case HF_ACTION_HALT:
        hf_strbuf_add(out, "halt");
        break;
    case HF_ACTION_TYPES:
        hf_strbuf_add(out, "unknown");
        break;
    }
    hf_strbuf_addf(out, ", id %llu", (unsigned long long)action->id);
    if (action->length)
        hf_strbuf_addf(out, ", %u bytes %016llx", action->length,
                       (unsigned long long)logged->bytes_hash);
    if (hf_reason_text(&action->reason, spec, reason, sizeof(reason)))
        hf_strbuf_addf(out, ": %s", reason);
}

void hf_action_text(const struct hf_log_action *action, const struct hf_spec *spec, char *text,
                    size_t room)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    add_action(&out, action, spec);
    (void)snprintf(text, room, "%s", out.data);
}
