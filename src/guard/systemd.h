/*
 * systemd.h - asks and tells systemd, through systemctl and systemd-run, each with a deadline.
 */
#ifndef HF_GUARD_SYSTEMD_H
#define HF_GUARD_SYSTEMD_H

#include "base/child.h"
#include "guard/facts.h"

struct hf_guard_job {
    struct hf_child child;
    int64_t until_ms;
};

/* Of all rules, in their order. */
bool hf_guard_look(const struct hf_guard_settings *settings, struct hf_guard_shown *ret,
                   struct hf_error *error);

/* Runs `systemctl VERB UNIT` and waits for it. */
bool hf_guard_systemctl_wait(const char *verb, const char *unit, struct hf_error *error);

/* These return 0 or a negative errno. */
int hf_guard_systemctl(struct hf_guard_job *job, const char *verb, const struct hf_guard_rule *rule,
                       bool waits);
/* An application's own, in a unit of its own: outside the guard's sandbox, and one at a time for
 * each rule, also across a restart of the guard. */
int hf_guard_command(struct hf_guard_job *job, const json_t *words, const char *user,
                     const struct hf_guard_rule *rule);

/* Whether it is over; after its deadline it is ended. Then error is "" if it went well. */
bool hf_guard_job_over(struct hf_guard_job *job, int64_t now_ms, struct hf_error *error);

#endif
