#include "daemon/alerts/letter.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/alerts/voice.h"
#include "daemon/words/json.h"
#include "daemon/words/reply.h"

#define LINE_BYTES 480u
#define LINES_MAX 10u /* of what happened; of the other parts half as many */
#define EACH_MAX 3u   /* subjects of a sign that get a line */
#define NAMES_MAX 16u
#define SINCE_MAX_MS (UINT64_C(366) * 24 * 3600 * 1000)

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text ? text : "";
}

static uint64_t number_of(const json_t *object, const char *key)
{
    json_int_t number = json_integer_value(json_object_get(object, key));
    return number > 0 ? (uint64_t)number : 0;
}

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
    bool wanted = json_string_length(one) > 0 && json_array_size(list) < most;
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

/* ---- What is fresh ---- */

static unsigned rank_of(const struct hf_sign *sign)
{
    return sign->traits & HF_SIGN_GRAVE      ? 0
           : sign->traits & HF_SIGN_EXPLAINS ? 1
           : sign->traits & HF_SIGN_EVENT    ? 2
           : sign->traits & HF_SIGN_FOLLOWS  ? 4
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
        if (strcmp(text_of(item, "sign"), sign->code) == 0 &&
            hf_subjects_has(&sign->of, (unsigned)number_of(item, "subject")))
            return item;
    }
    return NULL;
}

static json_t *title_of(const struct hf_desk *desk, const struct hf_sign *const *signs,
                        unsigned count)
{
    char more[32] = "", moved[HF_NAME_MAX + 32] = "";
    size_t at = 0;
    const json_t *first = item_of(desk, signs[0], &at);
    if (hf_subjects_count(&signs[0]->of) > 1)
        (void)snprintf(more, sizeof(more), " (and %u more)", hf_subjects_count(&signs[0]->of) - 1);
    for (unsigned s = 1; s < count; s++) {
        unsigned instances = hf_subjects_count(&signs[s]->of);
        at = 0;
        if (strcmp(signs[s]->code, HF_SIGN_FAILOVER) == 0 && instances > 1)
            (void)snprintf(moved, sizeof(moved), "; %u instances failed over", instances);
        else if (strcmp(signs[s]->code, HF_SIGN_FAILOVER) == 0)
            (void)snprintf(moved, sizeof(moved), "; %.63s failed over",
                           text_of(item_of(desk, signs[s], &at), "instance"));
    }
    return line("%s%s%s", text_of(first, "text"), more, moved);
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
        uint64_t subject = number_of(item, "subject");
        uint64_t since_ms = number_of(item, "since_ms") | number_of(item, "time_ms");
        if (since_ms + SINCE_MAX_MS > desk->wall_ms && since_ms < number_of(head, "since_ms"))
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
    json_t *head = head_json(desk, line("%s-%" PRIu64, desk->cluster, number), signs[0]->code,
                             title_of(desk, signs, watch->fresh_count), watch->first_wall_ms);
    for (unsigned s = 0; s < watch->fresh_count; s++)
        if (!s || !(signs[s]->traits & HF_SIGN_FOLLOWS))
            add_subjects(desk, signs[s], head);
    return head;
}

/* ---- Letters ---- */

static json_t *body_json(const struct hf_desk *desk, const json_t *head, const char *kind,
                         const char *severity)
{
    json_t *body = json_pack("{s:o, s:s, s:s, s:o, s:I, s:[], s:[], s:[]}", "id",
                             line("%s-%s", text_of(head, "trouble"), kind), "kind", kind,
                             "severity", severity, "node", hf_control_text(desk->node), "time_ms",
                             (json_int_t)desk->wall_ms, "what", "done", "todo");
    (void)json_object_update_missing(body, (json_t *)(uintptr_t)head);
    return body;
}

static void add_done(const struct hf_desk *desk, const json_t *item, json_t *body)
{
    uint64_t node = number_of(item, "subject") - HF_INSTANCES_MAX;
    uint64_t retry_ms = number_of(item, "retry_ms");
    put_text(body, "done", line("%s", text_of(item, "done")));
    if (node < HF_NODES_MAX && !desk->state->nodes[node].up && desk->state->nodes[node].fenced)
        put_text(body, "done", line("%s is fenced", desk->state->spec.nodes[node].name));
    if (retry_ms > desk->wall_ms)
        put_text(body, "done",
                 line("%s is tried again in %" PRIu64 " s", text_of(item, "instance"),
                      (retry_ms - desk->wall_ms + 999) / 1000));
}

