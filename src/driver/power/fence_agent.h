/*
 * fence_agent.h - runs a fence agent, one of the fence-agents package or like them.
 *
 * Its documented interface: options and action as "name=value" lines on standard input; exit
 * status 0 = done, or on; 2 = off (of `status`); anything else = it failed.
 */
#ifndef HF_DRIVER_FENCE_AGENT_H
#define HF_DRIVER_FENCE_AGENT_H

#include <stdbool.h>
#include <stdint.h>

#include "driver/power/fence_kind.h"
#include "driver/power/fence_options.h"

enum hf_agent_answer {
    HF_AGENT_DONE, /* status: it is on */
    HF_AGENT_OFF,  /* status only */
    HF_AGENT_FAILED,
    HF_AGENT_LATE
};

struct hf_agent {
    const char *program; /* a name in /usr/sbin, or a path */
    struct hf_fence_options options;
    char said[160]; /* its last line, clean and without secrets; "" = nothing */
};

/* Runs it until then at the latest. */
enum hf_agent_answer hf_agent_ask(struct hf_agent *agent, const char *action, uint64_t until_ms);

/* What it is: it is asked for its metadata, without any option. ret_status: NULL, or what it says
 * to `status`, which is asked side by side, for a takeover waits for both. False: it came to no end
 * by itself, or could not be started, and nothing is known of it. */
bool hf_agent_meet(struct hf_agent *agent, uint64_t until_ms, struct hf_agent_traits *ret,
                   enum hf_agent_answer *ret_status);

/* What its `list` calls the outlet (`plug` or `port`) of its options: "3,db1". "" = it has no such
 * option, or the list no such line. False: it gives no list. */
bool hf_agent_outlet(struct hf_agent *agent, uint64_t until_ms, char *ret, size_t size);

/* The path that a program is looked for at. */
void hf_agent_path(const char *program, char *path, size_t room);

#endif
