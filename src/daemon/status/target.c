/* target.c - recovery.within: whether it is kept, by what and at what cost, as the owner told
 * (daemon/modules/recovery_target). That may be of another version: every field may be missing or
 * strange. */
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "base/strbuf.h"
#include "daemon/measure/recovery_target.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define SHOWN_MS 50u /* less is not seen in tenths of a second */

static const struct miss {
    const char *word, *text, *hint;
    bool by_rate; /* with another rate of replay it might be none */
} misses[] = {
    {"over", "a failover is estimated to take longer", NULL, true}, /* no owner tells this one */
    {"disk", "checkpoints cannot keep up with the write load",
     "The disk is too slow or the CPUs are too busy for this write load (check iostat -x and top). "
     "Increase recovery.within or add resources. If the message names a server setting as the "
     "limit, raise that setting.",
     true},
    {"least", "meeting the target needs more frequent checkpoints than the server supports",
     "PostgreSQL's max_wal_size is at its minimum. Increase recovery.within, use faster storage, "
     "or "
     "use storage: replicated, which fails over without crash recovery.",
     true},
    {"short",
     "failure detection, takeover and server startup leave too little time for crash recovery",
     "Increase recovery.within, or set a shorter timings.failover_delay: on virtual machines, the "
     "automatic failover delay is at least 0.5 s. Detection also takes three times "
     "timings.heartbeat, or depends on timings.token if there is no disk heartbeat. "
     "For the time of each step, see `recovery` in holdfast status --json on the instance's node.",
     false},
    {"costly",
     "more frequent checkpoints would cost too much throughput (set recovery.within to enforce it)",
     "Set recovery.within to the time that you need, and accept the cost. Faster storage, or "
     "storage: replicated, shortens a failover without more checkpoints.",
     true},
    {"fixed", "a server setting that you configured lets the transaction log grow too large",
     "Remove that setting from engine.settings, or with ALTER SYSTEM RESET max_wal_size and a "
     "reload. Or set recovery.within to a duration to override that setting, or to unlimited to "
     "turn off this message.",
     false},
    {"replica", "detecting the failure and promoting a replica take longer",
     "Increase recovery.within, or reduce the replicas' apply lag (UNAPPLIED in holdfast status). "
     "Detection depends on timings.token and timings.failover_delay.",
     false},
    {"others", "another instance on the same node has a longer failover delay",
     "Set recovery.within for this instance to cap the failover delay of all instances on its "
     "node.",
     false},
    {"failed", "the transaction log size cannot be limited",
     "Check that Holdfast can connect as the database administrator over the server's Unix socket "
     "(see the engine's page in docs/how-to). Holdfast retries automatically.",
     false},
    {"version", "the instance's node runs an older Holdfast version",
     "Upgrade that node, or move the instance to an upgraded node.", false},
};

struct target {
    uint32_t within_ms;
    uint64_t expected_ms;   /* 0 = not known */
    uint64_t achievable_ms; /* if the target is missed; otherwise 0 */
    bool stated, assumed;
    bool doubted;                /* the default, which only an assumed rate speaks against */
    uint32_t patience_ms;        /* a stated one that takes much of it; 0 = none does */
    const char *by, *how, *word; /* NULL = none */
    const struct miss *miss;     /* NULL also for a word of a newer version */
    const json_t *told, *limit, *cost;
};

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text && text[0] ? text : NULL;
}

static bool serves(const struct hf_status_input *input, uint16_t i)
{
    return hf_status_current(input) && input->state->instances[i].phase == HF_ONLINE;
}

static const json_t *told_of(const struct hf_status_input *input, uint16_t i)
{
    const json_t *notes =
        serves(input, i) ? hf_status_notes_of(input, input->state->instances[i].owner) : NULL;
    return json_object_get(json_object_get(notes, "targets"), input->state->spec.instances[i].name);
}

/* By this node, where it runs here, else by its owner. */
uint64_t hf_status_expected_ms(const struct hf_status_input *input, uint16_t instance,
                               bool *ret_assumed)
{
    struct hf_recovery_estimate here;
    if (hf_status_current(input) && input->recovery &&
        input->recovery(input->local_user, instance, &here)) {
        *ret_assumed = hf_recovery_is_assumed(&here);
        return here.total_ms;
    }
    json_t *told = hf_status_recovery_ms(input, instance);
    uint64_t ms = (uint64_t)json_integer_value(told);
    json_decref(told);
    *ret_assumed = ms && hf_json_bool(told_of(input, instance), "assumed");
    return ms;
}

