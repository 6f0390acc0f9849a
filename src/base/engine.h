/*
 * engine.h - what is known of each kind of engine: one row a kind, in base/engines.def.
 *
 * "Is it a database?", "which port?" are asked here: nobody compares kinds. What a kind does (its
 * start, stop and probe) is in a folder with the kind's word, src/driver/engines/WORD.
 */
#ifndef HF_BASE_ENGINE_H
#define HF_BASE_ENGINE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/finding.h"

/* HF_ENGINE_POSTGRESQL, ... The number is stored, and travels between nodes. */
#define HF_BACKUP_PORT 5413U /* for database files between nodes */

enum hf_engine_kind {
#define HF_ENGINE(NAME, word, ...) HF_ENGINE_##NAME,
#include "base/engines.def"
    HF_ENGINE_KINDS
};

/* What a kind is; keys of cluster.yaml are for one or more of these. */
enum hf_engine_trait {
    HF_IS_DATABASE = 1,     /* a server with a data directory, which answers queries at its port */
    HF_IS_UNIT = 2,         /* engine.unit names a systemd unit */
    HF_IS_AGENT = 4,        /* engine.agent names an OCF agent */
    HF_CAN_DEGRADE = 8,     /* takes the settings of a degraded profile */
    HF_LISTS_SETTINGS = 16, /* ... which are those of config/engine_settings.c; else amounts that
                               engine.settings states as well */
    HF_LOGS_IN = 32,        /* it is asked with the login in the file of engine.credentials */
    HF_IS_PACED = 64,       /* tells how much log it would replay, and takes the keys of recovery */
    HF_UPGRADES_DATA = 128, /* a newer major version converts the data at its start, unasked */
    HF_CAN_COPY = 256,      /* it can follow another instance, and wait for those that follow it */
    HF_HAS_BINDIR = 8192,   /* engine.bindir can select its installation */
    HF_IS_SHIPPED = 4096,   /* its log can be shipped, marked and restored (driver/ship/ship.h) */
    HF_COPIES_FAR = 65536,  /* a copy of it may be delayed, or in another cluster */
    HF_KILL_COMMITS = 131072, /* a client can make commits succeed that wait for a replica */
    HF_HAS_TLS = 262144, /* Holdfast can provide its certificate (driver/engines/server/tls.h) */
    HF_HAS_RELAY_LOG = 524288, /* a replica can acknowledge a change that it cannot apply */
    HF_ENGINE_ANY = INT32_MAX, /* the kind is not known */
};

/*
 * What a client's driver takes to connect. In text stands %a for host:port (of a URL), %h and %p
 * for each alone; for the name of the database %d as it is, %e as a URL has it, and, quoted where
 * it must be, %b in ODBC's braces and %q in the quotes of .NET; %j as a text of JSON. What is in []
 * is left out where no database is listed, what is in <> for a copy, which takes no writes.
 * With several hosts, %a and %h are lists, and text in () is included. %l is %h for one host and %a
 * for several. %{A|B} is A for one host and B for several. If the instance has TLS, `tls`
 * replaces %t and all that follows it; in `tls`, %c is the file with the CA certificate.
 */
struct hf_engine_string {
    const char *text;  /* NULL = none */
    const char *ipv6;  /* in its place where the host is such an address; NULL = the same */
    const char *tls;   /* the parameters that verify the server */
    const char *never; /* characters of a name that cannot stand in it; NULL = any can */
    const char *why;   /* there is none, for such a name or at all; NULL = it is not known */
    bool several;      /* the driver accepts a list of hosts */
};

/* A setting of the engine that Holdfast states itself: it follows from the instance. */
struct hf_engine_owned {
    const char *setting;
    const char *key; /* of the instance in cluster.yaml, which says it; NULL = none does */
};

/* In which instances Holdfast controls a setting. */
enum hf_override_scope {
    HF_WITH_REPLICAS,
    HF_WITH_LOG, /* replicas or backups */
    HF_WITH_MEMBERS,
    HF_WITH_TLS_REQUIRED,
    HF_WITH_CERTIFICATE,
};

