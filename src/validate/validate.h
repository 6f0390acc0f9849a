/*
 * validate.h - what speaks for and against a cluster: the rules over the facts of its nodes.
 *
 * Pure: the rules read the facts (facts.h) and the specification, and nothing else. The same input
 * gives the same outcome. Every check is one row of a table: id, title, why it matters, what to
 * do, and what it looks at. docs/reference/validation.md lists them.
 */
#ifndef HF_VALIDATE_VALIDATE_H
#define HF_VALIDATE_VALIDATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "core/spec.h"

/* From harmless to bad; a check has the worst of what it saw. */
enum hf_result { HF_RESULT_PASS, HF_RESULT_NOT_RUN, HF_RESULT_WARNING, HF_RESULT_FAIL };
#define HF_RESULTS 4u

/* "pass", "not-run", "warning", "fail". */
const char *hf_result_word(enum hf_result result);

#define HF_SEEN_MAX 448u

/* One thing that was seen. */
struct hf_seen {
    enum hf_result result;
    char node[HF_NAME_MAX]; /* "" = of the cluster, or the configuration */
    char text[HF_SEEN_MAX];
    bool inapplicable; /* not-run because there is nothing to check */
    struct hf_seen_about {
        char instance[HF_NAME_MAX]; /* "" = none */
        bool companion;             /* concerns a companion service of the instance */
        bool partial; /* other nodes can still run the instance, so apply only warns */
        bool port;    /* another process listens on the instance's port */
    } about;
};

struct hf_validate_input {
    const struct hf_spec *spec; /* without a configuration: names of nodes only */
    bool configured;            /* the specification was stated, not made up from the facts */
    bool from_file;             /* it is not the configuration in force */
    const json_t *facts[HF_NODES_MAX]; /* by slot; NULL = none: see missing */
    const char *missing[HF_NODES_MAX]; /* why there are none; NULL = "the node was not queried" */
    const json_t *status;              /* answer of the daemon's `status`; NULL = no cluster runs */
    const json_t *alerts;              /* answer of its `alerts`; NULL = none */
    json_int_t now_ms;                 /* wall clock of who asks, ms since 1970 */
};

struct hf_run;

/* A row. It looks at one of these, and says what it saw (rules.h). */
struct hf_check {
    const char *id;     /* "network.mtu": the category is what stands before the dot */
    const char *title;  /* what holds when it passes */
    const char *why;    /* why that matters */
    const char *advice; /* what to do when it does not hold */

    const char *section; /* of the facts, for node and owner: a node without it did not run */
    void (*node)(struct hf_run *run, unsigned n, const json_t *facts); /* each node */
    /* each node that may own an instance */
    void (*owner)(struct hf_run *run, const struct hf_instance_spec *instance, unsigned n,
                  const json_t *facts);
    /* each disk of the configuration: instance NULL = the witness; nodes: who must have it */
    void (*disk)(struct hf_run *run, const struct hf_instance_spec *instance,
                 const struct hf_disk_spec *disk, uint64_t nodes);
    struct {
        const char *key, *what; /* the facts that such a function looks at, and what they are */
    } facts[2];
    bool by_lun; /* disk is called for each LUN below a volume */
    /* each disk as each of those nodes has it; who: the name of its instance */
    void (*disk_there)(struct hf_run *run, const char *who, const char *device, unsigned n,
                       const json_t *fact);
    struct {
        const char *path; /* a fact that is the same on all nodes, or else: */
        const char *what;
        enum hf_result differs;
    } alike;
    void (*run)(struct hf_run *run); /* whatever it wants */
};

/* All checks, grouped by category. */
const struct hf_check *hf_checks(size_t *ret_count);

/* Length of the category in an id. */
size_t hf_check_category(const struct hf_check *check);

/* Whether a word of --only ("network", "network.mtu", "mtu") means the check. */
bool hf_check_matches(const struct hf_check *check, const char *word, size_t length);

/* Whether the check is about what `--storage` tries. */
bool hf_check_is_trial(const struct hf_check *check);

/* Whether the disks of the instance may be tried: it is offline, and no node mounts them. False:
 * why says why not. */
bool hf_validate_may_try(const struct hf_validate_input *input,
                         const struct hf_instance_spec *instance, char *why, size_t size);

struct hf_outcome {
    const struct hf_check *check;
    enum hf_result result;
    size_t n_seen;
    struct hf_seen *seen;         /* owned; hf_outcome_release */
    char advice[2 * HF_SEEN_MAX]; /* for just what was seen; "" = that of the check */
};

/* Whether there was anything to check. A check that applies and could not run counts. */
bool hf_outcome_applies(const struct hf_outcome *outcome);

/* The worst result of the findings that apply; not-run if none does. */
enum hf_result hf_outcome_applicable_result(const struct hf_outcome *outcome);

/* What to do about it. */
const char *hf_outcome_advice(const struct hf_outcome *outcome);

/* Runs one check. 0 or -ENOMEM. */
int hf_check_run(const struct hf_check *check, const struct hf_validate_input *input,
                 struct hf_outcome *ret);
void hf_outcome_release(struct hf_outcome *outcome);

#endif