static bool find(const struct hf_status_input *input, uint16_t i, struct target *ret)
{
    const struct hf_instance_spec *spec = &input->state->spec.instances[i];
    const struct hf_cluster_spec *cluster = &input->state->spec.cluster;
    uint8_t owner = input->state->instances[i].owner;
    uint32_t within_ms = spec->recovery.within_ms;
    if (!(hf_engine(spec->engine.type)->is & HF_IS_PACED) || within_ms == HF_WITHIN_UNLIMITED)
        return false;
    bool replicated = hf_copy_is_replicated(input->state, i);
    if (replicated && !within_ms) /* a failover needs no crash recovery */
        return false;
    if (input->state->instances[i].copy.role ==
        HF_COPY_FOLLOWS) /* its checkpoints are its source's */
        return false;
    bool older = serves(input, i) && owner < HF_NODES_MAX && input->untargeted >> owner & 1;
    const json_t *told = told_of(input, i);
    *ret = (struct target){.within_ms = within_ms ? within_ms : HF_TARGET_DEFAULT_MS,
                           .stated = within_ms != 0,
                           .by = text_of(told, "by"),
                           .how = text_of(told, "how"),
                           .word = older ? "version" : text_of(told, "miss"),
                           .told = told,
                           .limit = json_object_get(told, "limit_bytes"),
                           .cost = json_object_get(told, "cost_permille")};
    if (serves(input, i))
        ret->expected_ms = hf_status_expected_ms(input, i, &ret->assumed);
    if (!ret->word && ret->expected_ms >= ret->within_ms + SHOWN_MS)
        ret->word = replicated ? "replica" : "over";
    for (size_t m = 0; ret->word && m < sizeof(misses) / sizeof(misses[0]); m++)
        if (strcmp(ret->word, misses[m].word) == 0)
            ret->miss = &misses[m];
    bool by_time = ret->miss && (ret->miss->by_rate || strcmp(ret->word, "short") == 0);
    if (by_time && cluster->patience_stated && cluster->patience_ms > ret->within_ms / 2)
        ret->patience_ms = cluster->patience_ms;
    json_int_t peak_ms = json_integer_value(json_object_get(told, "achievable_ms"));
    uint64_t longest_ms =
        peak_ms > (json_int_t)ret->expected_ms ? (uint64_t)peak_ms : ret->expected_ms;
    if (ret->word && !ret->assumed && longest_ms > ret->within_ms)
        ret->achievable_ms = (longest_ms + 99) / 100 * 100; /* so that it works as a target */
    ret->doubted = !ret->stated && ret->assumed && ret->miss && ret->miss->by_rate;
    return true;
}

static void add_means(const struct target *target, struct hf_strbuf *out)
{
    const char *how = target->how ? target->how : "";
    if (!target->by) {
        const char *stays = text_of(target->told, "stays");
        bool edited = stays && strcmp(stays, "edited") == 0;
        hf_strbuf_addf(out, "%s%s",
                       edited   ? "; the transaction log is still limited by "
                       : how[0] ? "; "
                                : "",
                       how);
        return;
    }
    hf_strbuf_addf(out, "; the transaction log is limited by %s%s",
                   strcmp(target->by, "checkpoints") == 0 ? "CHECKPOINT commands because " : "",
                   how);
    if (json_is_integer(target->cost) && !json_integer_value(target->cost))
        hf_strbuf_add(out, ", at negligible cost");
    else if (json_is_integer(target->cost))
        hf_strbuf_addf(out, ", which costs about %.1f %% of throughput",
                       (double)json_integer_value(target->cost) / 10);
}

static void add_words(const struct target *target, struct hf_strbuf *out)
{
    bool less_now = target->expected_ms && target->expected_ms <= target->within_ms;
    hf_strbuf_addf(out, "recovery time target of %g s%s", (double)target->within_ms / 1000,
                   target->stated ? "" : " (the default)");
    if (target->doubted)
        hf_strbuf_add(out, " might not be met");
    else if (target->word)
        hf_strbuf_addf(out, " is not met%s: %s", less_now ? " consistently" : "",
                       target->miss ? target->miss->text : target->word);
    else if (target->expected_ms)
        hf_strbuf_add(out,
                      target->by || target->how ? " is met" : " is met without extra checkpoints");
    else
        hf_strbuf_add(out, " has not been evaluated yet");
    if (target->achievable_ms && strcmp(target->word, "over") != 0)
        hf_strbuf_addf(out, "; about %.1f s is achievable", (double)target->achievable_ms / 1000);
    if (target->patience_ms)
        hf_strbuf_addf(out, "; timings.failover_delay alone is %g s",
                       (double)target->patience_ms / 1000);
    add_means(target, out);
    if (target->assumed)
        hf_strbuf_add(out,
                      "; the log replay rate is an assumption until the storage has been measured");
}

