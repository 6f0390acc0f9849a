/* pacemaker_impl.h - inside the import: resources sorted into instances, and the writing of them.
 */
#ifndef HF_IMPORT_PACEMAKER_IMPL_H
#define HF_IMPORT_PACEMAKER_IMPL_H

#include <stdbool.h>

#include "base/engine.h"
#include "core/limits.h"
#include "import/cib.h"
#include "import/pacemaker.h"

#define HF_PARTS_MAX 8192u
#define HF_SCORE_INFINITY 1000000

/* What a resource is to an instance. */
enum hf_part_role {
    HF_PART_REPLACED, /* by a kind, as its row says */
    HF_PART_POSTGRESQL,
    HF_PART_MARIADB, /* up to here: databases */
    HF_PART_OCF,
    HF_PART_SERVICE, /* up to here: engines */
    HF_PART_DISK,
    HF_PART_ADDRESS,
    HF_PART_VOLUME,
    HF_PART_FENCE,
    HF_PART_NOT_NEEDED, /* Holdfast does it by itself */
    HF_PART_INITIATOR,  /* logs in to an array, which every node must be at all times */
    HF_PART_OTHER,      /* a kind's row says that it is something else */
    HF_PART_CLONED      /* runs on several nodes at once */
};

struct hf_part {
    const json_t *resource;
    enum hf_part_role role;
    unsigned set; /* parts of one set move together: index of its first one */
};

struct hf_found {
    char name[HF_NAME_MAX];
    unsigned set;
    unsigned engine; /* index of its part */
    bool leads;      /* has what the set has besides its engine */
};

struct hf_importing {
    const json_t *cib;
    struct hf_import *out;
    unsigned part_count;
    struct hf_part parts[HF_PARTS_MAX];
    json_t *places;                    /* by the names that constraints use: places in parts */
    json_t *taken;                     /* by group: names of the parameters that a member took */
    json_t *constraints[HF_PARTS_MAX]; /* of each set, by its number: those that are about it */
    unsigned count;
    struct hf_found found[HF_INSTANCES_MAX];
    char nodes[HF_NODES_MAX][HF_NAME_MAX]; /* as they are called here, in the order of the CIB */
    unsigned node_count;
};

/* Notes what is left to do. where: an id in the CIB, or "". */
__attribute__((format(printf, 5, 6))) void hf_import_left(struct hf_importing *importing,
                                                          const char *where, json_int_t line,
                                                          const char *action, const char *format,
                                                          ...);

/* The same, and the file lacks something without it. */
__attribute__((format(printf, 5, 6))) void hf_import_lost(struct hf_importing *importing,
                                                          const char *where, json_int_t line,
                                                          const char *action, const char *format,
                                                          ...);

/* pacemaker_units.c: fills parts and found. */
void hf_import_sort(struct hf_importing *importing);
bool hf_part_is_engine(enum hf_part_role role);

/* The set that a name in a constraint means; HF_PARTS_MAX: none. */
unsigned hf_import_set_of(const struct hf_importing *importing, const char *id);

/* The instance that leads the set; NULL: it has none. */
const struct hf_found *hf_import_leader(const struct hf_importing *importing, unsigned set);

/* "INFINITY", "-inf" and numbers. */
long hf_import_score(const char *text);

/* A name that cluster.yaml takes: a-z, 0-9, _ and -, beginning with a letter. */
void hf_import_name(const char *from, char *name);

/* "30s", "30", "1min", "60000ms"; 0: it says none that cluster.yaml takes. */
long hf_import_seconds(const char *text);

/* pacemaker_text.c: a value as YAML, quoted where it must be; a comment on one line. */
void hf_import_value(struct hf_strbuf *out, const char *text);
__attribute__((format(printf, 2, 3))) void hf_import_comment(struct hf_strbuf *out,
                                                             const char *format, ...);

/* Appends ", key: value" unless value is empty. */
void hf_import_pair(struct hf_strbuf *out, const char *key, const char *value);

/* pacemaker_nodes.c: cluster, networks, nodes, fencing. */
void hf_import_write_cluster(struct hf_importing *importing, const char *corosync);

/* The value of one name or, where it has none, of the other. */
const char *hf_import_first_of(const json_t *params, const char *one, const char *two,
                               const char *otherwise);

/*
 * pacemaker_params.c: tells the parameters of a resource that nothing became of. read: those that
 * were used. own: those that Holdfast settles by itself; "a*" = all that begin so; NULL = all
 * others. Both lists end with NULL.
 */
