#include "daemon/session/ended.h"

#include <string.h>

struct entry {
    const char *name, *id;
    json_int_t at_ms, until_ms;
};

static bool read_entry(const json_t *json, struct entry *ret)
{
    return json_unpack((json_t *)(uintptr_t)json, "{s:s, s:s, s:I, s:I}", "name", &ret->name, "id",
                       &ret->id, "at_ms", &ret->at_ms, "until_ms", &ret->until_ms) == 0 &&
           strlen(ret->name) < sizeof(((struct hf_ticket *)0)->name) &&
           strlen(ret->id) < HF_TICKET_ID_TEXT;
}

static json_t *write_entry(const struct entry *entry)
{
    return json_pack("{s:s, s:s, s:I, s:I}", "name", entry->name, "id", entry->id, "at_ms",
                     entry->at_ms, "until_ms", entry->until_ms);
}

static struct entry entry_at(const json_t *list, size_t index)
{
    struct entry entry = {"", "", 0, 0};
    (void)read_entry(json_array_get(list, index), &entry);
    return entry;
}

static struct entry entry_of(const struct hf_ticket *ticket)
{
    return (struct entry){ticket->name, ticket->id, (json_int_t)ticket->begun_ms,
                          (json_int_t)ticket->until_ms};
}

json_t *hf_ended_one(const struct hf_ticket *ticket)
{
    struct entry entry = entry_of(ticket);
    return write_entry(&entry);
}

json_t *hf_ended_all(const char *name, uint64_t now_ms, uint64_t longest_ms)
{
    return write_entry(
        &(struct entry){name, "", (json_int_t)now_ms, (json_int_t)(now_ms + longest_ms)});
}

/* "anna" is in "anna as root", and so is "root". */
static bool is_in(const char *person, const char *name)
{
    size_t length = strlen(person);
    for (const char *at = name; at; at = strstr(at, " as "), at = at ? at + 4 : NULL)
        if (strncmp(at, person, length) == 0 &&
            (!at[length] || strncmp(at + length, " as ", 4) == 0))
            return true;
    return length == 0;
}

static bool ends(const struct entry *entry, const struct entry *other)
{
    if (entry->id[0])
        return strcmp(entry->id, other->id) == 0;
    return other->at_ms <= entry->at_ms && is_in(entry->name, other->name);
}

static bool covers(const struct entry *entry, const struct entry *other)
{
    return ends(entry, other) && other->until_ms <= entry->until_ms;
}

static bool put(json_t *list, const struct entry *entry)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct entry known = entry_at(list, i);
        if (covers(&known, entry))
            return false;
    }
    json_t *json = write_entry(entry); /* its texts may be those of an entry that goes now */
    struct entry own;
    if (!read_entry(json, &own))
        return false;
    for (size_t i = json_array_size(list); i > 0; i--) {
        struct entry known = entry_at(list, i - 1);
        if (covers(&own, &known))
            (void)json_array_remove(list, i - 1);
    }
    return json_array_append_new(list, json) == 0;
}

/* The first half of the entries of name ("" = all) becomes one. */
static void bound(json_t *list, const char *name, size_t most)
{
    struct entry one = {name, "", 0, 0};
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct entry known = entry_at(list, i);
        if (!is_in(name, known.name) || count++ >= most / 2)
            continue;
        one.at_ms = known.at_ms > one.at_ms ? known.at_ms : one.at_ms;
        one.until_ms = known.until_ms > one.until_ms ? known.until_ms : one.until_ms;
    }
    if (count > most)
        (void)put(list, &one);
}

bool hf_ended_add(json_t *list, const json_t *more, uint64_t now_ms)
{
    bool news = false;
    for (size_t i = json_array_size(list); i > 0; i--)
        if (entry_at(list, i - 1).until_ms < (json_int_t)now_ms)
            (void)json_array_remove(list, i - 1);
    for (size_t i = 0; i < json_array_size(more); i++) {
        struct entry entry;
        if (!read_entry(json_array_get(more, i), &entry) || entry.until_ms < (json_int_t)now_ms ||
            !put(list, &entry))
            continue;
        news = true;
        if (entry.name[0])
            bound(list, entry.name, HF_ENDED_EACH_MAX);
        bound(list, "", HF_ENDED_MAX);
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