/* A setting that engine.settings may have, although Holdfast sets it too. */
struct hf_engine_override {
    const char *pattern; /* for fnmatch with FNM_EXTMATCH; NULL = the end */
    enum hf_override_scope scope;
    const char *value;   /* Holdfast's own, with on and off for switches; NULL = it varies */
    const char *instead; /* the key of the instance to use; NULL = there is none */
};

/*
 * What a kind's driver states of each node (HF_EXAMINE_STATES), and must be the same on all that
 * may own an instance. Its line is the name, one of these, and the value or the reason.
 * These names and separators are a wire format that released nodes parse: do not reword them.
 */
#define HF_STATED_IS " is "
#define HF_STATED_UNKNOWN " cannot be told: "
#define HF_STATED_MISSING " lacks: "
#define HF_STATED_FITS " that fits is "   /* a server has opened all of the data with that */
#define HF_STATED_FAILS " that fails is " /* and with that it could not */

struct hf_engine_alike {
    const char *what;
    const char *advice; /* where it differs, or lacks */
    const char *unsure; /* in its place while none is known to fit; NULL = the owner's is right */
};

/* HF_LOGS_IN: stated as three prints, a blank between them: of a secret of the node, and, made with
 * that secret, of the login's name and of name and password. */
#define HF_STATED_LOGIN "the login"

/* What a major version is sold as. */
struct hf_engine_year {
    uint16_t year, version;
};

/* Where what is stated has this word, an instance has no more than so many possible owners. */
struct hf_engine_limit {
    const char *what, *word;
    unsigned owners;
};

/* A parameter of the agent that a kind replaces. Without key and advice Holdfast settles it. */
struct hf_engine_parameter {
    const char *name;
    const char *key;    /* of the instance: engine.KEY, health.KEY or stop_timeout; NULL = none */
    const char *usual;  /* the agent's default; NULL = that of the key */
    bool seconds;       /* a number of them, which the key takes as a duration */
    const char *advice; /* without a key: where it is not the usual one. With: where it is odd */
    const char *odd;    /* a value that means something else here */
    const char *data;   /* it is a folder, and this one in it may have the data; NULL = no */
};

#define HF_ENGINE_PARAMETERS_MAX 12u

/* The resource agent of Pacemaker, ocf:PROVIDER:TYPE, whose resources become instances of a kind.
 */
struct hf_engine_agent {
    const char *provider, *type; /* NULL = there is none */
    const char *data;            /* where its server has that */
    const char *name_setting;    /* the resource's name is the server's, and is kept in this one */
    const char *several;         /* what to see to where a cluster has more than one */
    struct hf_engine_parameter parameters[HF_ENGINE_PARAMETERS_MAX]; /* name NULL = the end */
    struct {
        const char *type, *is, *advice;
    } other; /* another agent of that provider, of which no instance can be made */
};

/* What people are told in the kind's own words. NULL = what is said of every kind will do. */
struct hf_engine_advice {
    const char *package;   /* its name, where the column of that name has none */
    const char *example;   /* of engine.settings */
    const char *names;     /* a sentence, for what cannot be the name of a setting */
    const char *settings;  /* one more, for a setting that it does not take */
    const char *durable;   /* a sentence: how what loses commits is undone */
    const char *upgrade;   /* the tool that brings its data to a newer version */
    const char *exhausted; /* where to look when it has no connection to spare */
};

/* The setting that says how much memory a server takes. */
struct hf_engine_memory {
    const char *setting;  /* NULL = none does */
    unsigned bytes;       /* of each, where its number has no unit */
    unsigned share;       /* per cent of the node that it takes without; 0 = little */
    const char *known_as; /* how the name begins that people have for it; NULL = no other */
};

/* What a driver states (HF_STATED_IS) where its node's own files may have that setting. */
#define HF_STATED_MEMORY "its memory"

/* Minimum resource limits of a server, as in its vendor's systemd unit. 0 = inherit the limit. */
#define HF_RLIMIT_MAX UINT64_MAX
struct hf_engine_rlimits {
    uint64_t files, processes, locked_bytes;
};

#define HF_ENGINE_ALIKE_MAX 4u
#define HF_ENGINE_YEARS_MAX 4u
#define HF_ENGINE_LIMITS_MAX 4u
#define HF_ENGINE_OWNED_MAX 22u
#define HF_ENGINE_LAYOUTS_MAX 6u
#define HF_ENGINE_FILES_MAX 2u
#define HF_ENGINE_DURABLE_MAX 4u
#define HF_ENGINE_SHIPPING_MAX 3u

