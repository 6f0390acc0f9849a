/*
 * agent.h - one OCF resource agent, and calls of its actions.
 *
 * Happy path: hf_ocf_agent_init makes the environment that the standard wants (OCF_ROOT,
 * OCF_RESKEY_* from the settings of the file); hf_ocf_call runs one action in the instance's cgroup
 * and returns the agent's exit code. Its output goes to a log beside those of other engines.
 * Each call is told what agents expect of Pacemaker beyond the standard: its action, the time that
 * it really has (they plan by it when to use force), and its interval. A monitor with the interval
 * 0 is a probe: "is anything of it here?", at which agents take what is broken for stopped.
 * Failure modes: an agent that is not installed, a setting that is none -> init fails with a text;
 * a call that does not end in time -> -ETIMEDOUT, and the agent is killed; what it had started is
 * left to the caller, who can empty the cgroup.
 *
 * No shell of ours is involved; most agents are shell scripts themselves.
 */
#ifndef HF_DRIVER_OCF_AGENT_H
#define HF_DRIVER_OCF_AGENT_H

#include <limits.h>
#include <sys/types.h>

#include "base/error.h"
#include "base/strbuf.h"
#include "driver/driver.h"
#include "driver/process/command.h"

/* Exit codes of the standard, as far as they are told apart here. */
enum hf_ocf_code {
    HF_OCF_SUCCESS = 0,
    HF_OCF_ERR_GENERIC = 1,
    HF_OCF_ERR_ARGS = 2,
    HF_OCF_ERR_UNIMPLEMENTED = 3,
    HF_OCF_ERR_PERM = 4,
    HF_OCF_ERR_INSTALLED = 5,
    HF_OCF_ERR_CONFIGURED = 6,
    HF_OCF_NOT_RUNNING = 7,
    HF_OCF_RUNNING_PROMOTED = 8,
    HF_OCF_FAILED_PROMOTED = 9,
    HF_OCF_DEGRADED = 190, /* it serves, and is likelier to fail than it should be */
    HF_OCF_DEGRADED_PROMOTED = 191,
};

/* Among the settings, and no parameter: how thorough the recurring monitor is. */
#define HF_OCF_CHECK_LEVEL "OCF_CHECK_LEVEL"

#define HF_OCF_ENVIRONMENT_MAX (HF_DRIVER_SETTINGS_COUNT_MAX + 16u)
#define HF_OCF_TEXT_MAX (HF_DRIVER_SETTINGS_MAX + HF_OCF_ENVIRONMENT_MAX * sizeof("OCF_RESKEY_"))

struct hf_ocf_agent {
    const char *instance;
    char path[PATH_MAX];
    char log[PATH_MAX];
    off_t log_offset;           /* where the lines of the newest call begin */
    char text[HF_OCF_TEXT_MAX]; /* what environment points into */
    size_t used;
    const char *environment[HF_OCF_ENVIRONMENT_MAX + 1];
    unsigned count;
    unsigned check_level;
    bool check_level_stated;
};

/* "/usr/lib/ocf"; a test has its own. */
extern const char *hf_ocf_root;

/* -ENOENT: the agent is not installed on this node. -EINVAL: a setting is none. */
int hf_ocf_agent_init(struct hf_ocf_agent *agent, const struct hf_driver_request *request,
                      struct hf_error *error);

/* The caller lets it run until until_ms at least. interval_ms: of a recurring monitor, else 0. */
int hf_ocf_begin(struct hf_ocf_agent *agent, const char *action, uint32_t interval_ms,
                 uint64_t until_ms, struct hf_child *ret);
int hf_ocf_call(struct hf_ocf_agent *agent, const char *action, uint64_t until_ms);

/* What the standard calls an exit code; for a negative errno what that says. */
const char *hf_ocf_code_text(int code);

/* "start: not installed (5): no binary /usr/bin/x", from what the newest call said of itself. */
void hf_ocf_explain(const struct hf_ocf_agent *agent, const char *action, int code, char *text,
                    size_t size);

/* The time that the agent's own metadata advises for an action; 0 = it does not say. False: it
 * had not answered by until_ms. */
bool hf_ocf_advised_ms(struct hf_ocf_agent *agent, const char *action, uint64_t until_ms,
                       uint32_t *ret);

/* The same, out of a text of metadata: total on any text. Of several the longest, up to this depth.
 */
uint32_t hf_ocf_metadata_timeout_ms(const char *metadata, const char *action, unsigned depth);

/* The value of HF_OCF_CHECK_LEVEL, up to the end of its line. False: it is none. */
bool hf_ocf_parse_level(const char *text, unsigned *ret);

/* Adds a line for each setting that the agent's metadata does not list, and for each that it
 * requires in vain. Returns 0, or a negative errno when the agent does not tell. */
int hf_ocf_try_settings(struct hf_ocf_agent *agent, const char *settings, uint64_t until_ms,
                        struct hf_strbuf *out);

/* The same, out of a text of metadata; nothing where that has no list of parameters. */
void hf_ocf_metadata_settings(const char *metadata, const char *settings, struct hf_strbuf *out);

#endif
