/*
 * Sections that are read beside the others. Most of their time is waiting: for the network, a power
 * switch, a server. By a process and not a thread, for some become another user meanwhile.
 * Where there is none to be had, and in tests, they are read in their turn.
 */
#include <stdio.h>

#include "validate/facts_impl.h"

#define LAST_WORDS_MS 2000u /* after its own programs were ended */

static int tell(void *user, int out)
{
    const struct hf_facts_aside *aside = user;
    json_t *facts = json_object();
    if (!facts)
        return 1;
    aside->put(facts, aside->source, aside->spec);
    char *text = json_dumps(facts, JSON_COMPACT);
    return !text || dprintf(out, "%s", text) < 0;
}

void hf_facts_aside_begin(struct hf_facts_aside *aside)
{
    const struct hf_child_spec spec = {
        .run = tell, .user = aside, .fd = HF_CHILD_PIPE, .flags = HF_CHILD_INHERIT | HF_CHILD_TIED};
    aside->child.pid = 0;
    if (!aside->source->run && !aside->source->root[0])
        (void)hf_child_spawn(&spec, &aside->child);
}

void hf_facts_aside_end(struct hf_facts_aside *aside, json_t *facts)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    json_t *found = NULL;
    hf_strbuf_init(&out);
    if (!aside->child.pid)
        aside->put(found = json_object(), aside->source, aside->spec);
    else if (hf_child_finish(&aside->child, aside->source->until_ms + LAST_WORDS_MS, &out) == 0)
        found = json_loads(out.data, JSON_ALLOW_NUL, NULL);
    (void)json_object_update_recursive(facts, found); /* two may have parts of one section */
    json_decref(found);
}
