/* patch.h - the parts of `holdfast patch`. */
#ifndef HF_CLI_PATCH_H
#define HF_CLI_PATCH_H

#include <stdbool.h>

#include <jansson.h>

#include "base/strbuf.h"
#include "cli/output/terminal.h"
#include "core/patch.h"

/* verdict.c. Of one node, or of all (NULL) in the order of a run: a list of {"node", "code",
 * "text", "reboot", "moves"}; code: HF_EXIT_OK, or why the run would stop there. NULL: the cluster
 * cannot be asked, which has been told, and *ret_code says how. */
json_t *hf_patch_verdicts(const char *node, const struct hf_patch_terms *terms, int *ret_code);

/* show.c: the data of the verb patch. */
void hf_patch_show_status(const json_t *data, const struct hf_terminal *terminal,
                          struct hf_strbuf *out);
void hf_patch_show_report(const json_t *data, const struct hf_terminal *terminal,
                          struct hf_strbuf *out);

/* work.c: carries out the order that lies there. An exit code. */
int hf_patch_work(const char *state_dir);

/* run.c. Both return the exit status, 128 + a signal, or a negative errno. */
/* What a program prints; what it complains of goes to standard error. */
int hf_patch_capture(const char *const argv[], struct hf_strbuf *out);
/* A line for the shell. What it prints goes to standard error, a file; its last words to said. */
int hf_patch_shell(const char *command, struct hf_strbuf *said);

/* packages.c */
/* Name -> version of what is installed; NULL = neither dpkg nor rpm tells. */
json_t *hf_patch_installed(void);
/* [name, before, after] of each that differs, by name; null = not installed. */
json_t *hf_patch_changes(const json_t *before, const json_t *after);
/* Whether one of them is in use until the computer is started anew. */
bool hf_patch_wants_reboot(const json_t *changes);

/* managers.c */
struct hf_patch_update {
    char name[128], from[128], to[128];
};

struct hf_patch_manager {
    const char *name;
    const char *distributions; /* pattern for ID and ID_LIKE in os-release(5) */
    bool rpm;
    const char *update;   /* shell command */
    const char *list[10]; /* prints the pending updates */
    bool (*parse)(const char *line, struct hf_patch_update *ret);
};

/* Returns this node's package manager, never NULL. */
const struct hf_patch_manager *hf_patch_manager(void);
/* Returns whether the package manager asks for a reboot. */
bool hf_patch_reboot_requested(void);
/* Returns the pending updates in the format of hf_patch_changes, or NULL if they are unknown. */
json_t *hf_patch_pending(void);

#endif
