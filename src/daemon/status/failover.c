/* failover.c - the last failover from a silent node: what it took, beside what was expected and
 * wanted, and how much of it was patience. */
#include "base/strbuf.h"
#include "core/patience.h"
#include "core/replication/group.h"
#include "daemon/measure/recovery_target.h"
#include "daemon/status/past.h"
#include "daemon/status/status.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define NOTABLE_MS 500u

struct failover {
    struct hf_past_told told;
    bool whole;         /* the disk heartbeat detected the failure */
    bool fenced;        /* the takeover waited for a fence agent or the watchdog */
    uint32_t within_ms; /* 0 = there was no target */
    uint64_t took_ms, waited_ms;
    uint64_t beyond_ms; /* of silence, that its own patience does not explain */
};

static double seconds(uint64_t ms)
{
    return (double)ms / 1000;
}

/* The next in line counts the silence before it begins; a node that left the ring is waited for
 * after it was noticed (core/await.c). */
static bool find(const struct hf_status_input *input, uint16_t i, struct failover *ret)
{
    const struct hf_state *state = input->state;
    const struct hf_cluster_spec *cluster = &state->spec.cluster;
    const struct hf_takeover *takeover = &state->instances[i].takeover;
    struct hf_outage outage = hf_takeover_outage(state, i);
    uint64_t outage_ms = outage.blocked ? 0 : outage.ms;
    *ret = (struct failover){.whole = takeover->cause.code == HF_REASON_HEARTBEAT_STOPPED};
    if ((!ret->whole && takeover->cause.code != HF_REASON_NODE_LOST) || !takeover->online_ms ||
        !outage_ms || takeover->decided_ms < takeover->noticed_ms)
        return false;
    const struct hf_past_told *told =
        hf_past_find(input->past, state, i, state->instances[i].generation - 1, takeover->from);
    ret->told = told ? *told
                     : (struct hf_past_told){
                           .stated = cluster->patience_stated,
                           .patience_ms = cluster->patience_stated ? cluster->patience_ms : 0,
                           .within_ms = state->spec.instances[i].recovery.within_ms};
    uint64_t before_ms =
        ret->whole ? takeover->cause.number : takeover->decided_ms - takeover->noticed_ms;
    uint64_t borne_ms = ret->told.patience_ms + HF_PATIENCE_INTERVALS * cluster->heartbeat_ms;
    if (before_ms < ret->told.patience_ms) /* not by that one */
        ret->told.patience_ms = 0;
    if (ret->told.patience_ms)
        ret->waited_ms = before_ms < borne_ms ? before_ms : borne_ms;
    if (before_ms >= borne_ms + NOTABLE_MS)
        ret->beyond_ms = before_ms - borne_ms;
    ret->fenced =
        !ret->whole && !hf_spec_reserves(&state->spec, i) && !hf_copy_is_replicated(state, i);
    ret->took_ms = outage_ms;
    if (hf_engine(state->spec.instances[i].engine.type)->is & HF_IS_DATABASE &&
        ret->told.within_ms != HF_WITHIN_UNLIMITED)
        ret->within_ms = ret->told.within_ms ? ret->told.within_ms : HF_TARGET_DEFAULT_MS;
    return true;
}

static void add_words(const struct failover *one, const char *from, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "The failover took %.1f s from %s", seconds(one->took_ms),
                   one->whole ? "the last heartbeat" : "the last sign of life");
    if (one->within_ms)
        hf_strbuf_addf(out, "%s %g s%s",
                       one->took_ms > one->within_ms ? ", more than the target of"
                                                     : "; the target was",
                       seconds(one->within_ms), one->told.within_ms ? "" : " (the default)");
    hf_strbuf_add(out, ".");
    if (one->told.expected_ms)
        hf_strbuf_addf(out, " The estimate was %.1f s%s.", seconds(one->told.expected_ms),
                       one->told.assumed ? ", based on an assumed log replay rate" : "");
    if (one->waited_ms)
        hf_strbuf_addf(out,
                       " %s%.1f s%s spent waiting for %s in case it was only paused: the failover "
                       "delay (timings.failover_delay) %s %g s, in addition to three heartbeats.",
                       2 * one->waited_ms > one->took_ms ? "Most of the outage, " : "",
                       seconds(one->waited_ms),
                       2 * one->waited_ms > one->took_ms ? ", was" : " of the outage was", from,
                       one->told.stated ? "is configured as" : "was automatically set to",
                       seconds(one->told.patience_ms));
    if (one->beyond_ms && one->fenced)
        hf_strbuf_addf(
            out,
            " The cluster waited %s%.1f s until %s was fenced, because no disk reservation "
            "protects this instance.",
            one->waited_ms ? "another " : "", seconds(one->beyond_ms), from);
    else if (one->beyond_ms)
        hf_strbuf_addf(
            out,
            " The cluster waited for %s %.1f s longer than this instance's failover delay, either "
            "because another instance on that node has a longer delay or %s.",
            from, seconds(one->beyond_ms),
            one->whole ? "because the node's recent heartbeats were irregular"
                       : "because the other nodes had to form a new membership first");
}

static json_t *positive(uint64_t ms)
{
    return ms ? json_integer((json_int_t)ms) : json_null();
}

json_t *hf_status_failover_json(const struct hf_status_input *input, uint16_t instance)
{
    struct failover one;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!find(input, instance, &one))
        return json_null();
    add_words(&one,
              hf_name_node(&input->state->spec, input->state->instances[instance].takeover.from),
              &text);
    return json_pack("{s:I, s:o, s:o, s:o, s:o}", "took_ms", (json_int_t)one.took_ms, "expected_ms",
                     positive(one.told.expected_ms), "within_ms", positive(one.within_ms),
                     "waited_ms", positive(one.waited_ms), "text", hf_control_text(text.data));
}
