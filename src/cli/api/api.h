/*
 * api.h - a request as for the control socket, answered with the judgement of the command line.
 *
 * A "line" is the last line of an answer, {"ok":...}, and is the caller's; NULL: memory ran out.
 * Events before it go to standard output as they come.
 */
#ifndef HF_CLI_API_H
#define HF_CLI_API_H

#include <stdbool.h>

#include <jansson.h>

#include "base/strbuf.h"
#include "cli/plan/admit_plan.h"
#include "core/reason.h"
#include "daemon/control/parse.h"

json_t *hf_api_answer(const json_t *request);

/* False: it could not be written. */
bool hf_api_write(const json_t *line);

json_t *hf_api_no_memory(void);

/* ---- For the files of this folder ---- */

/* The daemon's line, or one that says why there is none. hf_api_ask takes request over, and is for
 * questions without events. */
json_t *hf_api_pass(const json_t *request);
json_t *hf_api_ask(json_t *request);

/* The daemon's lines to `export` and `status`. Returns NULL, or the line that says why not; release
 * *ret either way. */
struct hf_api_cluster {
    json_t *configuration, *status;
    const json_t *data; /* of status */
};
json_t *hf_api_cluster_get(struct hf_api_cluster *ret);
void hf_api_cluster_release(struct hf_api_cluster *cluster);

/* told.c: between the two, what this process and its children write to standard error is kept. The
 * second adds it to out. */
struct hf_api_told {
    int kept, before;
};
struct hf_api_told hf_api_told_begin(void);
void hf_api_told_end(struct hf_api_told *told, struct hf_strbuf *out);

/* plan.c */
json_t *hf_api_plan(const json_t *request);

/* A command that is judged before it is given. */
struct hf_api_command {
    json_t *request; /* for the daemon: without the fields that only `api` has */
    struct hf_control_request parsed;
    struct hf_options options;
    struct hf_admit_action action;
    struct hf_strbuf notes; /* what the checks had to say, and did not refuse for */
};

/* action.c: move, online, offline, drain, resume, remove, apply. */
json_t *hf_api_action(const json_t *request);

/* apply.c */
json_t *hf_api_apply(struct hf_api_command *command);
/* Resolves the host names in the text of an apply request. Returns NULL or an error. */
json_t *hf_api_resolve(json_t *request);

/* secrets.c: restores masked secrets in the text of an apply request. Returns NULL or an error. */
json_t *hf_api_keep_secrets(json_t *request);

/* judge.c: the answer to a dry run. Takes data over, and adds to it. */
json_t *hf_api_foretell(struct hf_api_command *command, const struct hf_api_cluster *cluster,
                        json_t *data);

/* NULL: it may be given, and *ret_admission (may become NULL) is for hf_api_give. Else the refusal.
 */
json_t *hf_api_admit(struct hf_api_command *command, json_t **ret_admission);

/* Gives it; takes admission over. */
json_t *hf_api_give(struct hf_api_command *command, json_t *admission);

/* foresee.c: the refusal that the daemon would answer with, as far as can be seen from outside;
 * NULL: none. The text of an apply is not looked at. */
json_t *hf_api_foresee(const struct hf_api_command *command, const struct hf_api_cluster *cluster);

/* Why node could not take instance and those that go with it, by room and by who is kept apart;
 * code HF_REASON_NONE: it could. Numbers, also in the reason, are those of input, which has only
 * what counts for a placement (hf_plan_input_stated). */
struct hf_reason hf_api_no_place(const struct hf_plan_input *input, unsigned instance,
                                 unsigned node);

/* clients.c: what it does to those who use the instances; the same in sentences is added to text.
 * NULL: that could not be worked out. */
json_t *hf_api_clients(const struct hf_api_command *command, const struct hf_api_cluster *cluster,
                       const struct hf_admit_plans *plans, struct hf_strbuf *text);

#endif
