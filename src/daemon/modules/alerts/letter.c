#include "daemon/modules/alerts/letter.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/json.h"
#include "daemon/modules/alerts/actions.h"
#include "daemon/modules/alerts/voice.h"
#include "daemon/status/verdict.h"
#include "daemon/words/group.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define LINE_BYTES 480u
#define LINES_MAX 10u /* of what happened; of the other parts half as many */
#define EACH_MAX 3u   /* subjects of a sign that get a line */
#define NAMES_MAX 16u
#define PARTS "parts" /* of a head, for its end: {code, name, count, log} of each sign */
#define SINCE_MAX_MS (UINT64_C(366) * 24 * 3600 * 1000)

/* One line, cut between two characters. */
__attribute__((format(printf, 1, 2))) static json_t *line(const char *format, ...)
{
    char text[LINE_BYTES + 4];
    va_list args;
    va_start(args, format);
    int length = vsnprintf(text, LINE_BYTES + 2, format, args);
    va_end(args);
    size_t cut = LINE_BYTES;
    while (length > (int)LINE_BYTES && cut && (text[cut] & 0xc0) == 0x80)
        cut--;
    if (length > (int)LINE_BYTES)
        memcpy(text + cut, "...", 4);
    for (char *c = text; (c = strchr(c, '\n')) != NULL;)
        *c = ' ';
    return hf_control_text(text);
}

/* Each once, and not more than most. Takes over one. */
static void put(json_t *list, size_t most, json_t *one)
{
    bool wanted =
        (json_string_length(one) > 0 || json_is_object(one)) && json_array_size(list) < most;
    for (size_t at = 0; wanted && at < json_array_size(list); at++)
        wanted = !json_equal(json_array_get(list, at), one);
    if (wanted)
        (void)json_array_append(list, one);
    json_decref(one);
}

static void put_text(json_t *body, const char *part, json_t *one)
{
    put(json_object_get(body, part), strcmp(part, "what") == 0 ? LINES_MAX : LINES_MAX / 2, one);
}

static void put_done(json_t *body, json_t *lines)
{
    for (size_t at = 0; at < json_array_size(lines); at++)
        put_text(body, "done", json_incref(json_array_get(lines, at)));
    json_decref(lines);
}

/* ---- What is fresh ---- */

static unsigned rank_of(const struct hf_sign *sign)
{
    return sign->traits & HF_SIGN_GRAVE                     ? 0
           : sign->traits & HF_SIGN_EXPLAINS                ? 1
           : sign->traits & (HF_SIGN_EVENT | HF_SIGN_WORSE) ? 2
           : sign->traits & HF_SIGN_FOLLOWS                 ? 4
                                                            : 3;
}

/* The weightiest first. */
static void sort_signs(const struct hf_watch *watch, const struct hf_sign *ret[HF_SIGNS_MAX])
{
    unsigned count = 0;
    for (unsigned rank = 0; rank <= 4; rank++)
        for (unsigned s = 0; s < watch->fresh_count; s++)
            if (rank_of(&watch->fresh[s]) == rank)
                ret[count++] = &watch->fresh[s];
}

/* The next item of a sign from *at on; NULL = there is no more. */
static const json_t *item_of(const struct hf_desk *desk, const struct hf_sign *sign, size_t *at)
{
    while (*at < json_array_size(desk->items)) {
        const json_t *item = json_array_get(desk->items, (*at)++);
        if (hf_json_is(item, "sign", sign->code) &&
            hf_subjects_has(&sign->of, (unsigned)hf_json_count(item, "subject")))
            return item;
    }
    return NULL;
}

static const json_t *first_item(const struct hf_desk *desk, const struct hf_sign *sign)
{
    size_t at = 0;
    return item_of(desk, sign, &at);
}

static json_t *stem_of(const struct hf_sign *sign)
{
    return line("%.*s", (int)strcspn(sign->code, ":"), sign->code);
}

