#include "cli/show/room.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/json.h"
#include "base/members_json.h"
#include "base/size.h"

#define SHOWN 5u
#define ROOMS 4096u

struct room {
    const char *whose;
    const char *path; /* "" = not said: an instance has one, mostly */
    double free, size;
};

static void add(struct room *rooms, size_t *count, const char *whose, const char *path,
                const json_t *json)
{
    double size = (double)hf_json_int(json, "size_bytes");
    if (size > 0 && *count < ROOMS)
        rooms[(*count)++] =
            (struct room){whose, path, (double)hf_json_int(json, "free_bytes"), size};
}

static size_t collect(const json_t *data, struct room *rooms)
{
    size_t count = 0, i = 0, r = 0;
    json_t *one = NULL, *room = NULL;
    json_auto_t *servers = hf_json_servers(json_object_get(data, "instances"));
    json_array_foreach(servers, i, one)
    {
        const json_t *list = json_object_get(one, "space");
        bool several = json_array_size(list) > 1;
        json_array_foreach((json_t *)(uintptr_t)list, r, room)
            add(rooms, &count, hf_json_text(one, "name"),
                several ? hf_json_text(room, "mount") : "", room);
    }
    json_array_foreach(json_object_get(data, "nodes"), i, one)
    {
        const json_t *own = json_object_get(one, "space");
        add(rooms, &count, hf_json_text(one, "name"), hf_json_text(own, "path"), own);
    }
    return count;
}

static int by_share(const void *a, const void *b)
{
    const struct room *one = a, *other = b;
    double difference = one->free / one->size - other->free / other->size;
    return difference < 0 ? -1 : difference > 0;
}

void hf_show_room(const json_t *data, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    struct room *rooms = calloc(ROOMS, sizeof(*rooms));
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    size_t count = rooms ? collect(data, rooms) : 0;
    if (count > 0)
        qsort(rooms, count, sizeof(*rooms), by_share);
    for (size_t r = 0; r < count && r < SHOWN; r++) {
        hf_strbuf_addf(&text, "%s%s%s%s %s of %s", r ? ", " : "", rooms[r].whose,
                       rooms[r].path[0] ? " " : "", rooms[r].path, hf_size(rooms[r].free).text,
                       hf_size(rooms[r].size).text);
    }
    if (count > SHOWN)
        hf_strbuf_addf(&text, "; %zu more not shown (they are less full)", count - SHOWN);
    if (text.length) {
        hf_strbuf_add(out, "\nfree on disk: ");
        hf_terminal_wrap(terminal, out, 14, 14, text.data);
    }
    free(rooms);
}

void hf_show_log(const json_t *log, const struct hf_terminal *terminal, struct hf_strbuf *out)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    if (!hf_json_text(log, "path")[0])
        return;
    hf_strbuf_addf(&text, "%s, on %s", hf_json_text(log, "path"), hf_json_text(log, "node"));
    hf_strbuf_add(out, "  full log: ");
    hf_terminal_wrap(terminal, out, 12, 4, text.data);
}
