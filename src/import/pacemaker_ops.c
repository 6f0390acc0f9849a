/*
 * pacemaker_ops.c - what was to follow the failure of an operation, and whether a resource was
 * watched at all. Holdfast decides both for a whole instance, Pacemaker for each resource: so
 * nothing is translated, and whatever would now go otherwise is told.
 */
#include <stdlib.h>
#include <string.h>

#include "import/pacemaker_impl.h"

#define UNWATCHED "set `health: {level: 0}`, which applies to the whole instance."
#define ELSEWHERE                                                                                  \
    "Set `failure: {restarts: 0}` to fail the instance over immediately. Other instances stay on " \
    "the node."
#define NO_HALT                                                                                    \
    "There is no equivalent setting: Holdfast restarts a failed instance, then moves it (see "     \
    "`failure` in `holdfast sample --all`). To ignore failed health checks, " UNWATCHED
#define KILLED "No action needed: a server that does not stop within stop_timeout is killed."

/* The first that fits. NULL = any. */
static const struct {
    const char *operation, *on_fail, *action;
    bool lost;
} reactions[] = {
    {"stop", "fence", KILLED, false},
    {"stop", "block", KILLED, false}, /* Pacemaker's default where it cannot fence */
    {"stop", NULL,
     "There is no equivalent setting: a server that does not stop within stop_timeout is killed.",
     true},
    {"monitor", "ignore",
     "Holdfast restarts or moves a failed instance. To ignore failed health checks, " UNWATCHED,
     true},
    {NULL, "fence", ELSEWHERE, true},
    {NULL, "standby", ELSEWHERE, true},
    {NULL, NULL, NO_HALT, true},
};

static bool fits(const char *wanted, const char *text)
{
    return !wanted || strcmp(wanted, text) == 0;
}

static json_int_t line_of(const json_t *object)
{
    return json_integer_value(json_object_get(object, "line"));
}

static void tell_on_fail(struct hf_importing *importing, const char *id, const json_t *operation)
{
    const char *name = hf_json_text(operation, "name"),
               *on_fail = hf_json_text(operation, "on-fail");
    size_t k = 0;
    if (!on_fail[0] || strcmp(on_fail, "restart") == 0)
        return;
    while (!fits(reactions[k].operation, name) || !fits(reactions[k].on_fail, on_fail))
        k++;
    (reactions[k].lost ? hf_import_lost : hf_import_left)(
        importing, id, line_of(operation), reactions[k].action,
        "on-fail=%s of the %s operation was not imported", on_fail, name);
}

/* With an interval of 0 it is asked once, whether the resource runs already. */
static bool is_watching(const json_t *operation)
{
    const char *interval = hf_json_text(operation, "interval");
    return hf_json_is(operation, "name", "monitor") &&
           (interval[0] != '0' || strtol(interval, NULL, 10) != 0);
}

/* Whether it was watched. */
static bool tell_part(struct hf_importing *importing, const struct hf_part *part)
{
    const char *id = hf_json_text(part->resource, "id");
    const json_t *disabled = NULL;
    json_t *operation = NULL;
    bool watched = false;
    size_t i = 0;
    json_array_foreach(json_object_get(part->resource, "operations"), i, operation)
    {
        if (hf_json_bool(operation, "enabled")) {
            watched |= is_watching(operation);
            tell_on_fail(importing, id, operation);
        } else if (is_watching(operation)) {
            disabled = operation;
        }
    }
    if (!watched && disabled)
        hf_import_lost(importing, id, line_of(disabled),
                       "Holdfast monitors the resource, and restarts or moves it on failure. To "
                       "ignore failed health checks, " UNWATCHED,
                       "enabled=false of the monitor operation was not imported");
    else if (!watched && hf_part_is_engine(part->role))
        hf_import_left(importing, id, line_of(part->resource),
                       "No action needed. To ignore failures as Pacemaker did, " UNWATCHED,
                       "the resource had no monitor operation; Holdfast will monitor it, and "
                       "restart or move it on failure");
    return watched;
}

void hf_import_tell_operations(struct hf_importing *importing)
{
    bool watched = false;
    for (unsigned p = 0; p < importing->part_count; p++)
        if (importing->parts[p].role <= HF_PART_ADDRESS) /* the others are told as a whole */
            watched |= tell_part(importing, &importing->parts[p]);
    if (watched)
        hf_import_left(importing, "monitor", 0,
                       "No action needed: each engine type has a built-in health check. To tune "
                       "it, see `health` in `holdfast sample --all`.",
                       "the settings of monitor operations were not imported");
}
