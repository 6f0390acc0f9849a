/* Copies: would one outlive its source, and can it log in? Rows of the tables of storage and
 * engines. */
#include <stdio.h>

#include "validate/family.h"
#include "validate/rules.h"

static const json_t *marks_of(const json_t *facts, const struct hf_disk_spec *disk)
{
    return json_object_get(hf_fact(facts, "copies.arrays"), disk->device);
}

/* What both disks are reached by; NULL = nothing. */
static const char *shared_mark(const json_t *ones, const json_t *others)
{
    for (size_t a = 0; a < json_array_size(ones); a++)
        for (size_t b = 0; b < json_array_size(others); b++)
            if (json_equal(json_array_get(ones, a), json_array_get(others, b)))
                return json_string_value(json_array_get(ones, a));
    return NULL;
}

static void compare_arrays(struct hf_run *run, const struct hf_instance_spec *copy,
                           const struct hf_instance_spec *source)
{
    const char *shared = NULL;
    bool known = false;
    for (unsigned n = 0; n < HF_NODES_MAX && !shared; n++) {
        bool all = run->in->facts[n] != NULL;
        for (unsigned k = 0; k < (unsigned)copy->disk_count * source->disk_count && !shared; k++) {
            const json_t *own = marks_of(run->in->facts[n], &copy->disks[k % copy->disk_count]);
            const json_t *its = marks_of(run->in->facts[n], &source->disks[k / copy->disk_count]);
            all &= json_array_size(own) && json_array_size(its);
            shared = shared_mark(own, its);
        }
        known |= all;
    }
    if (shared)
        hf_saw(run, HF_RESULT_WARNING, "",
               "instance %s is on the same storage array as its primary %s: %s", copy->name,
               source->name, shared);
    else if (known)
        hf_saw(run, HF_RESULT_PASS, "",
               "instance %s uses different storage targets from its primary %s", copy->name,
               source->name);
    else
        hf_saw(run, HF_RESULT_NOT_RUN, "",
               "instance %s: cannot identify the storage arrays of the replica and its primary",
               copy->name);
}

static void each_copy(struct hf_run *run,
                      void (*fn)(struct hf_run *run, const struct hf_instance_spec *copy,
                                 const struct hf_instance_spec *source))
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        hf_about(run, instance);
        if (instance->copies.follows)
            fn(run, instance, hf_source_of(run->spec, instance));
    }
    if (!run->out->n_seen)
        hf_saw(run, HF_RESULT_PASS, "", "no replicas are configured");
}

void hf_rule_copy_apart(struct hf_run *run)
{
    each_copy(run, compare_arrays);
}

/* That possible owners do see the disks is storage.present. */
static void compare_owners(struct hf_run *run, const struct hf_instance_spec *copy,
                           const struct hf_instance_spec *source)
{
    bool promoted = !copy->copies.delay_ms && !copy->copies.asynchronous &&
                    !copy->copies.never_promoted &&
                    (source->copies.required || source->copies.preferred);
    uint64_t blind = promoted ? hf_owners(run, copy) & ~hf_owners(run, source) : 0;
    if (!blind)
        hf_saw(run, HF_RESULT_PASS, "", "instance %s: %s", copy->name,
               promoted ? "every node that may run this replica may also run its primary"
                        : "this replica is only promoted manually");
    for (; blind; blind &= blind - 1)
        hf_saw(run, HF_RESULT_WARNING, hf_node_name(run, (unsigned)__builtin_ctzll(blind)),
               "instance %s may run on this node, which does not monitor the disks of its primary "
               "%s; this can delay or prevent promotion",
               copy->name, source->name);
}

void hf_rule_copy_watches(struct hf_run *run)
{
    each_copy(run, compare_owners);
}

/* ---- The login ---- */

static const json_t *login_of(const json_t *facts, const struct hf_instance_spec *source)
{
    return json_object_get(hf_fact(facts, "copies.logins"), source->copies.credentials);
}

static void judge_login(struct hf_run *run, const struct hf_instance_spec *source, unsigned n)
{
    const json_t *login = login_of(run->in->facts[n], source);
    const char *path = source->copies.credentials, *node = hf_node_name(run, n);
    json_int_t mode = hf_fact_number(login, "mode", 0);
    if (!login)
        hf_saw(run, HF_RESULT_NOT_RUN, node,
               "instance %s: %s was not checked; this requires root on the node", source->name,
               path);
    else if (hf_fact(login, "fault"))
        hf_saw(run, HF_RESULT_FAIL, node, "instance %s: %s: %s", source->name, path,
               hf_fact_text(login, "fault"));
    else if (hf_fact_number(login, "uid", 0) != 0 || mode & 077)
        hf_saw(run, HF_RESULT_FAIL, node,
               "instance %s: %s is accessible to users other than root (UID %lld, mode %04o)",
               source->name, path, (long long)hf_fact_number(login, "uid", 0), (unsigned)mode);
    else if (hf_fact_number(login, "lines", 0) != 2)
        hf_saw(run, HF_RESULT_FAIL, node,
               "instance %s: %s must contain two lines: the user name and the password",
               source->name, path);
    else
        hf_saw(run, HF_RESULT_PASS, node, "instance %s: %s is accessible only to root",
               source->name, path);
}

static bool print_of(const struct hf_run *run, unsigned n, const json_t *facts, const void *user,
                     char *value)
{
    (void)run, (void)n;
    (void)snprintf(value, HF_VALUE_MAX, "%s", hf_fact_text(login_of(facts, user), "print"));
    return value[0] != '\0';
}

static void judge_logins(struct hf_run *run, const struct hf_instance_spec *source)
{
    uint64_t nodes = hf_owners(run, source), printed = 0;
    char what[HF_VALUE_MAX];
    HF_EACH_INSTANCE(run, i, other)
    {
        nodes |= hf_are_kin(run->spec, source, other) ? hf_owners(run, other) : 0;
    }
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!(nodes >> n & 1))
            continue;
        judge_login(run, source, n);
        printed |= (uint64_t)(hf_fact(login_of(run->in->facts[n], source), "print") != NULL) << n;
    }
    (void)snprintf(what, sizeof(what), "instance %s: fingerprint of the replication credentials",
                   source->name);
    if (printed)
        hf_alike(run, printed, what, HF_RESULT_FAIL, print_of, source);
}

void hf_rule_copy_login(struct hf_run *run)
{
    HF_EACH_INSTANCE(run, i, instance)
    {
        hf_about(run, instance);
        if (instance->copies.credentials[0])
            judge_logins(run, instance);
    }
    if (!run->out->n_seen)
        hf_saw(run, HF_RESULT_PASS, "", "no instance uses replicas.credentials");
}