static json_t *headline_of(const struct hf_desk *desk, const struct hf_sign *sign)
{
    const json_t *first = first_item(desk, sign);
    unsigned count = hf_subjects_count(&sign->of);
    return json_object_get(first, "headline") ? line("%s", hf_json_text(first, "headline"))
           : count > 1 ? line("%s (and %u more)", hf_json_text(first, "text"), count - 1)
                       : line("%s", hf_json_text(first, "text"));
}

/* Only what is served elsewhere has failed over. NULL = nothing is. */
static json_t *failed_over(const struct hf_desk *desk, const struct hf_sign *sign)
{
    unsigned count = 0, one = 0;
    for (uint16_t i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_state *now =
            &desk->state->instances[hf_group_server(desk->state, i)];
        bool moved = sign->traits & HF_SIGN_ALWAYS || now->takeover.from != now->takeover.to;
        if (hf_subjects_has(&sign->of, i) && now->phase == HF_ONLINE && moved) {
            count++;
            one = i;
        }
    }
    return count > 1 ? line("%u instances failed over", count)
           : count   ? line("%s failed over", desk->state->spec.instances[one].name)
                     : NULL;
}

/* Takes over both; either may be NULL. */
static json_t *both(json_t *one, json_t *other)
{
    if (!one || !other)
        return one ? one : other;
    json_t *joined = line("%s; %s", json_string_value(one), json_string_value(other));
    json_decref(one);
    json_decref(other);
    return joined;
}

/* Whether it is about something that the weightiest sign is not about. */
static bool is_beside(const struct hf_sign *sign, const struct hf_sign *first)
{
    struct hf_subjects others = sign->of;
    hf_subjects_take(&others, &first->of);
    return !(sign->traits & (HF_SIGN_FOLLOWS | HF_SIGN_EVENT)) && hf_subjects_count(&others);
}

/* Why a replica was promoted, or NULL. */
static json_t *cause_of(const struct hf_desk *desk, const struct hf_sign *const *signs,
                        unsigned count)
{
    for (unsigned s = 0; s < count; s++)
        if (json_object_get(first_item(desk, signs[s]), "cause"))
            return line("%s", hf_json_text(first_item(desk, signs[s]), "cause"));
    return NULL;
}

static json_t *title_of(const struct hf_desk *desk, const struct hf_sign *const *signs,
                        unsigned count)
{
    json_t *title = headline_of(desk, signs[0]);
    for (unsigned s = 1; s < count; s++)
        if (strcmp(signs[s]->code, HF_SIGN_FAILOVER) == 0 || signs[s]->traits & HF_SIGN_ALWAYS)
            title = both(title, failed_over(desk, signs[s]));
        else if (is_beside(signs[s], signs[0]) ||
                 json_object_get(first_item(desk, signs[s]), "headline"))
            title = both(title, headline_of(desk, signs[s]));
    return both(cause_of(desk, signs, count), title);
}

/* Where the engine of that subject has written why; NULL = not known. */
static json_t *log_of(const struct hf_desk *desk, uint64_t subject)
{
    for (size_t at = 0; at < json_array_size(desk->items); at++) {
        const json_t *item = json_array_get(desk->items, at), *log = json_object_get(item, "log");
        bool former = json_object_get(item, "former") && hf_json_count(item, "former") == subject;
        const char *of =
            hf_json_text(log, "of")[0] ? hf_json_text(log, "of") : hf_json_text(item, "instance");
        if ((former || hf_json_count(item, "subject") == subject) && hf_json_text(log, "path")[0])
            return line("Read the log of %s on %s: %s", of, hf_json_text(log, "node"),
                        hf_json_text(log, "path"));
    }
    return NULL;
}

