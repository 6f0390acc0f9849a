/*
 * paths.c - paths to disks that are down: one warning a node, for one cable has many disks.
 */
#include <stdio.h>
#include <string.h>

#include "base/error.h"
#include "base/json.h"
#include "base/strbuf.h"
#include "daemon/status/warning.h"
#include "daemon/words/json.h"

#define NAMED_MAX 6u

static bool others_have_more(const struct hf_status_input *input, uint8_t node)
{
    for (uint8_t n = 0; n < input->state->node_end; n++)
        if (n != node && hf_json_int(hf_status_notes_of(input, n), "paths_most") > 1)
            return true;
    return false;
}

/* Whose disks, and which paths. Returns the one that is worst off. singles: those count too that
 * never had a second path, as after a boot with a cable out. */
static const json_t *gather(json_t *told, bool singles, struct hf_strbuf *whose,
                            struct hf_strbuf *down)
{
    const char *device, *last = NULL;
    json_t *disk;
    const json_t *worst = NULL;
    unsigned count = 0;
    json_object_foreach(told, device, disk)
    {
        const char *of = hf_json_text(disk, "of"), *paths = hf_json_text(disk, "down");
        if (!singles && hf_json_int(disk, "working") == hf_json_int(disk, "count"))
            continue;
        if (!worst || hf_json_int(disk, "working") < hf_json_int(worst, "working"))
            worst = disk;
        if (++count == NAMED_MAX + 1)
            hf_strbuf_addf(whose, " and more");
        if (count > NAMED_MAX)
            continue;
        if (!last || strcmp(last, of) != 0)
            hf_strbuf_addf(whose, "%s%.64s", last ? ", " : "", of[0] ? of : "the witness");
        if (paths[0])
            hf_strbuf_addf(down, "%s%.64s", down->length ? ", " : "", paths);
        last = of;
    }
    return worst;
}

void hf_warn_paths(const struct hf_status_input *input, json_t *list, uint8_t node)
{
    struct hf_strbuf HF_STRBUF_CLEANUP whose;
    struct hf_strbuf HF_STRBUF_CLEANUP down;
    const char *name = hf_name_node(&input->state->spec, node);
    char hint[HF_ERROR_TEXT_MAX];
    hf_strbuf_init(&whose);
    hf_strbuf_init(&down);
    const json_t *worst = gather(json_object_get(hf_status_notes_of(input, node), "paths"),
                                 others_have_more(input, node), &whose, &down);
    if (!worst || !whose.length)
        return;
    long long working = hf_json_int(worst, "working"), count = hf_json_int(worst, "count");
    json_t *warning =
        working == count
            ? hf_warning(list, HF_WARNING_PATH_DOWN,
                         "%s has only one path to the disks of %s, while other nodes have more",
                         name, whose.data)
            : hf_warning(list, HF_WARNING_PATH_DOWN,
                         "%s has lost %lld of %lld paths to the disks of %s (%s): %s", name,
                         count - working, count, whose.data,
                         down.length ? down.data : "no longer listed by multipath",
                         working > 1 ? "I/O continues on the remaining paths"
                         : working   ? "I/O continues on the last path, without redundancy"
                                     : "the node cannot read or write those disks");
    (void)snprintf(hint, sizeof(hint),
                   "On %s, run `multipath -ll`, then check the path's cable, switch and array "
                   "port. A repaired path is used again automatically. If you removed the path "
                   "permanently, run: systemctl restart holdfastd",
                   name);
    hf_warning_hint(warning, hint);
    (void)json_object_set_new(warning, "paths", json_integer(count));
    (void)json_object_set_new(warning, "working", json_integer(working));
    (void)json_object_set_new(warning, "node", hf_json_node(&input->state->spec, node));
}
