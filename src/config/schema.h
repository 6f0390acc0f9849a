/*
 * schema.h - the keys of cluster.yaml, as data.
 *
 * A table describes one map of the file: its keys in the order in which they are written. offset
 * and size name the field in the entity that the table belongs to: the cluster, a node, an
 * instance, a disk or a database; nested maps (timings, engine, ...) keep the offsets of their
 * entity. A table ends with a key without a name.
 *
 * To add a key, add its field to core/spec.h, its default to core/spec.c, and a row here.
 */
#ifndef HF_CONFIG_SCHEMA_H
#define HF_CONFIG_SCHEMA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "config/config.h"
#include "config/translate.h"

/* What a value is; each kind has a row in kind.c. */
enum hf_kind {
    HF_KIND_NAME,         /* a-z, 0-9, _ and -, a letter first: part of paths, cgroups and keys */
    HF_KIND_WORD,         /* letters, digits, _ . - */
    HF_KIND_TEXT,         /* printable UTF-8 */
    HF_KIND_PATH,         /* absolute, without . and .. */
    HF_KIND_DEVICE,       /* a path below /dev */
    HF_KIND_VOLUME,       /* the same, or an NFS export */
    HF_KIND_STORE,        /* a path, an S3 URL or an rclone remote */
    HF_KIND_OPTIONS,      /* mount options */
    HF_KIND_HOST,         /* a host name */
    HF_KIND_SERVER,       /* a host name, or an address of either family */
    HF_KIND_UNIT,         /* a systemd service */
    HF_KIND_AGENT,        /* an OCF agent: provider/type */
    HF_KIND_ADDRESS,      /* IPv4 or IPv6 */
    HF_KIND_NODE_ADDRESS, /* the same, or a host name (resolve.h) */
    HF_KIND_SUBNET,       /* address/prefix */
    HF_KIND_URL,          /* http or https; may hold a secret */
    HF_KIND_API_KEY,      /* of PagerDuty; a secret */
    HF_KIND_HEADER,       /* of HTTP; its value is a secret */
    HF_KIND_MAIL,         /* up to max addresses, stored with ", " between them */
    HF_KIND_NUMBER,
    HF_KIND_DURATION,  /* stored in ms */
    HF_KIND_CPU,       /* millicores */
    HF_KIND_SIZE,      /* MiB */
    HF_KIND_NETWORK,   /* Mbit/s */
    HF_KIND_RATE,      /* operations a second */
    HF_KIND_SWITCH,    /* true or false */
    HF_KIND_CHOICE,    /* a word of choices; its index is stored */
    HF_KIND_PRIORITY,  /* instance.priority with priority_stated */
    HF_KIND_SETTINGS,  /* a map of texts, stored as "key = value" lines */
    HF_KIND_FENCING,   /* the list of fencing levels */
    HF_KIND_FAILBACK,  /* a word, or a map with a window */
    HF_KIND_ADDRESSES, /* the virtual IP addresses of an instance, or `none` */
    HF_KIND_SITE,      /* the addresses of the instance at the other site */
    HF_KIND_POSSIBLE,  /* node names, stored as a set */
    HF_KIND_PREFERRED, /* node names in order */
    HF_KIND_RELATION,  /* instance names; the count field is at count_offset */
    HF_KIND_INSTANCE,  /* the name of one; its slot plus one is stored */
    HF_KIND_MAP,       /* a nested map of the same entity: keys */
    HF_KIND_LIST,      /* a list of maps, each an item of stride bytes: keys */
    HF_KIND_NODES,     /* the map of nodes */
    HF_KIND_INSTANCES, /* the map of instances */
    HF_KIND_MEMBERS,   /* the map of a replicated instance's members (replicated.c) */
};

struct hf_key;
struct hf_reader;
struct hf_yaml;
typedef void hf_key_reader(struct hf_reader *r, const struct hf_key *key,
                           const struct hf_yaml *yaml, void *entity);

struct hf_key {
    const char *name;
    enum hf_kind kind;
    const char *former; /* released name: still read, and written wherever a program reads it */
    const char *also;   /* another name that is only read; not together with `former` */
    /* A key that moved to another map has a row in each. `twin` is the path of the other row from
     * the top of the file. `only` says which names have this row, with all rows below it; 0 = both.
     */
    enum hf_key_names only;
    const char *twin;
    bool required;
    bool shown; /* stands in the sample file although it is not required */
    size_t offset;
    size_t size;
    int64_t min;  /* numbers: range of the stored value; a stored value below min is "not stated" */
    int64_t max;  /* numbers; list, relation: entries at most */
    bool negated; /* switch: the field stores the opposite */
    bool unlimited;       /* number: `unlimited` is a value, stored as the largest of the field */
    size_t stated_offset; /* number: `auto` is a value; a bool there says that it is not that */
    const char *const *choices;        /* ends with NULL */
    const char *const *former_choices; /* their released names, in the same order */
    const struct hf_key *keys;         /* map, list: the nested table */
    const char *alone;   /* map, node: a single value in its place is the value of this key */
    size_t count_offset; /* list, relation: a uint8_t, or a uint16_t if max needs that */
    size_t stride;       /* list: bytes of an item */
    unsigned engines;    /* the key is for those with one of these traits; 0 = all */
    enum hf_config_effect effect;
    const char *unset;   /* what holds when it is not stated and no default value stands for it */
    const char *varies;  /* for the reference: a default that depends on other keys */
    const char *beyond;  /* text, list: what to do with what is too long; NULL = shorten it */
    const char *shape;   /* what to do about a map in place of a value, or the reverse */
    const char *example; /* for the sample file */
    const char *doc;     /* one line */
    hf_key_reader *read; /* replaces the reader of the kind */
};

extern const struct hf_key hf_cluster_keys[];
extern const struct hf_key hf_node_keys[];
extern const struct hf_key hf_instance_keys[];
extern const struct hf_key hf_disk_keys[];
extern const struct hf_key hf_copies_keys[], hf_member_keys[];
extern const struct hf_key hf_shipping_keys[], hf_marks_keys[]; /* schema_shipping.c */
extern const struct hf_key hf_certificate_keys[];               /* schema_tls.c */

/* kind_number.c: engine.version. Of a release series such as 8.4, it stores the first number. */
hf_key_reader hf_read_version;

/* The key of a table by any of its names, NULL = unknown. */
const struct hf_key *hf_key_find(const struct hf_key *keys, const char *name);

/* The known key that name most likely means, NULL = none is near. */
const struct hf_key *hf_key_nearest(const struct hf_key *keys, const char *name);

/* Writes a dotted path below `keys` with the manual's names. Returns its key, NULL = unknown. */
const struct hf_key *hf_key_manual_path(const struct hf_key *keys, const char *path, char *ret,
                                        size_t size);

static inline bool hf_key_is_in(const struct hf_key *key, enum hf_key_names names)
{
    return !key->only || key->only == names;
}

/* The name that every released version reads. */
static inline const char *hf_key_released(const struct hf_key *key)
{
    return key->former ? key->former : key->name;
}

/* Is the key one for an engine with these traits (of enum hf_engine_trait)? */
static inline bool hf_key_applies(const struct hf_key *key, unsigned engine_is)
{
    return key->engines == 0 || (key->engines & engine_is) != 0;
}

#define HF_FIELD(type, field)                                                                      \
    .offset = offsetof(struct type, field), .size = sizeof(((struct type *)0)->field)

#endif
