/*
 * The two sample files. Optional keys are commented out with "#" and no space after it, so that
 * removing the "#" puts one in force.
 */
#include <string.h>

#include "base/match.h"
#include "config/kind.h"

#define COMMENT_COLUMNS 88u

static const char short_sample[] =
    "# Three nodes that replicate one PostgreSQL instance between their local disks.\n"
    "# Remove a # to set an optional key. `holdfast sample --all` explains every key.\n"
    "cluster: prod\n"
    "\n"
    "# The IP address or host name of each node. For a node in a zone, write\n"
    "# `db1: {public: 10.77.0.11, site: a}`.\n"
    "nodes:\n"
    "  db1: 10.77.0.11\n"
    "  db2: 10.77.0.12\n"
    "  db3: 10.77.0.13\n"
    "\n"
    "# Backups go to object storage, or to a directory that every node mounts.\n"
    "#backup:\n"
    "  #repository: s3://backups/prod\n"
    "  #retention: 14d\n"
    "\n"
    "instances:\n"
    "  orders:\n"
    "    # Every node holds the data. One is the primary, and the others are replicas.\n"
    "    storage: replicated\n"
    "    engine:\n"
    "      type: postgresql             # or mariadb, or mysql\n"
    "      data: /srv/orders/data\n"
    "      #settings: {shared_buffers: 4GB}\n"
    "    # A virtual IP address that follows the primary. Omit it if your network cannot\n"
    "    # move an address between hosts, as in most clouds.\n"
    "    address: 10.77.0.100\n"
    "    # Reject clients that do not use TLS.\n"
    "    #tls: required\n"
    "    # Store base backups and WAL in backup.repository.\n"
    "    #backup: true\n";

/* What a replicated instance needs comes before the other keys of an instance. */
static const char *const first_keys[] = {"engine",   "storage", "address", "tls", "certificate",
                                         "replicas", "members", "backup",  NULL};

static void add_keys(const struct hf_key *keys, unsigned indent, bool quiet, struct hf_strbuf *out);

/* Indents a line; the "#" of a key that is commented out stands at the end of the indentation. */
static void add_indent(unsigned indent, bool quiet, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "%*s%s", (int)indent, "", quiet ? "#" : "");
}

/* Writes text as comment lines, wrapped between words. */
static void add_comment(const char *text, unsigned indent, struct hf_strbuf *out)
{
    while (*text) {
        size_t length = strcspn(text, " ");
        while (text[length]) {
            size_t longer = length + 1 + strcspn(text + length + 1, " ");
            if (longer > COMMENT_COLUMNS)
                break;
            length = longer;
        }
        hf_strbuf_addf(out, "%*s# %.*s\n", (int)indent, "", (int)length, text);
        text += length + strspn(text + length, " ");
    }
}

/* A list of maps: one entry, its keys that have an example in one line. */
static void add_list(const struct hf_key *key, unsigned indent, bool quiet, struct hf_strbuf *out)
{
    add_indent(indent, quiet, out);
    hf_strbuf_addf(out, "%s: [", key->name);
    const char *separator = "{";
    for (const struct hf_key *inner = key->keys; inner->name; inner++) {
        if (!inner->example)
            continue;
        hf_strbuf_addf(out, "%s%s: %s", separator, inner->name, inner->example);
        separator = ", ";
    }
    hf_strbuf_add(out, "}]\n");
}

static void add_entities(const struct hf_key *key, unsigned indent, struct hf_strbuf *out)
{
    hf_strbuf_addf(out, "%s:\n", key->name);
    if (key->kind == HF_KIND_INSTANCES) {
        hf_strbuf_add(out, "  orders:\n");
        add_keys(key->keys, indent + 4, false, out);
        return;
    }
    hf_strbuf_add(out, "  db1:\n");
    add_keys(key->keys, indent + 4, false, out);
    for (unsigned i = 2; i <= 3; i++)
        hf_strbuf_addf(out, "  db%u: {public: 10.77.0.1%u, private: 10.77.1.1%u}\n", i, i, i);
}

static void add_key(const struct hf_key *key, unsigned indent, bool quiet, struct hf_strbuf *out)
{
    bool applies = hf_key_applies(key, hf_engine(HF_ENGINE_POSTGRESQL)->is);
    quiet |= !applies || (!key->required && !key->shown);
    struct hf_strbuf HF_STRBUF_CLEANUP doc;
    hf_strbuf_init(&doc);
    hf_strbuf_add(&doc, key->doc);
    for (unsigned i = 0; !applies && i < HF_ENGINE_KINDS; i++)
        if (hf_key_applies(key, hf_engine(i)->is))
            hf_strbuf_addf(&doc, " (for engine type %s)", hf_engine(i)->word);
    out->failed |= !hf_strbuf_ok(&doc);
    add_comment(doc.data, indent, out);
    if (key->kind == HF_KIND_NODES || key->kind == HF_KIND_INSTANCES)
        add_entities(key, indent, out);
    else if (key->kind == HF_KIND_LIST)
        add_list(key, indent, quiet, out);
    else if (key->kind == HF_KIND_MAP) {
        add_indent(indent, quiet, out);
        hf_strbuf_addf(out, "%s:\n", key->name);
        add_keys(key->keys, indent + 2, quiet, out);
    } else {
        add_indent(indent, quiet, out);
        hf_strbuf_addf(out, "%s: %s\n", key->name, key->example);
    }
}

static void add_keys(const struct hf_key *keys, unsigned indent, bool quiet, struct hf_strbuf *out)
{
    bool instance = keys == hf_instance_keys;
    for (const char *const *name = first_keys; instance && *name; name++)
        add_key(hf_key_find(keys, *name), indent, quiet, out);
    for (const struct hf_key *key = keys; key->name; key++)
        if (hf_key_is_in(key, HF_NAMES_MANUAL) &&
            !(instance && hf_word_in(strcmp, key->name, first_keys)))
            add_key(key, indent, quiet, out);
}

int hf_config_sample(bool all, struct hf_strbuf *out)
{
    if (all) {
        hf_strbuf_add(out, "# Every key of cluster.yaml. Remove the # to set an optional key.\n"
                           "# See `man cluster.yaml` for values and defaults.\n\n");
        add_keys(hf_cluster_keys, 0, false, out);
    } else {
        hf_strbuf_add(out, short_sample);
    }
    return hf_strbuf_ok(out) ? 0 : -ENOMEM;
}