static json_t *part_json(const struct hf_desk *desk, const struct hf_sign *sign)
{
    const struct hf_spec *spec = &desk->state->spec;
    const json_t *first = first_item(desk, sign);
    uint64_t subject = first ? hf_json_count(first, "subject") : HF_SUBJECT_CLUSTER;
    const char *name = subject < HF_INSTANCES_MAX     ? spec->instances[subject].name
                       : subject < HF_SUBJECT_CLUSTER ? spec->nodes[subject - HF_INSTANCES_MAX].name
                                                      : "";
    return json_pack("{s:o, s:o, s:i, s:o*}", "code", hf_control_text(sign->code), "name",
                     hf_control_text(name), "count", (int)hf_subjects_count(&sign->of), "log",
                     log_of(desk, subject));
}

static json_t *head_json(const struct hf_desk *desk, json_t *id, const char *code, json_t *title,
                         uint64_t since_ms)
{
    return json_pack("{s:o, s:o, s:o, s:o, s:I, s:[], s:[]}", "trouble", id, "cluster",
                     hf_control_text(desk->cluster), "code", hf_control_text(code), "title", title,
                     "since_ms", (json_int_t)since_ms, "nodes", "instances");
}

/* A warning may know better since when. */
static void add_subjects(const struct hf_desk *desk, const struct hf_sign *sign, json_t *head)
{
    const struct hf_spec *spec = &desk->state->spec;
    size_t at = 0;
    for (const json_t *item; (item = item_of(desk, sign, &at)) != NULL;) {
        uint64_t subject = hf_json_count(item, "subject");
        uint64_t since_ms = hf_json_count(item, "since_ms") | hf_json_count(item, "time_ms");
        if (since_ms + SINCE_MAX_MS > desk->wall_ms && since_ms < hf_json_count(head, "since_ms"))
            (void)json_object_set_new(head, "since_ms", json_integer((json_int_t)since_ms));
        if (subject < HF_INSTANCES_MAX)
            put(json_object_get(head, "instances"), NAMES_MAX,
                hf_json_instance(spec, (uint16_t)subject));
        else if (subject < HF_SUBJECT_CLUSTER)
            put(json_object_get(head, "nodes"), NAMES_MAX,
                hf_json_node(spec, (uint8_t)(subject - HF_INSTANCES_MAX)));
    }
}

json_t *hf_letter_head(void *user, const struct hf_watch *watch, uint64_t number)
{
    const struct hf_desk *desk = user;
    const struct hf_sign *signs[HF_SIGNS_MAX] = {watch->fresh};
    sort_signs(watch, signs);
    json_t *head = head_json(desk, line("%s-%" PRIu64, desk->cluster, number), "",
                             title_of(desk, signs, watch->fresh_count), watch->first_wall_ms);
    json_t *parts = json_array();
    for (unsigned s = 0; s < watch->fresh_count; s++) {
        if (!s || !(signs[s]->traits & HF_SIGN_FOLLOWS))
            add_subjects(desk, signs[s], head);
        if (!s || is_beside(signs[s], signs[0]))
            (void)json_array_append_new(parts, part_json(desk, signs[s]));
    }
    (void)json_object_set_new(head, "code", stem_of(signs[0]));
    (void)json_object_set_new(head, PARTS, parts);
    return head;
}

json_t *hf_letter_shown(const json_t *head)
{
    json_t *shown = json_copy((json_t *)(uintptr_t)head);
    (void)json_object_del(shown, PARTS);
    return shown;
}

json_t *hf_letter_untold(const struct hf_desk *desk, const struct hf_watch *watch)
{
    json_t *list = json_array();
    for (unsigned s = 0; s < watch->fresh_count + watch->gathered_count; s++) {
        bool fresh = s < watch->fresh_count;
        const struct hf_sign *sign =
            fresh ? &watch->fresh[s] : &watch->gathered[s - watch->fresh_count];
        (void)json_array_append_new(list, json_pack("{s:o, s:o, s:s}", "code", stem_of(sign),
                                                    "title", headline_of(desk, sign), "why",
                                                    fresh ? "settles" : "gathered"));
    }
    return list;
}

/* ---- Letters ---- */