/* Of a worker that failed at the file in which limits are noted; NULL = it did not. */
static const char *file_hint(const json_t *told)
{
    const char *file = text_of(told, "file");
    if (!file)
        return NULL;
    return strcmp(file, "full") == 0 ? "/run is full on the instance's node. Free up space there "
                                       "(df /run; df -i /run). Holdfast retries automatically."
                                     : "Check why the file cannot be written on the instance's "
                                       "node. Holdfast retries automatically.";
}

static const char *hint_of(const struct target *target)
{
    if (file_hint(target->told))
        return file_hint(target->told);
    if (target->patience_ms)
        return "Reduce or remove timings.failover_delay, or increase recovery.within.";
    return target->miss && !target->doubted ? target->miss->hint : NULL;
}

static json_t *cost_json(const struct target *target)
{
    if (json_is_integer(target->cost))
        return json_integer(json_integer_value(target->cost));
    return (target->word || target->expected_ms) && !target->by ? json_integer(0) : json_null();
}

json_t *hf_status_target_json(const struct hf_status_input *input, uint16_t instance)
{
    struct target target;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!find(input, instance, &target))
        return json_null();
    add_words(&target, &text);
    bool known = (target.word || target.expected_ms) && !target.doubted;
    return json_pack(
        "{s:I, s:o, s:b, s:o, s:o, s:o, s:o, s:o, s:o, s:o}", "within_ms",
        (json_int_t)target.within_ms, "achievable_ms",
        target.achievable_ms ? json_integer((json_int_t)target.achievable_ms) : json_null(),
        "stated", target.stated, "kept", known ? json_boolean(!target.word) : json_null(),
        "why_not", hf_control_text(target.doubted ? "assumed" : target.word), "by",
        hf_control_text(target.by), "limit_bytes",
        json_is_integer(target.limit) ? json_integer(json_integer_value(target.limit))
                                      : json_null(),
        "cost_permille", cost_json(&target), "text", hf_control_text(text.data), "hint",
        hf_control_text(hint_of(&target)));
}

static void warn(const struct hf_status_input *input, json_t *list, uint16_t instance,
                 enum hf_warning_code code, const char *text, const char *hint)
{
    const struct hf_spec *spec = &input->state->spec;
    json_t *warning = hf_warning(list, code, "%s: %s", spec->instances[instance].name, text);
    if (hint)
        hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "instance", hf_json_instance(spec, instance));
}

/* With a target, its text says so. */
static void warn_stays(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    const json_t *told = told_of(input, instance);
    const char *stays = text_of(told, "stays"), *how = text_of(told, "how");
    char text[512];
    if (!stays)
        return;
    bool edited = strcmp(stays, "edited") == 0;
    (void)snprintf(text, sizeof(text), "recovery.within is unlimited, but %s %s",
                   edited ? "the transaction log is still limited by"
                          : "the server's original settings cannot be restored:",
                   how ? how : "?");
    warn(input, list, instance, HF_WARNING_RECOVERY_LIMIT_STAYS, text,
         edited ? "Holdfast does not reload the server while you have pending configuration edits. "
                  "When they are ready, run SELECT pg_reload_conf(); which also removes the limit."
         : file_hint(told)
             ? file_hint(told)
             : "Holdfast retries automatically. Restarting the server also removes the limit.");
}

/* The default is nobody's promise; and what is passed for a moment would come and go. */
void hf_warn_target(const struct hf_status_input *input, json_t *list, uint16_t instance)
{
    struct target target;
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!find(input, instance, &target)) {
        warn_stays(input, list, instance);
    } else if (target.stated && target.word && strcmp(target.word, "over") != 0) {
        add_words(&target, &text);
        warn(input, list, instance, HF_WARNING_RECOVERY_NOT_KEPT, text.data, hint_of(&target));
    }
}