static void add_sign(const struct hf_desk *desk, const struct hf_sign *sign, json_t *body)
{
    struct hf_subjects told = {{0}};
    size_t at = 0;
    for (const json_t *item; (item = item_of(desk, sign, &at)) != NULL;) {
        const char *detail = text_of(item, "detail");
        if (hf_subjects_count(&told) == EACH_MAX)
            break;
        if (!hf_subjects_count(&told))
            put_text(body, "todo", line("%s", text_of(item, "hint")));
        hf_subjects_add(&told, (unsigned)number_of(item, "subject"));
        put_text(body, "what",
                 line("%s%s%s", text_of(item, "text"), detail[0] ? ": " : "", detail));
        add_done(desk, item, body);
    }
    unsigned rest = hf_subjects_count(&sign->of) - hf_subjects_count(&told);
    if (rest)
        put_text(body, "what", line("and the like of %u more (%s)", rest, sign->code));
}

static void add_fresh(const struct hf_desk *desk, const struct hf_watch *watch, json_t *body)
{
    const struct hf_sign *signs[HF_SIGNS_MAX];
    sort_signs(watch, signs);
    for (unsigned s = 0; s < watch->fresh_count; s++)
        add_sign(desk, signs[s], body);
    if (!json_array_size(json_object_get(body, "done")))
        put_text(body, "done", line("Nothing was changed for it."));
    put_text(body, "todo", line("All of it, and how it is now: holdfast status"));
}

static void add_places(const struct hf_desk *desk, const json_t *head, json_t *body)
{
    const struct hf_state *state = desk->state;
    const json_t *instances = json_object_get(head, "instances");
    for (size_t at = 0; at < json_array_size(instances); at++) {
        const char *name = json_string_value(json_array_get(instances, at));
        uint16_t i = name ? hf_spec_find_instance(&state->spec, name) : HF_INSTANCE_NONE;
        if (i != HF_INSTANCE_NONE && state->instances[i].phase == HF_ONLINE)
            put_text(
                body, "done",
                line("%s runs on %s", name, hf_name_node(&state->spec, state->instances[i].owner)));
        else if (i != HF_INSTANCE_NONE && !state->instances[i].wanted)
            put_text(body, "done", line("%s was taken offline", name));
    }
}

static void add_end(const struct hf_desk *desk, bool over, const struct hf_trouble *trouble,
                    const struct hf_book *book, json_t *body)
{
    const char *title = text_of(trouble->head, "title");
    bool others = false;
    put_text(body, "what",
             over ? line("It is over: %s", title)
                  : line("Nothing that is wanted is without service any more. It was: %s", title));
    add_places(desk, trouble->head, body);
    for (unsigned h = 0; h < book->hold_count; h++) {
        const struct hf_hold *hold = &book->holds[h];
        others |= hold->trouble != trouble->number;
        if (hold->trouble == trouble->number)
            add_sign(desk, &hold->sign, body);
    }
    put_text(body, "todo",
             !over    ? line("The rest is not over: holdfast status")
             : others ? line("Nothing for this. Other troubles are open: holdfast alerts")
                      : line("Nothing."));
}

static json_t *begin_body(const struct hf_desk *desk, enum hf_letter_kind kind,
                          const struct hf_trouble *trouble)
{
    static const char *const words[] = {[HF_LETTER_TROUBLE] = "trouble",
                                        [HF_LETTER_PAST] = "past",
                                        [HF_LETTER_EASED] = "eased",
                                        [HF_LETTER_OVER] = "over"};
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
    else
        add_end(user, kind == HF_LETTER_OVER, trouble, book, body);
    return body;
}

/* Parts that do not hear each other have the same last decision, and so give it the same name. */
json_t *hf_letter_quorum_head(void *user, const struct hf_watch *watch, uint64_t number)
{
    const struct hf_desk *desk = user;
    const char *text = text_of(json_array_get(desk->items, 0), "text");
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
        put_text(body, "what", line("It is over: %s", text_of(trouble->head, "title")));
        put_text(body, "done", line("There is quorum again, and what is wanted is started."));
        put_text(body, "todo", line("Nothing for this. What is still amiss is told by itself."));
        return body;
    }
    for (size_t at = 0; at < json_array_size(desk->items); at++) {
        put_text(body, "what", line("%s", text_of(json_array_get(desk->items, at), "text")));
        put_text(body, "todo", line("%s", text_of(json_array_get(desk->items, at), "hint")));
    }
    put_text(body, "what",
             line("%s cannot know whether other nodes have quorum: if so, they serve, and tell "
                  "that it is down. If not, nothing is served.",
                  desk->node));
    put_text(body, "done", line("Nodes without quorum stop what they run."));
    return body;
}

json_t *hf_letter_test(const struct hf_desk *desk, const char *who)
{
    json_t *head = head_json(desk, line("%s-%s-%" PRIu64, desk->cluster, desk->node, desk->wall_ms),
                             "test", line("alerts from %s reach you", desk->node), desk->wall_ms);
    json_t *body = head ? body_json(desk, head, "test", "ok") : NULL;
    json_decref(head);
    put_text(body, "what", line("%s gave `holdfast alerts test` on %s.", who, desk->node));
    put_text(body, "todo", line("Nothing."));
    return body;
}
