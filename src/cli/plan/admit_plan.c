#include "cli/plan/admit_plan.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/json.h"
#include "base/members_json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/plan/admit_lacks.h"
#include "cli/plan/source.h"
#include "cli/progress.h"
#include "cli/spec_text.h"

/* A quarter of what `holdfast plan` takes: whether a loss is carried is found first, and the rest,
 * how few moves it takes and how full nodes get, is not asked here. */
#define STEPS 25000000u

struct work {
    uint64_t until_ms; /* of hf_monotonic_ms */
    struct hf_progress progress;
    const char *doing;
    bool drains;
    unsigned rejoins; /* the `group` of a member that is brought online; 0 = none */
    bool supposed;    /* as of struct hf_admit_plans */
    bool bares;       /* likewise */
    bool stands_in;   /* likewise */
    struct hf_plan_input *now, *then;
    const char *in_force; /* the configuration's text, while it is gathered; NULL: there is none */
};

/* ---- What the cluster is like ---- */

/* A daemon that is not there, or refuses, does so again when the action itself is sent. */
static enum hf_admit_result fetch(const struct work *work, const char *verb, json_t **ret)
{
    struct hf_error error = {0};
    json_t *request = json_pack("{s:s}", "verb", verb);
    int r = hf_control_stream(request, hf_left_ms(work->until_ms), NULL, NULL, ret, &error);
    json_decref(request);
    if (r == HF_CLIENT_TIMED_OUT)
        return HF_ADMIT_LATE;
    return r == 0 && hf_json_bool(*ret, "ok") ? HF_ADMIT_PLANNED : HF_ADMIT_NOTHING;
}

/* The next in line is who `status` says; the coordinator may know better, which moves nothing in
 * the verdict: what runs may be moved to make room. */
static int target_of(const json_t *status, const struct hf_admit_action *action,
                     const struct hf_plan_input *input)
{
    size_t i = 0;
    json_t *one = NULL;
    if (action->options->argument_count == 2)
        return hf_plan_find_node(input, action->options->arguments[1]);
    json_array_foreach(json_object_get(json_object_get(status, "data"), "instances"), i, one)
    {
        if (hf_json_is(one, "name", action->options->arguments[0]))
            return hf_plan_find_node(input, hf_json_text(one, "next"));
    }
    return HF_PLAN_NOWHERE;
}

/* ---- What the action leaves ---- */

static enum hf_admit_result act_move(struct work *work, const json_t *status,
                                     const struct hf_admit_action *action)
{
    int i = hf_plan_find_instance(work->now, action->options->arguments[0]);
    int n = target_of(status, action, work->now);
    if (i < 0 || n < 0 || hf_plan_is_member(work->now, (unsigned)i) ||
        work->now->instances[i].now < 0 || work->now->instances[i].now == n ||
        !work->now->nodes[n].in_service)
        return HF_ADMIT_NOTHING;
    /* It ends up there only if that node could run it after all; else the daemon says why not. */
    struct hf_plan_instance *moved = &work->then->instances[i];
    work->supposed = moved->unable >> n & 1;
    moved->owners |= moved->unable & UINT64_C(1) << n;
    moved->unable &= ~moved->owners;
    hf_plan_act_move(work->then, (unsigned)i, (unsigned)n);
    return HF_ADMIT_PLANNED;
}

static enum hf_admit_result act_wanted(struct work *work, const struct hf_admit_action *action,
                                       bool wanted)
{
    int i = hf_plan_find_instance(work->now, action->options->arguments[0]);
    if (i < 0 || work->now->instances[i].wanted == wanted)
        return HF_ADMIT_NOTHING;
    hf_plan_act_wanted(work->then, (unsigned)i, wanted);
    if (wanted && hf_plan_is_member(work->now, (unsigned)i))
        work->rejoins = work->now->instances[i].group;
    return HF_ADMIT_PLANNED;
}

static enum hf_admit_result act_drain(struct work *work, const struct hf_admit_action *action)
{
    int n = hf_plan_find_node(work->now, action->options->arguments[0]);
    if (n < 0 || !work->now->nodes[n].in_service)
        return HF_ADMIT_NOTHING;
    work->drains = true;
    hf_plan_act_drain(work->then, (unsigned)n);
    return HF_ADMIT_PLANNED;
}

static enum hf_admit_result act_resume(struct work *work, const struct hf_admit_action *action)
{
    int n = hf_plan_find_node(work->now, action->options->arguments[0]);
    if (n < 0 || work->now->nodes[n].in_service)
        return HF_ADMIT_NOTHING;
    work->then->nodes[n].in_service = work->then->nodes[n].up;
    return HF_ADMIT_PLANNED;
}

/* node remove */
static enum hf_admit_result act_remove(struct work *work, const struct hf_admit_action *action)
{
    int n = hf_plan_find_node(work->now, action->options->arguments[1]);
    if (n < 0 || work->now->n_nodes < 2)
        return HF_ADMIT_NOTHING;
    hf_plan_act_remove(work->then, (unsigned)n);
    return HF_ADMIT_PLANNED;
}

