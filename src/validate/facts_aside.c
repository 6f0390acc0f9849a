/*
 * Sections that are read beside the others. Most of their time is waiting: for the network, a power
 * switch, a server. By a process and not a thread, for some become another user meanwhile.
 * Where there is none to be had, and in tests, they are read in their turn.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "validate/facts_impl.h"

#define LAST_WORDS_MS 2000u /* after its own programs were ended */

static _Noreturn void tell(const struct hf_facts_aside *aside, pid_t parent, int out)
{
    json_t *facts = json_object();
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent || !facts)
        _exit(1);
    aside->put(facts, aside->source, aside->spec);
    char *text = json_dumps(facts, JSON_COMPACT);
    _exit(!text || dprintf(out, "%s", text) < 0);
}

void hf_facts_aside_begin(struct hf_facts_aside *aside)
{
    int ends[2];
    pid_t parent = getpid();
    aside->program = (struct hf_program){.pid = -1, .out = -1};
    if (aside->source->run || aside->source->root[0] || pipe2(ends, O_CLOEXEC) < 0)
        return;
    aside->program = (struct hf_program){.pid = fork(), .out = ends[0]};
    if (aside->program.pid == 0)
        tell(aside, parent, ends[1]);
    (void)close(ends[1]);
    if (aside->program.pid < 0)
        (void)close(ends[0]);
}

void hf_facts_aside_end(struct hf_facts_aside *aside, json_t *facts)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    json_t *found = NULL;
    hf_strbuf_init(&out);
    if (aside->program.pid < 0)
        aside->put(found = json_object(), aside->source, aside->spec);
    else if (hf_program_finish(&aside->program, aside->source->until_ms + LAST_WORDS_MS, &out) == 0)
        found = json_loads(out.data, JSON_ALLOW_NUL, NULL);
    (void)json_object_update_recursive(facts, found); /* two may have parts of one section */
    json_decref(found);
}