static json_t *body_json(const struct hf_desk *desk, const json_t *head, const char *kind,
                         const char *severity)
{
    json_t *body = json_pack("{s:o, s:s, s:s, s:o, s:I, s:[], s:[], s:[], s:[]}", "id",
                             line("%s-%s", hf_json_text(head, "trouble"), kind), "kind", kind,
                             "severity", severity, "node", hf_control_text(desk->node), "time_ms",
                             (json_int_t)desk->wall_ms, "what", "done", "todo", "promotions");
    (void)json_object_update_missing(body, (json_t *)(uintptr_t)head);
    (void)json_object_del(body, PARTS);
    return body;
}

static void add_done(const struct hf_desk *desk, const json_t *item, json_t *body)
{
    uint64_t node = hf_json_count(item, "subject") - HF_INSTANCES_MAX;
    uint64_t retry_ms = hf_json_count(item, "retry_ms");
    put_text(body, "done", line("%s", hf_json_text(item, "done")));
    if (node < HF_NODES_MAX && !desk->state->nodes[node].up && desk->state->nodes[node].fenced)
        put_text(body, "done", line("%s is fenced", desk->state->spec.nodes[node].name));
    if (retry_ms > desk->wall_ms)
        put_text(body, "done",
                 line("%s will be retried in %" PRIu64 " s", hf_json_text(item, "instance"),
                      (retry_ms - desk->wall_ms + 999) / 1000));
}

static void add_sign(const struct hf_desk *desk, const struct hf_sign *sign, json_t *body)
{
    struct hf_subjects told = {{0}};
    size_t at = 0;
    for (const json_t *item; (item = item_of(desk, sign, &at)) != NULL;) {
        const char *detail = hf_json_text(item, "detail");
        put(json_object_get(body, "promotions"), NAMES_MAX,
            json_incref(json_object_get(item, "promotion")));
        if (hf_subjects_count(&told) == EACH_MAX)
            continue;
        if (!hf_subjects_count(&told)) {
            put_text(body, "todo", line("%s", hf_json_text(item, "hint")));
            put_text(body, "todo", log_of(desk, hf_json_count(item, "subject")));
        }
        put_text(body, "what", line("%s", hf_json_text(item, "headline")));
        put_text(body, "what", line("%s", hf_json_text(item, "cause")));
        hf_subjects_add(&told, (unsigned)hf_json_count(item, "subject"));
        put_text(body, "what",
                 line("%s%s%s", hf_json_text(item, "text"), detail[0] ? ": " : "", detail));
        add_done(desk, item, body);
    }
    unsigned rest = hf_subjects_count(&sign->of) - hf_subjects_count(&told);
    if (rest && hf_subjects_count(&told))
        put_text(body, "what",
                 line("and %u more with the same problem (%.*s)", rest,
                      (int)strcspn(sign->code, ":"), sign->code));
}

static void add_fresh(const struct hf_desk *desk, const struct hf_watch *watch, json_t *body)
{
    const struct hf_sign *signs[HF_SIGNS_MAX];
    sort_signs(watch, signs);
    put_text(body, "what", cause_of(desk, signs, watch->fresh_count));
    for (unsigned s = 0; s < watch->fresh_count; s++)
        add_sign(desk, signs[s], body);
    put_done(body, hf_actions_unreported(desk->state, body));
    if (!json_array_size(json_object_get(body, "done")))
        put_done(body, hf_actions_decisions(desk->state, body));
    if (!json_array_size(json_object_get(body, "done")))
        put_text(body, "done", line("Holdfast took no action."));
    put_text(body, "todo", line("For the current state, run: holdfast status"));
}

/* ---- Ends ---- */

static bool is_retained(const struct hf_state *state, uint16_t i)
{
    return state->instances[hf_is_group(state, i) ? hf_copy_leader(state, i) : i].copy.role ==
           HF_COPY_KEPT;
}