/* Whether the file has a witness that the cluster does not have: another one, or the first. */
static bool brings_witness(const json_t *cluster, const struct hf_admit_action *action)
{
    struct hf_spec *spec = NULL;
    const char *disk = hf_json_text(json_object_get(cluster, "witness_disk"), "disk");
    const char *host = hf_json_text(json_object_get(cluster, "witness_host"), "host");
    bool known = disk[0] || host[0] || !hf_json_bool(cluster, "witness");
    if (!known || hf_spec_as_it_is(action->verb, action->name, action->text, action->length,
                                   &spec) != HF_EXIT_OK)
        return false;
    const struct hf_cluster_spec *to = &spec->cluster;
    bool brings = (to->witness_disk[0] && strcmp(to->witness_disk, disk) != 0) ||
                  (to->witness_host[0] && strcmp(to->witness_host, host) != 0);
    free(spec);
    return brings;
}

/* What is in both files stays where it is and as wanted as it is; a witness that comes votes. */
static enum hf_admit_result act_apply(struct work *work, const json_t *status,
                                      const struct hf_admit_action *action)
{
    json_t *data = json_object_get(status, "data");
    if (hf_plan_from_text(action->name, action->text, action->length, work->in_force, work->then) !=
        HF_EXIT_OK)
        return HF_ADMIT_FAILED;
    if (work->in_force)
        hf_admit_forget_lacks(work->in_force, action, data);
    hf_plan_take_status(data, work->then);
    work->then->witness |= brings_witness(json_object_get(data, "cluster"), action);
    return HF_ADMIT_PLANNED;
}

/* A copy by its name, which was promoted. */
static bool stands_in(const json_t *copy, const char *name)
{
    const char *role = json_string_value(json_object_get(copy, "role"));
    const char *source = json_string_value(json_object_get(copy, "source"));
    return role && source && strcmp(role, "primary") == 0 && strcmp(source, name) != 0;
}

static enum hf_admit_result act_by_verb(struct work *work, const json_t *status,
                                        const struct hf_admit_action *action)
{
    if (strcmp(action->verb, "move") == 0)
        return act_move(work, status, action);
    if (strcmp(action->verb, "drain") == 0)
        return act_drain(work, action);
    if (strcmp(action->verb, "resume") == 0)
        return act_resume(work, action);
    if (strcmp(action->verb, "node") == 0)
        return act_remove(work, action);
    if (action->text)
        return act_apply(work, status, action);
    const json_t *all = json_object_get(json_object_get(status, "data"), "instances");
    const json_t *copy =
        json_object_get(hf_json_instance_or_member(all, action->options->arguments[0]), "copy");
    const char *role = json_string_value(json_object_get(copy, "role"));
    if (role && strcmp(role, "kept") == 0)
        return HF_ADMIT_NOTHING;
    work->bares = strcmp(action->verb, "offline") == 0 && hf_json_bool(copy, "needed");
    work->stands_in =
        strcmp(action->verb, "offline") == 0 && stands_in(copy, action->options->arguments[0]);
    return act_wanted(work, action, strcmp(action->verb, "online") == 0);
}

static enum hf_admit_result act(struct work *work, const json_t *configuration,
                                const json_t *status, const struct hf_admit_action *action)
{
    work->in_force = hf_json_text(json_object_get(configuration, "data"), "text");
    *work->then = *work->now;
    enum hf_admit_result result = act_by_verb(work, status, action);
    return result == HF_ADMIT_NOTHING && action->always ? HF_ADMIT_PLANNED : result;
}

/* What a new cluster has of a configuration is too little for a file. Nothing is served by it that
 * could be harmed: it counts as what the file makes of it, before the first instance. */
static enum hf_admit_result act_first(struct work *work, const json_t *status,
                                      const struct hf_admit_action *action)
{
    enum hf_admit_result result = act_apply(work, status, action);
    if (result == HF_ADMIT_PLANNED) {
        *work->now = *work->then;
        work->now->n_instances = 0;
    }
    return result;
}

static bool serves_nothing(const json_t *status)
{
    const json_t *instances = json_object_get(json_object_get(status, "data"), "instances");
    return json_is_array(instances) && json_array_size(instances) == 0;
}

static enum hf_admit_result gather(struct work *work, const struct hf_admit_action *action)
{
    json_t *configuration = NULL;
    json_t *status = NULL;
    enum hf_admit_result result = fetch(work, "export", &configuration);
    if (result == HF_ADMIT_PLANNED)
        result = fetch(work, "status", &status);
    bool configures = action->text || strcmp(action->verb, "node") == 0;
    if (hf_answer_lacks(json_object_get(status, "data"),
                        configures ? HF_ROLE_ADMINISTER : HF_ROLE_OPERATE))
        result = HF_ADMIT_NOTHING;
    if (result == HF_ADMIT_PLANNED && action->text && serves_nothing(status))
        result = act_first(work, status, action);
    else if (result == HF_ADMIT_PLANNED &&
             hf_plan_from_replies(configuration, status, work->now) != HF_EXIT_OK)
        result = HF_ADMIT_FAILED;
    else if (result == HF_ADMIT_PLANNED)
        result = act(work, configuration, status, action);
    json_decref(configuration);
    json_decref(status);
    return result;
}

