#include "import/pacemaker.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "import/pacemaker_impl.h"

static void add_left(struct hf_importing *importing, const char *where, json_int_t line,
                     const char *action, const char *what, bool lost)
{
    json_t *text = json_string(what);
    if (!text) /* a letter was cut in the middle, or it never was one */
        text = json_string("the description of this item is not valid UTF-8");
    (void)json_array_append_new(importing->out->left,
                                json_pack("{s:s, s:I, s:o, s:s, s:b}", "where", where, "line", line,
                                          "what", text, "do", action, "lost", lost));
    importing->out->lost += lost;
}

void hf_import_left(struct hf_importing *importing, const char *where, json_int_t line,
                    const char *action, const char *format, ...)
{
    char what[320];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(what, sizeof(what), format, args);
    va_end(args);
    add_left(importing, where, line, action, what, false);
}

void hf_import_lost(struct hf_importing *importing, const char *where, json_int_t line,
                    const char *action, const char *format, ...)
{
    char what[320];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(what, sizeof(what), format, args);
    va_end(args);
    add_left(importing, where, line, action, what, true);
}

static json_int_t line_of(const json_t *object)
{
    return json_integer_value(json_object_get(object, "line"));
}

/* ---- What is not in any instance ---- */

static bool is_locking(const json_t *resource)
{
    static const char *const types[] = {"controld", "dlm", "lvmlockd", "clvm", "o2cb"};
    for (size_t k = 0; k < sizeof(types) / sizeof(types[0]); k++)
        if (strcmp(types[k], hf_json_text(resource, "type")) == 0)
            return true;
    return false;
}

static const char *word_of_clone(const json_t *resource)
{
    const char *type = hf_json_text(resource, "type");
    static const char *const databases[] = {"pgsql", "pgsqlms", "mysql", "mariadb", "galera"};
    bool database = hf_import_replacing(resource) || hf_import_packaged(resource);
    for (size_t k = 0; k < sizeof(databases) / sizeof(databases[0]); k++)
        database |= strcmp(databases[k], type) == 0;
    if (database)
        return "Put the data on a shared disk and define an instance for it. Point replicas "
               "outside the cluster to its virtual IP address.";
    return "Run the service on every node with systemd, outside the cluster.";
}

static void tell_parts(struct hf_importing *importing)
{
    for (unsigned p = 0; p < importing->part_count; p++) {
        const struct hf_part *part = &importing->parts[p];
        const json_t *resource = part->resource;
        const char *id = hf_json_text(resource, "id"), *type = hf_json_text(resource, "type");
        if (hf_import_report_shared_group(importing, part))
            continue;
        if (part->role == HF_PART_CLONED && hf_json_is(resource, "clone", "bundle"))
            hf_import_lost(
                importing, id, line_of(resource),
                "Install the server on the nodes and define an instance with its data and address, "
                "or define an instance of type service whose unit runs the container.",
                "%s runs in a container (bundle), which Holdfast does not support", type);
        else if (part->role == HF_PART_CLONED && is_locking(resource))
            hf_import_left(
                importing, id, line_of(resource),
                "No action needed: disk reservations let only one node use a disk at a time.",
                "%s was not imported", type);
        else if (part->role == HF_PART_CLONED)
            hf_import_lost(
                importing, id, line_of(resource), word_of_clone(resource),
                "%s runs on several nodes at once (%s), but a Holdfast instance runs on one node",
                type, hf_json_text(resource, "clone"));
        else if (part->role == HF_PART_OTHER)
            hf_import_lost(importing, id, line_of(resource),
                           hf_import_other(resource)->replaces.other.advice, "ocf:%s:%s is %s",
                           hf_json_text(resource, "provider"), type,
                           hf_import_other(resource)->replaces.other.is);
        else if (part->role == HF_PART_INITIATOR)
            hf_import_lost(
                importing, id, line_of(resource),
                "Make every node log in to the iSCSI target at boot (iscsiadm -m node -o update -n "
                "node.startup -v automatic). The disk reservation lets only the owner write.",
                "this resource logs in to the iSCSI target on the active node; Holdfast does not "
                "manage iSCSI sessions");
        else if (part->role == HF_PART_NOT_NEEDED)
            hf_import_left(importing, id, line_of(resource),
                           "No action needed: Holdfast monitors the networks and announces virtual "
                           "IP addresses after a failover.",
                           "%s was not imported", type);
        else if (part->role <= HF_PART_VOLUME && !hf_import_leader(importing, part->set))
            hf_import_lost(importing, id, line_of(resource),
                           "Add the resource to the instance that needs it, or to a new instance "
                           "of type service or ocf.",
                           "%s is not grouped or colocated with a database or service", type);
    }
}