static void add_places(const struct hf_desk *desk, const json_t *head, json_t *body)
{
    const struct hf_state *state = desk->state;
    const json_t *instances = json_object_get(head, "instances");
    for (size_t at = 0; at < json_array_size(instances); at++) {
        const char *name = json_string_value(json_array_get(instances, at));
        uint16_t i = name ? hf_spec_find_instance(&state->spec, name) : HF_INSTANCE_NONE;
        if (i == HF_INSTANCE_NONE)
            continue;
        i = hf_group_server(state, i);
        unsigned restarts =
            hf_signs_restarts(state, i, hf_json_count(head, "since_ms") - HF_RULE_SETTLE_MS);
        if (restarts)
            put_text(body, "done",
                     line("%s was restarted %u time%s in total", name, restarts,
                          restarts == 1 ? "" : "s"));
        if (state->instances[i].phase == HF_ONLINE)
            put_text(
                body, "done",
                line("%s runs on %s", name, hf_name_node(&state->spec, state->instances[i].owner)));
        else if (!hf_group_wanted(state, i))
            put_text(body, "done",
                     line(is_retained(state, i) ? "%s is stopped with its data retained"
                                                : "%s was taken offline",
                          name));
    }
}

static bool is_of_service(const json_t *head)
{
    static const char *const codes[] = {HF_SIGN_NOT_SERVED, HF_SIGN_FAILOVER, HF_SIGN_RESTARTED,
                                        "cold-start", HF_SIGN_QUORUM_BACK};
    for (size_t c = 0; c < sizeof(codes) / sizeof(codes[0]); c++)
        if (hf_json_is(head, "code", codes[c]))
            return true;
    return hf_code_severity(hf_json_text(head, "code")) == HF_SEVERITY_CRITICAL;
}

/* Its warnings go when an instance is taken offline, but its clients have nothing of that. Returns
 * the title for it; NULL = none is. */
static json_t *add_offline(const struct hf_desk *desk, const json_t *head, json_t *body)
{
    const json_t *instances = json_object_get(head, "instances");
    json_t *offline = json_array(), *title = NULL;
    for (size_t at = 0; at < json_array_size(instances); at++) {
        const char *name = json_string_value(json_array_get(instances, at));
        uint16_t i = name ? hf_spec_find_instance(&desk->state->spec, name) : HF_INSTANCE_NONE;
        if (i == HF_INSTANCE_NONE || hf_group_wanted(desk->state, i))
            continue;
        if (is_retained(desk->state, i)) {
            title = both(title, line("%s is stopped with its data retained", name));
            continue;
        }
        if (hf_code_severity(hf_json_text(head, "code")) != HF_SEVERITY_CRITICAL &&
            hf_actions_was_served(desk->state, hf_group_server(desk->state, i))) {
            title = both(title, line("%s was taken offline", name));
            continue;
        }
        (void)json_array_append(offline, json_array_get(instances, at));
        title = both(title, line("%s is still unavailable: it was taken offline", name));
        put_text(body, "todo", line("After fixing the cause, run: holdfast online %s", name));
    }
    if (json_array_size(offline))
        (void)json_object_update_new(
            body, json_pack("{s:O, s:s}", "offline", offline, "severity", "warning"));
    json_decref(offline);
    return title;
}

