/*
 * verbs.h - the table of what holdfast can do; a file per verb.
 *
 * Usage, help, man pages and the completion of shells are all made from it (pages/). Words in
 * capitals say what is to be put in their place, and completion goes by them: INSTANCE, NODE, FILE
 * and VERB are offered; any other one is not.
 */
#ifndef HF_CLI_VERBS_H
#define HF_CLI_VERBS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/strbuf.h"

struct hf_verb_option {
    const char *name;   /* "--watch" */
    const char *letter; /* "-w"; NULL = none */
    const char *value;  /* "FILE"; NULL = takes none */
    const char *text;   /* what it does */
};

/* The sections of `holdfast help --all`, in order. */
enum hf_verb_task {
    HF_TASK_MONITOR,
    HF_TASK_OPERATE,
    HF_TASK_MAINTAIN,
    HF_TASK_REPLICATE,
    HF_TASK_BACK_UP,
    HF_TASK_RECOVER,
    HF_TASK_SET_UP,
    HF_TASK_CONFIGURE,
    HF_TASK_TEST,
    HF_TASK_OTHER,
    HF_TASKS
};

struct hf_verb {
    const char *name;
    enum hf_verb_task task;
    bool everyday;         /* `holdfast --help` lists it */
    const char *alias_of;  /* an alias works, but only this command is listed; NULL = no alias */
    const char *arguments; /* as in a usage line */
    const char *summary;   /* one line */
    const struct hf_verb_option *options; /* ends with a row without name; NULL = none */
    const char *words[2];                 /* its arguments in order: "INSTANCE", "this|that" */
    const char *note;                     /* below the options; NULL = none */
    int (*run)(int argc, char **argv);    /* argv[0] is the verb; returns an exit code */
};

const struct hf_verb *hf_verbs(size_t *ret_count);

/* NULL when there is none of that name. */
const struct hf_verb *hf_verbs_find(const char *name);

/* The one that was meant, most likely, but never an alias; NULL when none is near. */
const struct hf_verb *hf_verbs_nearest(const char *name);

const char *hf_verb_task_title(enum hf_verb_task task);

/* Indented lines from pages/prose/NAME.txt, or "". pages/examples.py generates this function. */
const char *hf_verb_examples(const char *name);

/* Appends what `holdfast help VERB` says. */
void hf_verb_help(const struct hf_verb *verb, struct hf_strbuf *out);

#define VERB(name, function, ...) int function(int argc, char **argv);
#include "cli/verbs.def"
#undef VERB

#endif