/* ---- The cluster's settings ---- */

static void tell_settings(struct hf_importing *importing)
{
    static const struct {
        const char *name, *value, *what, *action;
    } settings[] = {
        {"stonith-enabled", "false", "the Pacemaker cluster ran without fencing",
         "No action needed: Holdfast fences with disk reservations. Test them with `holdfast "
         "validate --storage`."},
        {"no-quorum-policy", "ignore",
         "the Pacemaker cluster kept resources running without quorum",
         "Add a third node or a witness disk. Holdfast stops all instances when quorum is lost."},
        {"maintenance-mode", "true", "the Pacemaker cluster was in maintenance mode",
         "Instances start when you apply this file. Set `online: false` to keep an instance "
         "stopped."},
        {"symmetric-cluster", "false", "resources ran only on nodes that a constraint allowed",
         "Review `owners: {possible: ...}` for each instance."},
    };
    const json_t *properties = json_object_get(importing->cib, "properties");
    for (size_t k = 0; k < sizeof(settings) / sizeof(settings[0]); k++)
        if (hf_json_is(properties, settings[k].name, settings[k].value))
            hf_import_left(importing, settings[k].name, 0, settings[k].action, "%s",
                           settings[k].what);
    size_t i = 0;
    json_t *other = NULL;
    json_array_foreach(json_object_get(importing->cib, "unread"), i, other)
    {
        hf_import_lost(importing, hf_json_text(other, "id"), line_of(other),
                       hf_json_text(other, "do"), "%s", hf_json_text(other, "what"));
    }
}

/* ---- Together ---- */

static void write_left(struct hf_importing *importing)
{
    struct hf_strbuf *out = &importing->out->text;
    size_t i = 0;
    json_t *one = NULL;
    if (json_array_size(importing->out->left) > 0)
        hf_strbuf_add(out, "\n# Remaining tasks and notes:\n");
    json_array_foreach(importing->out->left, i, one)
    {
        hf_import_comment(out, "- %s%s%s", hf_json_text(one, "where"),
                          hf_json_text(one, "where")[0] ? ": " : "", hf_json_text(one, "what"));
        hf_import_comment(out, "    %s", hf_json_text(one, "do"));
    }
}

static void import(struct hf_importing *importing, const char *corosync)
{
    struct hf_strbuf *out = &importing->out->text;
    hf_strbuf_add(
        out,
        "# Generated by `holdfast import pacemaker`. Comments give the original resource names.\n"
        "# Review and complete this file, then run: holdfast apply --dry-run FILE\n");
    hf_import_sort(importing);
    hf_import_write_cluster(importing, corosync);
    hf_strbuf_add(out, importing->count ? "instances:\n" : "");
    for (unsigned f = 0; f < importing->count; f++)
        hf_import_write_instance(importing, &importing->found[f]);
    if (importing->count == 0)
        hf_import_lost(importing, "", 0, "Run `holdfast sample --all` to see an example instance.",
                       "the CIB has no resource that can be converted to an instance");
    tell_parts(importing);
    hf_import_tell_constraints(importing);
    hf_import_tell_meta(importing);
    hf_import_tell_operations(importing);
    tell_settings(importing);
    write_left(importing);
    importing->out->instances += importing->count;
}

static void release(struct hf_importing *importing)
{
    for (unsigned p = 0; importing && p < importing->part_count; p++)
        json_decref(importing->constraints[p]);
    if (importing) {
        json_decref(importing->places);
        json_decref(importing->taken);
    }
    free(importing);
}

int hf_import_pacemaker(const char *xml, size_t length, const char *corosync, struct hf_import *ret,
                        struct hf_error *error)
{
    json_t *cib = hf_cib_read(xml, length, error);
    if (!cib)
        return error->text[0] ? -EINVAL : -ENOMEM;
    struct hf_importing *importing = calloc(1, sizeof(*importing));
    *ret = (struct hf_import){.left = json_array()};
    hf_strbuf_init(&ret->text);
    if (importing) {
        importing->cib = cib;
        importing->out = ret;
        importing->places = json_object();
        importing->taken = json_object();
        import(importing, corosync);
    }
    bool good =
        importing && importing->places && importing->taken && ret->left && hf_strbuf_ok(&ret->text);
    release(importing);
    json_decref(cib);
    if (!good)
        hf_import_release(ret);
    return good ? 0 : -ENOMEM;
}

void hf_import_release(struct hf_import *import)
{
    hf_strbuf_release(&import->text);
    json_decref(import->left);
    import->left = NULL;
}