void hf_import_tell_params(struct hf_importing *importing, const json_t *resource,
                           const char *const *read, const char *const *own);

/* A resource has taken this parameter, which may be its group's; those that none took are told. */
void hf_import_took(struct hf_importing *importing, const json_t *resource, const char *name);

/* "cpu: 8, memory: 32768MiB", out of the utilization of a node or resource; "" = it has none. What
 * else is counted there is told. */
void hf_import_amounts(struct hf_importing *importing, const char *where, const json_t *object,
                       struct hf_strbuf *out);

/* Likewise the meta attributes of all, the cluster's properties and its defaults. */
void hf_import_tell_meta(struct hf_importing *importing);

/* pacemaker_ops.c: on-fail, and what was not watched. */
void hf_import_tell_operations(struct hf_importing *importing);

/* pacemaker_postgresql.c: writes the engine. */
void hf_import_postgresql(struct hf_importing *importing, const json_t *resource,
                          struct hf_strbuf *out);

/* pacemaker_mariadb.c: writes the engine. False, and nothing written: only its agent can run it. */
bool hf_import_mariadb(struct hf_importing *importing, const json_t *resource,
                       struct hf_strbuf *out);

/* pacemaker_replaced.c: the row that has the resource's agent as the one that its kind replaces, or
 * as the other one; NULL: none has. */
const struct hf_engine *hf_import_replacing(const json_t *resource);
const struct hf_engine *hf_import_other(const json_t *resource);

/* The database whose package has this unit of systemd, or script; NULL: none. */
const struct hf_engine *hf_import_packaged(const json_t *resource);

/* Of a resource whose agent is replaced: writes the engine; the line of health, if it has one. */
void hf_import_replaced(struct hf_importing *importing, const struct hf_part *part,
                        struct hf_strbuf *out);
void hf_import_health(const json_t *resource, struct hf_strbuf *out);

/* Seconds for a stop, of any resource. operation_s: those of its operation, 0 = none. */
long hf_import_stop_seconds(const json_t *resource, long operation_s);

/* pacemaker_instance.c */
void hf_import_write_instance(struct hf_importing *importing, const struct hf_found *found);

/* An instance that is being written. */
struct hf_writing {
    struct hf_importing *importing;
    const struct hf_found *found;
    struct hf_strbuf *out;
};

#define HF_EACH_PART(part, writing, wanted)                                                        \
    for (const struct hf_part *part = (writing)->importing->parts,                                 \
                              *end_ = part + (writing)->importing->part_count;                     \
         part < end_; part++)                                                                      \
        if (part->set == (writing)->found->set && part->role == (wanted))

static inline const char *hf_part_param(const struct hf_part *part, const char *name)
{
    return hf_json_text(json_object_get(part->resource, "params"), name);
}

/* The where and line arguments of hf_import_left and hf_import_lost. */
#define HF_PART_AT(part) hf_json_text((part)->resource, "id"), hf_json_int((part)->resource, "line")

/* Appends `agent` and `settings` to an open flow mapping, and closes it. */
void hf_import_write_agent(struct hf_writing *writing, const json_t *resource);

/* pacemaker_disks.c */
void hf_import_write_disks(struct hf_writing *writing);
/* Reports a volume group that needs a lock manager. Returns false for any other resource. */
bool hf_import_report_shared_group(struct hf_importing *importing, const struct hf_part *part);

/* pacemaker_addresses.c */
void hf_import_write_addresses(struct hf_writing *writing);
bool hf_import_is_address_agent(const json_t *resource);
/* The resource's IP address in canonical form, without a prefix length. */
void hf_import_address_of(const struct hf_part *part, char ret[HF_ADDRESS_MAX]);
/* The first agent in the same set that moves the part's address, or NULL. */
const struct hf_part *hf_import_agent_for(const struct hf_importing *importing,
                                          const struct hf_part *part);

/* pacemaker_copies.c: promotable clones that become `storage: replicated`. */
bool hf_import_is_replicated(const struct hf_part *part);
void hf_import_write_replicated(struct hf_writing *writing);

/* pacemaker_where.c: owners, and after, apart_from, together_with; what was not taken over. */
void hf_import_write_owners(struct hf_writing *writing);
void hf_import_write_company(struct hf_writing *writing);
void hf_import_tell_constraints(struct hf_importing *importing);

#endif