/* How things are when a sign has gone. */
static json_t *end_of(const struct hf_desk *desk, const json_t *part)
{
    static const char *const ends[][2] = {
        {HF_SIGN_NODE_DOWN, "back"},
        {HF_SIGN_DRAINED, "back in service"},
        {"node-quarantined", "out of quarantine"},
        {HF_SIGN_NOT_SERVED, "available again"},
        {HF_SIGN_FAILOVER, "available again"},
        {HF_SIGN_PROMOTED, "available again"},
        {"cold-start", "available again"},
        {HF_SIGN_QUORUM_BACK, "available again"},
        {HF_SIGN_RESTARTED, "running without further restarts"},
        {HF_SIGN_RESTARTED ":often", "running without further restarts"},
        {HF_SIGN_WANDERS, "running without further failovers"},
        {"alerts-way:webhook", "able to send by webhook again"},
        {"alerts-way:mail", "able to send by mail again"},
        {"alerts-way:command", "able to send by command again"},
        {"link-down:public", "on the public network again"},
        {"link-down:private", "on the private network again"},
    };
    const struct hf_spec *spec = &desk->state->spec;
    const char *code = hf_json_text(part, "code"), *name = hf_json_text(part, "name");
    char more[32] = "", stem[HF_CODE_MAX];
    (void)snprintf(stem, sizeof(stem), "%.*s", (int)strcspn(code, ":"), code);
    const char *resolved = hf_warning_resolved(stem);
    if (!name[0])
        return resolved ? line("%s", resolved) : line("warning %s has cleared", code);
    if (hf_json_count(part, "count") > 1)
        (void)snprintf(more, sizeof(more), " and %u more",
                       (unsigned)hf_json_count(part, "count") - 1);
    else if (hf_spec_find_node(spec, name) == HF_NODE_NONE &&
             hf_spec_find_instance(spec, name) == HF_INSTANCE_NONE)
        return line("%s was removed", name);
    const char *outage = hf_signs_outage(desk->state, desk->items, name);
    if (outage && (is_of_service(part) || strcmp(code, HF_SIGN_PROMOTED) == 0))
        return line("%s%s: this problem has ended, but another remains: %s", name, more, outage);
    for (size_t e = 0; e < sizeof(ends) / sizeof(ends[0]); e++)
        if (strcmp(ends[e][0], code) == 0)
            return line("%s%s %s %s", name, more, more[0] ? "are" : "is", ends[e][1]);
    return resolved ? line("%s%s: %s", name, more, resolved)
                    : line("%s%s: warning %s has cleared", name, more, code);
}

/* Takes over title. */
static void retitle(json_t *body, json_t *title)
{
    json_t *before = line("Original alert: \"%s\"", hf_json_text(body, "title"));
    put_text(body, "what", json_incref(title));
    put_text(body, "what", before);
    if (title)
        (void)json_object_set_new(body, "title", title);
}

static void add_end(const struct hf_desk *desk, bool over, const struct hf_trouble *trouble,
                    const struct hf_book *book, json_t *body)
{
    const json_t *parts = json_object_get(trouble->head, PARTS);
    json_t *title = is_of_service(trouble->head) ? add_offline(desk, trouble->head, body) : NULL;
    bool others = false, offline = title != NULL;
    for (size_t at = 0; over && at < json_array_size(parts); at++) {
        const json_t *part = json_array_get(parts, at);
        if (!offline ||
            hf_spec_find_node(&desk->state->spec, hf_json_text(part, "name")) != HF_NODE_NONE)
            title = both(title, end_of(desk, part));
        put_text(body, "todo", line("%s", hf_json_text(part, "log")));
    }
    if (!over && !offline)
        put_text(body, "what", line("The affected instances are available again."));
    retitle(body, title);
    add_places(desk, trouble->head, body);
    put_done(body, hf_actions_failovers(desk->state, body));
    for (unsigned h = 0; h < book->hold_count; h++)
        if (book->holds[h].trouble == trouble->number)
            add_sign(desk, &book->holds[h].sign, body);
    for (const struct hf_trouble *t = book->troubles; t < book->troubles + book->trouble_count; t++)
        for (unsigned h = 0; t != trouble && !t->quiet && h < book->hold_count; h++)
            others |= book->holds[h].trouble == t->number;
    bool nothing = !json_array_size(json_object_get(body, "todo"));
    put_text(body, "todo",
             !over     ? line("Some problems remain. Run: holdfast status")
             : others  ? line("%sOther incidents are open. Run: holdfast alerts",
                             nothing ? "This incident needs no action. " : "")
             : nothing ? line("No action is needed.")
                       : NULL);
}

/* It may get worse more than once. */
static void add_worse(const struct hf_desk *desk, const struct hf_watch *watch,
                      const struct hf_book *book, const json_t *head, json_t *body)
{
    (void)json_object_set_new(body, "id",
                              line("%s-%" PRIu64, hf_json_text(body, "id"), book->last));
    retitle(body, headline_of(desk, watch->fresh));
    add_places(desk, head, body);
    add_fresh(desk, watch, body);
}