/* ---- The plans ---- */

static bool on_progress(void *user, unsigned done, unsigned total)
{
    struct work *work = user;
    hf_progress_count(&work->progress, work->doing, done, total, "losses");
    return hf_monotonic_ms() < work->until_ms;
}

/* A returning member restores its instance's configured commit rule, under which a failure may
 * block commits. That needs no confirmation, but an effect on another instance does. */
static bool affects_others(const struct hf_admit_plans *plans, unsigned group)
{
    for (unsigned w = 0; w < plans->compared.n_worse; w++) {
        const struct hf_plan_case *loss = &plans->after->cases[plans->compared.worse[w].number];
        for (unsigned k = 0; k < loss->n_left_out; k++) {
            unsigned i = loss->left_out[k].instance;
            if (i + 1 != group && plans->then->instances[i].group != group)
                return true;
        }
    }
    return false;
}

static enum hf_admit_result make(struct work *work, struct hf_admit_plans *ret)
{
    bool pairs = hf_plan_wants_pairs(work->now) || hf_plan_wants_pairs(work->then);
    struct hf_plan_options options = {
        .steps = STEPS, .no_pairs = !pairs, .progress = on_progress, .user = work};
    work->progress = hf_progress_begin();
    work->doing = "checking the current failure tolerance";
    int r = hf_plan_make(work->now, &options, &ret->before);
    work->doing = "checking failure tolerance after the change";
    if (r == 0)
        r = hf_plan_make(work->then, &options, &ret->after);
    hf_progress_end(&work->progress);
    if (r < 0)
        return r == -ECANCELED ? HF_ADMIT_LATE : HF_ADMIT_FAILED;
    hf_plan_compare(ret->before, ret->after, &ret->compared);
    if (work->rejoins && !affects_others(ret, work->rejoins)) {
        ret->compared.n_worse = 0;
        ret->compared.breaks_rule = false;
    }
    ret->routine = work->drains;
    for (unsigned k = 0; k < ret->compared.n_worse; k++)
        ret->routine &= hf_plan_is_maintenance_risk(
            ret->after, &ret->after->cases[ret->compared.worse[k].number]);
    if (work->now->n_instances == 0)
        ret->compared.moves_more = -1; /* than nothing: that is no news */
    return HF_ADMIT_PLANNED;
}

enum hf_admit_result hf_admit_plan(const struct hf_admit_action *action, struct hf_admit_plans *ret)
{
    int given_ms = action->options->timeout_s * 1000;
    *ret = (struct hf_admit_plans){.budget_ms = given_ms < HF_ADMIT_BUDGET_MS ? given_ms
                                                                              : HF_ADMIT_BUDGET_MS};
    struct work work = {.until_ms = hf_monotonic_ms() + (uint64_t)ret->budget_ms,
                        .now = malloc(sizeof(*work.now)),
                        .then = malloc(sizeof(*work.then))};
    enum hf_admit_result result = HF_ADMIT_FAILED;
    if (work.now && work.then)
        result = gather(&work, action);
    if (result == HF_ADMIT_PLANNED) {
        ret->supposed = work.supposed;
        ret->bares = work.bares;
        ret->stands_in = work.stands_in;
        ret->partly = action->partly;
        ret->now = work.now;
        ret->then = work.then;
        return make(&work, ret);
    }
    free(work.now);
    free(work.then);
    return result;
}

enum hf_admit_result hf_admit_plan_alone(const struct hf_admit_action *action,
                                         struct hf_admit_plans *ret)
{
    *ret = (struct hf_admit_plans){0};
    struct work work = {.until_ms = UINT64_MAX,
                        .doing = "planning",
                        .progress = hf_progress_begin(),
                        .then = malloc(sizeof(*work.then))};
    enum hf_admit_result result = HF_ADMIT_FAILED;
    if (work.then && hf_plan_from_text(action->name, action->text, action->length, NULL,
                                       work.then) != HF_EXIT_OK) {
        result = HF_ADMIT_NOTHING;
    } else if (work.then) {
        struct hf_plan_options options = {
            .no_pairs = !hf_plan_wants_pairs(work.then), .progress = on_progress, .user = &work};
        result =
            hf_plan_make(work.then, &options, &ret->after) < 0 ? HF_ADMIT_FAILED : HF_ADMIT_PLANNED;
        hf_progress_end(&work.progress);
    }
    if (result == HF_ADMIT_PLANNED)
        hf_plan_judge(ret->after, &ret->compared.will);
    free(work.then);
    return result;
}

int hf_admit_leave(const struct hf_options *options, const struct hf_admit_plans *plans)
{
    if (plans->compared.breaks_rule && !options->override)
        return HF_EXIT_RULE;
    bool confirmed = options->yes || options->override || plans->routine;
    return hf_admit_is_worse(plans) && !confirmed ? HF_EXIT_NOT_CONFIRMED : HF_EXIT_OK;
}

void hf_admit_plans_free(struct hf_admit_plans *plans)
{
    hf_plan_free(plans->before);
    hf_plan_free(plans->after);
    free(plans->now);
    free(plans->then);
}
