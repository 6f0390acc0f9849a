/* Parameters, meta attributes and properties that nothing became of: each is told once. */
#include <stdint.h>
#include <string.h>

#include "import/pacemaker_impl.h"

/* "monitor_*" is every name that begins so. */
static bool lists(const char *const *names, const char *name)
{
    for (; *names; names++) {
        size_t length = strcspn(*names, "*");
        if (strncmp(*names, name, length) == 0 && ((*names)[length] || !name[length]))
            return true;
    }
    return false;
}

/* What stands in from and in neither list; own = NULL: nothing. "a, b" */
static void collect(const json_t *from, const char *const *read, const char *const *own,
                    struct hf_strbuf *lost, struct hf_strbuf *settled)
{
    const char *name = NULL;
    json_t *value = NULL;
    json_object_foreach((json_t *)(uintptr_t)from, name, value)
    {
        if (lists(read, name))
            continue;
        struct hf_strbuf *into = !own || lists(own, name) ? settled : lost;
        hf_strbuf_addf(into, "%s%s", into->length ? ", " : "", name);
    }
}

static void tell(struct hf_importing *importing, const char *where, json_int_t line,
                 const char *what, const struct hf_strbuf *lost, const struct hf_strbuf *settled)
{
    if (lost->length)
        hf_import_lost(importing, where, line,
                       "Run `holdfast sample --all` to see the available settings.",
                       "cannot import %s: %s", what, lost->data);
    if (settled->length)
        hf_import_left(importing, where, line,
                       "No action needed: Holdfast handles this automatically.", "omitted %s: %s",
                       what, settled->data);
}

static json_t *taken_in(struct hf_importing *importing, const json_t *resource)
{
    const char *unit = hf_json_text(resource, "unit");
    if (!json_object_get(importing->taken, unit))
        (void)json_object_set_new(importing->taken, unit, json_object());
    return json_object_get(importing->taken, unit);
}

void hf_import_took(struct hf_importing *importing, const json_t *resource, const char *name)
{
    (void)json_object_set_new(taken_in(importing, resource), name, json_true());
}

/* Without those of its group that it does not know: they are meant for another member. */
static json_t *params_meant(struct hf_importing *importing, const json_t *resource,
                            const char *const *read, const char *const *own)
{
    json_t *params = json_copy(json_object_get(resource, "params")), *value = NULL;
    const char *name = NULL;
    json_object_foreach(json_object_get(resource, "params"), name, value)
    {
        if (lists(read, name) || (own && lists(own, name)))
            hf_import_took(importing, resource, name);
        else if (json_object_get(json_object_get(resource, "inherited"), name))
            (void)json_object_del(params, name);
    }
    return params;
}

/* Of each group, those that no member took; each once. */
static void tell_inherited(struct hf_importing *importing)
{
    for (unsigned p = 0; p < importing->part_count; p++) {
        const json_t *resource = importing->parts[p].resource;
        struct hf_strbuf HF_STRBUF_CLEANUP lost, HF_STRBUF_CLEANUP settled;
        const char *name = NULL;
        json_t *value = NULL;
        hf_strbuf_init(&lost);
        hf_strbuf_init(&settled);
        if (importing->parts[p].role > HF_PART_ADDRESS)
            continue; /* told as a whole */
        json_object_foreach(json_object_get(resource, "inherited"), name, value)
        {
            if (!json_object_get(taken_in(importing, resource), name))
                hf_strbuf_addf(&lost, "%s%s", lost.length ? ", " : "", name);
            hf_import_took(importing, resource, name);
        }
        tell(importing, hf_json_text(resource, "unit"),
             json_integer_value(json_object_get(resource, "unit_line")), "parameters", &lost,
             &settled);
    }
}

void hf_import_tell_params(struct hf_importing *importing, const json_t *resource,
                           const char *const *read, const char *const *own)
{
    struct hf_strbuf HF_STRBUF_CLEANUP lost, HF_STRBUF_CLEANUP settled;
    hf_strbuf_init(&lost);
    hf_strbuf_init(&settled);
    json_t *params = params_meant(importing, resource, read, own);
    collect(params, read, own, &lost, &settled);
    json_decref(params);
    tell(importing, hf_json_text(resource, "id"),
         json_integer_value(json_object_get(resource, "line")), "parameters", &lost, &settled);
}

void hf_import_amounts(struct hf_importing *importing, const char *where, const json_t *object,
                       struct hf_strbuf *out)
{
    static const char *const read[] = {"cpu", "memory", NULL}, *const units[] = {"", "MiB"};
    struct hf_strbuf HF_STRBUF_CLEANUP lost, HF_STRBUF_CLEANUP settled;
    const json_t *amounts = json_object_get(object, "utilization");
    static const char *const none[] = {NULL};
    hf_strbuf_init(&lost);
    hf_strbuf_init(&settled);
    for (unsigned k = 0; read[k]; k++) {
        const char *value = hf_json_text(amounts, read[k]);
        if (value[0] && value[strspn(value, "0123456789")] == '\0' && strcmp(value, "0") != 0)
            hf_strbuf_addf(out, "%s%s: %s%s", out->length ? ", " : "", read[k], value, units[k]);
    }
    collect(amounts, read, none, &lost, &settled);
    tell(importing, where, json_integer_value(json_object_get(object, "line")), "utilization",
         &lost, &settled);
}

/* Of resources and groups, each name once, however many have it. */
static void tell_meta_attributes(struct hf_importing *importing)
{
    static const char *const read[] = {"resource-stickiness", "target-role", "priority",
                                       "migration-threshold", NULL};
    static const char *const own[] = {
        "failure-timeout",   "allow-migrate", "multiple-active", "requires",   "container-*",
        "allow-unhealthy-*", "clone-*",       "critical",        "promotable", "promoted-*",
        "master-*",          "notify",        "interleave",      NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP lost, HF_STRBUF_CLEANUP settled;
    json_t *all = json_object();
    hf_strbuf_init(&lost);
    hf_strbuf_init(&settled);
    for (unsigned p = 0; p < importing->part_count; p++) {
        if (importing->parts[p].role > HF_PART_VOLUME)
            continue; /* told as a whole */
        (void)json_object_update(all, json_object_get(importing->parts[p].resource, "meta"));
        (void)json_object_update(all, json_object_get(importing->parts[p].resource, "unit_meta"));
    }
    (void)json_object_update(all, json_object_get(importing->cib, "defaults"));
    collect(all, read, own, &lost, &settled);
    tell(importing, "resources", 0, "meta attributes", &lost, &settled);
    json_decref(all);
}

void hf_import_tell_meta(struct hf_importing *importing)
{
    static const char *const read[] = {"cluster-name",      "cluster-infrastructure",
                                       "dc-version",        "have-watchdog",
                                       "last-lrm-refresh",  "stonith-enabled",
                                       "no-quorum-policy",  "maintenance-mode",
                                       "symmetric-cluster", NULL};
    struct hf_strbuf HF_STRBUF_CLEANUP lost, HF_STRBUF_CLEANUP settled;
    hf_strbuf_init(&lost);
    hf_strbuf_init(&settled);
    tell_inherited(importing);
    tell_meta_attributes(importing);
    collect(json_object_get(importing->cib, "properties"), read, NULL, &lost, &settled);
    tell(importing, "crm_config", 0, "properties", &lost, &settled);
}