static json_t *begin_body(const struct hf_desk *desk, enum hf_letter_kind kind,
                          const struct hf_trouble *trouble)
{
    static const char *const words[] = {[HF_LETTER_TROUBLE] = "trouble",
                                        [HF_LETTER_PAST] = "past",
                                        [HF_LETTER_EASED] = "eased",
                                        [HF_LETTER_OVER] = "over",
                                        [HF_LETTER_WORSE] = "worse"};
    return body_json(desk, trouble->head, words[kind],
                     kind == HF_LETTER_OVER ? "ok"
                     : trouble->grave       ? "critical"
                                            : "warning");
}

json_t *hf_letter_body(void *user, enum hf_letter_kind kind, const struct hf_trouble *trouble,
                       const struct hf_watch *watch, const struct hf_book *book)
{
    json_t *body = begin_body(user, kind, trouble);
    if (kind == HF_LETTER_TROUBLE || kind == HF_LETTER_PAST)
        add_fresh(user, watch, body);
    else if (kind == HF_LETTER_WORSE)
        add_worse(user, watch, book, trouble->head, body);
    else
        add_end(user, kind == HF_LETTER_OVER, trouble, book, body);
    return body;
}

/* Parts that do not hear each other have the same last decision, and so give it the same name. */
json_t *hf_letter_quorum_head(void *user, const struct hf_watch *watch, uint64_t number)
{
    const struct hf_desk *desk = user;
    const char *text = hf_json_text(json_array_get(desk->items, 0), "text");
    (void)number;
    json_t *head = head_json(desk, line("%s-quorum-%" PRIu64, desk->cluster, desk->state->index),
                             HF_SIGN_NO_QUORUM,
                             text[0] ? line("%s", text) : line("%s has no quorum", desk->node),
                             watch->first_wall_ms - HF_VOICE_LONE_MS);
    put(json_object_get(head, "nodes"), NAMES_MAX, hf_control_text(desk->node));
    return head;
}

json_t *hf_letter_quorum_body(void *user, enum hf_letter_kind kind,
                              const struct hf_trouble *trouble, const struct hf_watch *watch,
                              const struct hf_book *book)
{
    const struct hf_desk *desk = user;
    json_t *body = begin_body(desk, kind, trouble);
    (void)watch;
    (void)book;
    if (kind != HF_LETTER_TROUBLE) {
        retitle(body, line("quorum is restored"));
        put_text(body, "done", line("Holdfast starts the instances that should be online."));
        put_text(body, "todo",
                 line("No action is needed. Any remaining problem gets its own alert."));
        return body;
    }
    for (size_t at = 0; at < json_array_size(desk->items); at++) {
        put_text(body, "what", line("%s", hf_json_text(json_array_get(desk->items, at), "text")));
        put_text(body, "todo", line("%s", hf_json_text(json_array_get(desk->items, at), "hint")));
    }
    put_text(body, "what",
             line("%s cannot tell whether the other nodes have quorum. If they do, they run the "
                  "instances and report this node as down. Otherwise only instances in failsafe "
                  "mode are available.",
                  desk->node));
    put_text(body, "done",
             line("Nodes without quorum stop their instances, except those in failsafe mode."));
    return body;
}

json_t *hf_letter_test(const struct hf_desk *desk, const char *who)
{
    json_t *head =
        head_json(desk, line("%s-%s-%" PRIu64, desk->cluster, desk->node, desk->wall_ms), "test",
                  line("alert delivery from %s works", desk->node), desk->wall_ms);
    json_t *body = head ? body_json(desk, head, "test", "ok") : NULL;
    json_decref(head);
    put_text(body, "what", line("%s ran `holdfast alerts test` on %s.", who, desk->node));
    put_text(body, "todo", line("No action is needed."));
    return body;
}
