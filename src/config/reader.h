/*
 * reader.h - what reading a file carries along: where we are, what was found, what was wrong.
 */
#ifndef HF_CONFIG_READER_H
#define HF_CONFIG_READER_H

#include "config/schema.h"
#include "config/yaml.h"

#define HF_READER_PATH_MAX 192
#define HF_READER_FORMER_MAX 16

struct hf_resolver;

/* A key that the file writes with its released name, as two dotted paths. */
struct hf_former_name {
    char written[48], manual[48];
};

struct hf_reader {
    const char *file_name;
    struct hf_config_errors *errors;
    struct hf_spec *spec;           /* being filled */
    void *settings;                 /* filled instead of spec (settings_file.h) */
    const struct hf_spec *current;  /* NULL = none */
    unsigned engine_is;             /* traits of the instance that is read, or HF_ENGINE_ANY */
    const struct hf_engine *engine; /* its row, that of no kind where it is not known */
    char where[HF_NAME_MAX + 16];   /* "instance main", "" = the cluster */
    char path[HF_READER_PATH_MAX];  /* "health.timeout" */
    uint16_t format;                /* the state format in use; 0 = unknown */
    bool in_force;                  /* the text is what a cluster has */
    bool failed;                    /* no memory */
    const char *text;               /* of the file */
    size_t length;
    const struct hf_resolver *resolver; /* NULL = host names are already resolved (resolve.h) */
    struct hf_strbuf *comments;         /* receives the resolver's results */
    bool unresolved;                    /* the resolver objected to an address */
    struct hf_former_name former[HF_READER_FORMER_MAX]; /* unused ones are empty */
    const struct hf_yaml *root;
    const struct hf_yaml *nodes[HF_NODES_MAX]; /* where each slot stands, NULL = free */
    const struct hf_yaml *instances[HF_INSTANCES_MAX];
};

/* hf_yaml_load for cluster.yaml: hf_yaml_get then finds a renamed key by either name. */
int hf_read_load(const char *file_name, const char *text, size_t length,
                 struct hf_config_errors *errors, struct hf_yaml_document **ret_document);

/* Adds an error at yaml, about r->where. The text is "what is wrong\n  what to do". */
__attribute__((format(printf, 3, 4))) void hf_fault(struct hf_reader *r, const struct hf_yaml *yaml,
                                                    const char *format, ...);

/* Says what the following errors are about: ("instance", "main"), ("", "") for the cluster. */
void hf_reader_enter(struct hf_reader *r, const char *what, const char *name);

/* The text of a single value; NULL (and an error) for a map, a list or nothing. */
const char *hf_read_scalar(struct hf_reader *r, const struct hf_yaml *yaml);

/* A list of one, where brackets were left out. */
struct hf_yaml_one {
    struct hf_yaml list, item;
};

/* The list, with at most max entries; one value alone is a list of it, in room. NULL and an error
 * for nothing, or for more. */
const struct hf_yaml *hf_read_list(struct hf_reader *r, const struct hf_yaml *yaml, int64_t max,
                                   struct hf_yaml_one *room);

/* Reads a map by its table into an entity. */
void hf_read_map(struct hf_reader *r, const struct hf_key *keys, const struct hf_yaml *yaml,
                 void *entity);

/* The same for the map of a key, which can be a single value if the key has `alone`. */
void hf_read_map_of(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                    void *entity);

/* Reads the whole tree: names first, so that references find their slots, then the bodies. */
void hf_read_spec(struct hf_reader *r);

/* Gives each name under nodes and instances its slot. */
void hf_read_names(struct hf_reader *r);
/* The same for a member of a replicated instance; HF_INSTANCE_NONE if no slot is free. */
unsigned hf_read_member_name(struct hf_reader *r, const char *name);

#endif
