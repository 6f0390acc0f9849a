/*
 * answer.h - from a request to an exit code: what every verb does with the daemon's answer.
 */
#ifndef HF_CLI_ANSWER_H
#define HF_CLI_ANSWER_H

#include <stdbool.h>

#include <jansson.h>

#include "base/error.h"
#include "base/strbuf.h"
#include "cli/exits.h"
#include "cli/output/terminal.h"
#include "daemon/control/roles.h"

/* Sends request, which it takes over. On HF_EXIT_OK *ret_reply is the reply (owned by the caller);
 * otherwise the failure has been told on standard error. */
int hf_answer_get(json_t *request, json_t **ret_reply);

/* Votes come and go one at a time, and the one before has to reach the disks of the others first:
 * whether the reply says that. Then it is gone, a moment has passed, and the same request is good
 * again. */
bool hf_answer_again(json_t **reply, unsigned *tries);

/* A daemon that was not restarted since an upgrade rejects the field "edits" of apply, and the
 * newer key names. If *reply says so, this compares the version itself, or sends the file with the
 * released names, and replaces *reply. Returns like hf_control_call. */
int hf_answer_for_older(const json_t *request, json_t **reply, struct hf_error *error);

/* A whole listing: sends request, which it takes over, and prints the reply's data, as JSON or as
 * show writes it for people. Returns the exit code; what went wrong has been told. */
typedef void (*hf_answer_show_fn)(const json_t *data, const struct hf_terminal *terminal,
                                  struct hf_strbuf *out);
int hf_answer_list(json_t *request, bool json, hf_answer_show_fn show);

/* Before a verb asks a question, gives advice or begins anything: HF_EXIT_NOT_PERMITTED, which has
 * been told, when status (the data of that answer) says that the caller has less than the role.
 * This only spares the caller the way: the daemon checks each request. */
int hf_answer_may(const json_t *status, enum hf_user_role needed);
bool hf_answer_lacks(const json_t *status, enum hf_user_role needed); /* tells nothing */

/* The same, and asks for the status. Whatever else is wrong is left to the verb's own request. */
int hf_answer_ask_may(enum hf_user_role needed);

/* Tells the failure of hf_control_stream on standard error; returns the exit code. */
int hf_answer_failed(int result, const struct hf_error *error);

/* Tells a refusal ({"ok":false,...}) on standard error; returns its exit code. */
int hf_answer_refused(const json_t *reply);

/* The text of a refusal: what, the driver's words, the nodes that were tried, what to do. */
void hf_answer_render(const json_t *error, const struct hf_terminal *terminal,
                      struct hf_strbuf *out);

/* The exit code of an error's code word. */
int hf_answer_exit(const char *code);

/* Prints the reply's data as JSON; complains when it could not be written. */
int hf_answer_print_json(const json_t *reply);

#define HF_ANSWER_UNCHANGED "unchanged: the cluster is already in the requested state."

/* Ends the output of a dry run and records its prediction. Returns the exit code. */
int hf_answer_dry_run(bool json, bool would_change);

/* Prints what was rendered; complains when it could not be written. */
int hf_answer_print(const struct hf_strbuf *out);

/* "holdfast VERB: ..." and the usage of the verb, on standard error. Returns HF_EXIT_USAGE. */
__attribute__((format(printf, 2, 3))) int hf_answer_usage(const char *verb, const char *format,
                                                          ...);

#endif
