#include "daemon/modules/sessions/ended.h"

#include <string.h>
#include <strings.h>

#define CUT 23u /* bytes: a part of a name may have been cut to so many (control/peer.c) */

struct entry {
    const char *name, *id;
    json_int_t round, until_ms;
};

static bool read_entry(const json_t *json, struct entry *ret)
{
    return json_unpack((json_t *)(uintptr_t)json, "{s:s, s:s, s:I, s:I}", "name", &ret->name, "id",
                       &ret->id, "round", &ret->round, "until_ms", &ret->until_ms) == 0 &&
           strlen(ret->name) < sizeof(((struct hf_ticket *)0)->name) &&
           strlen(ret->id) < HF_TICKET_ID_TEXT && ret->round >= 0 && ret->round < INT64_MAX / 2;
}

static json_t *write_entry(const struct entry *entry)
{
    return json_pack("{s:s, s:s, s:I, s:I}", "name", entry->name, "id", entry->id, "round",
                     entry->round, "until_ms", entry->until_ms);
}

static struct entry entry_at(const json_t *list, size_t index)
{
    struct entry entry = {"", "", 0, 0};
    (void)read_entry(json_array_get(list, index), &entry);
    return entry;
}

static struct entry entry_of(const struct hf_ticket *ticket)
{
    return (struct entry){ticket->name, ticket->id, (json_int_t)ticket->round,
                          (json_int_t)ticket->until_ms};
}

json_t *hf_ended_one(const struct hf_ticket *ticket)
{
    struct entry entry = entry_of(ticket);
    return write_entry(&entry);
}

uint64_t hf_ended_round(const json_t *list)
{
    json_int_t round = 0;
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct entry known = entry_at(list, i);
        if (!known.id[0] && known.round >= round)
            round = known.round + 1;
    }
    return (uint64_t)round;
}

json_t *hf_ended_all(const json_t *list, const char *name, uint64_t now_ms)
{
    uint64_t round = hf_ended_round(list);
    return write_entry(&(struct entry){name, "", (json_int_t)(round > now_ms ? round : now_ms), 0});
}

/* "anna" is in "anna as root", and so is "root". */
static bool is_in(const char *person, const char *name)
{
    if (!person[0] || strcasecmp(person, name) == 0)
        return true;
    for (const char *part = name, *end = name; end; part = end ? end + 4 : NULL) {
        end = strstr(part, " as ");
        size_t length = end ? (size_t)(end - part) : strlen(part);
        if (strncasecmp(part, person, length) == 0 && (length >= CUT || !person[length]))
            return true;
    }
    return false;
}

static bool ends(const struct entry *entry, const struct entry *other)
{
    if (entry->id[0])
        return strcmp(entry->id, other->id) == 0;
    return other->round <= entry->round && is_in(entry->name, other->name);
}

static bool put(json_t *list, const struct entry *entry)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct entry known = entry_at(list, i);
        if (ends(&known, entry))
            return false;
    }
    json_t *json = write_entry(entry); /* its texts may be those of an entry that goes now */
    struct entry own;
    if (!read_entry(json, &own))
        return false;
    for (size_t i = json_array_size(list); i > 0; i--) {
        struct entry known = entry_at(list, i - 1);
        if (ends(&own, &known))
            (void)json_array_remove(list, i - 1);
    }
    return json_array_append_new(list, json) == 0;
}

static size_t count_of(const json_t *list, const char *name)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(list); i++)
        count += is_in(name, entry_at(list, i).name);
    return count;
}

/* What has expired goes only when room is needed, for the clock may be wrong. */
static void bound(json_t *list, const char *name, size_t most, uint64_t now_ms)
{
    struct entry all = {name, "", 0, 0};
    if (count_of(list, name) <= most)
        return;
    for (size_t i = json_array_size(list); i > 0; i--) {
        struct entry known = entry_at(list, i - 1);
        if (is_in(name, known.name) && known.round > all.round)
            all.round = known.round;
        if (known.id[0] && known.until_ms < (json_int_t)now_ms)
            (void)json_array_remove(list, i - 1);
    }
    if (count_of(list, name) > most)
        (void)put(list, &all);
}

bool hf_ended_add(json_t *list, const json_t *more, uint64_t now_ms)
{
    bool news = false;
    for (size_t i = 0; i < json_array_size(more); i++) {
        struct entry entry;
        if (!read_entry(json_array_get(more, i), &entry) || !put(list, &entry))
            continue;
        news = true;
        if (entry.name[0])
            bound(list, entry.name, HF_ENDED_EACH_MAX, now_ms);
        bound(list, "", HF_ENDED_MAX, now_ms);
    }
    return news;
}

bool hf_ended_has(const json_t *list, const struct hf_ticket *ticket)
{
    struct entry asked = entry_of(ticket);
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct entry known = entry_at(list, i);
        if (ends(&known, &asked))
            return true;
    }
    return false;
}