struct hf_engine {
    const char *one_copy; /* why it can have only one replica on shared disks; NULL = no limit */
    bool single_ack;      /* a commit can wait for only one acknowledgement */
    const char *word;     /* in cluster.yaml and in answers */
    const char *name;     /* for people */
    bool pooled;          /* a PgBouncer can stand before it; its driver can `settle` then */
    unsigned is;          /* set of enum hf_engine_trait */
    uint16_t port;        /* 0 = not known */
    const char *user;     /* whom it runs as, where none is stated: as Debian's packages name it */
    const char *credentials; /* HF_LOGS_IN: the file, where none is stated */

    /* Directories in which packages install the server, in search order (base/program.h). A "*"
     * stands for the major version. */
    const char *layouts[HF_ENGINE_LAYOUTS_MAX];
    bool versions;      /* several major versions can be installed side by side */
    bool series;        /* the first two version numbers identify the data format, as in 11.8 */
    unsigned newest[2]; /* the newest known major version and series; 0 = no limit */
    bool ipv4_only;

    /* For validate, of a database: how its version is found out. */
    const char *program; /* the server's file name, or its only path; it accepts --version */
    const char *package; /* ... or is not run: this one of dpkg or rpm has its version */
    const char *data_version[HF_ENGINE_FILES_MAX]; /* files of the data directory: the version that
                                                      used it last */
    struct hf_engine_year years[HF_ENGINE_YEARS_MAX]; /* year 0 = the end */

    /* For validate: what must not be. */
    const char *boot_unit; /* the unit that its package starts at boot; NULL = none */
    const char *durable[HF_ENGINE_DURABLE_MAX]; /* settings that, when off, lose what clients were
                                                   told is safe */

    /* For validate: what its possible owners must be like. what NULL = the end. */
    struct hf_engine_alike alike[HF_ENGINE_ALIKE_MAX];
    struct hf_engine_limit limits[HF_ENGINE_LIMITS_MAX];
    unsigned host_name_max; /* characters before the first dot; 0 = any */

    struct hf_engine_owned owned[HF_ENGINE_OWNED_MAX]; /* setting NULL = the end */
    const struct hf_engine_override *overrides;        /* NULL = none */
    const char *shipping[HF_ENGINE_SHIPPING_MAX]; /* Holdfast's as well while its log is shipped */

    const char *crash_unsafe;  /* the tables that can lose rows in a crash; NULL = none */
    uint16_t detach_ms;        /* time for a replica to disconnect from a dead primary */
    uint16_t backup_port;      /* a new replica fetches its data from this port; 0 = none */
    const char *reserved_port; /* the setting for base/reserved_port.h; NULL = it has none */

    bool one_address;  /* it listens on one IP address or on all, but not on a list */
    uint16_t own_port; /* it listens there for itself, so engine.port is another; 0 = none */
    struct hf_engine_memory memory;
    struct hf_engine_rlimits rlimits;
    struct hf_engine_advice advice;

    struct hf_engine_string libpq, jdbc, odbc, dotnet, javascript, libmariadb;
    bool all_strings; /* none of them is the usual one: all are shown unasked */

    struct hf_engine_agent replaces; /* for holdfast import */
};

/* The row of a kind, never NULL: of a number without one (a newer version's) "unknown". */
const struct hf_engine *hf_engine(unsigned kind);

/* The kind of a word, HF_ENGINE_KINDS = there is none. */
enum hf_engine_kind hf_engine_find(const char *word);

/* Whether two names mean one setting: in any capitals, and MariaDB takes - for _. */
bool hf_engine_same_setting(const char *one, const char *two);

/* The row of a setting that the file may not state; NULL: it may. */
const struct hf_engine_owned *hf_engine_owned(unsigned kind, const char *setting);

/* The row of a setting that Holdfast sets to something other than this value, or NULL. */
const struct hf_engine_override *hf_engine_override(unsigned kind, const char *setting,
                                                    const char *value);
/* Completes "in an instance with". */
const char *hf_override_scope_text(enum hf_override_scope scope);

/* All words in the order of their numbers, then NULL. */
extern const char *const hf_engine_words[];

#endif
