/*
 * facts.h - what one node is like, as one JSON document, for the rules of validate.
 *
 * The collector only reads: files below a root, the answers of programs that change nothing, and a
 * few questions to the kernel. It judges nothing; what could not be read is left out, and the rules
 * then say that a check did not run. Bytes, MiB, milliseconds and microseconds stand in the names
 * of the members. holdfast-inspect(1) lists the sections.
 */
#ifndef HF_VALIDATE_FACTS_H
#define HF_VALIDATE_FACTS_H

#include <stdbool.h>

#include <jansson.h>

#include "base/strbuf.h"
#include "core/spec.h"

#define HF_FACTS_FORMAT 1

/* Where facts come from. A test gives a directory and its own answers of programs and disks. */
struct hf_facts_source {
    const char *root; /* before every path; "" = this machine */

    /* Runs argv (ends with NULL; argv[0] is a program's name), appends what it prints, standard
     * error included. Returns its exit status, -ENOENT when it is not installed, -ETIMEDOUT, or
     * another negative errno. NULL: programs of this machine. */
    int (*run)(void *user, const char *const argv[], struct hf_strbuf *out);

    /* Whether a disk answers a question about persistent reservations: "yes", "no", or NULL when
     * that cannot be told. Reads only. NULL: nothing is asked. */
    const char *(*reservations)(void *user, const char *device);

    /* Whether a disk says that it has a volatile write cache: 1, 0, or -1 when it does not tell.
     * NULL: nothing is asked. */
    int (*caches)(void *user, const char *device);

    /* Whether it is multipath that gives an error at once when it has no path. NULL: not asked. */
    bool (*impatient)(void *user, const char *device);

    /* Whether it says that it can be used: 1, 0, or -1 when it cannot be asked. A disk that its
     * array no longer gives to this node is there for the kernel all the same. NULL: nothing is
     * asked. */
    int (*answers)(void *user, const char *device);

    /* What is on a disk that this node does not use: "ext4", "partitions", "" = nothing that is
     * known. False: it cannot be told. NULL: no disk is read. */
    bool (*content)(void *user, const char *device, char *ret, size_t size);

    /* Describes a disk with storage layers (validate/volumes.h); NULL for a whole LUN. thorough
     * adds the slow tests. NULL: layers are not resolved. */
    json_t *(*volume)(void *user, const struct hf_spec *spec, uint16_t instance, unsigned disk,
                      bool thorough);

    /* What a fence agent says of a node's power: "on", "off" or "unknown", and its words in said.
     * until_ms: of hf_monotonic_ms. Changes nothing. NULL: no agent is asked. */
    const char *(*power)(void *user, const struct hf_agent_spec *agent, const char *node,
                         uint64_t until_ms, char *said, size_t room);

    /* What an agent is: "kind", whether it has "status", and a "refusal" if it is no fence. NULL:
     * that cannot be told. Else as above. */
    json_t *(*agent)(void *user, const struct hf_agent_spec *agent, uint64_t until_ms);

    /* What the switch calls the outlet that the options give to a node, "" = nothing. False: it
     * gives no list. Else as above. */
    bool (*outlet)(void *user, const struct hf_agent_spec *agent, const char *node,
                   uint64_t until_ms, char *ret, size_t size);

    /* What speaks against an instance's engine on this node: under "settings", "places", "durable",
     * "files", "lacks", "login", "rights" and "access" a list of texts each, where it could be
     * looked at; under "states" what must be alike. Changes nothing. until_ms: as above. NULL:
     * nothing is looked at. */
    json_t *(*engine)(void *user, const struct hf_instance_spec *instance, uint64_t until_ms);

    /* By instance, a list with each "host" and "port" of its connection string, the "result"
     * ("reached", "open", "failed" or "skipped") and a "text". "tls" says whether the certificate
     * was to be verified. In a list of hosts, "node" names the host. An address that the string
     * lacks is "unlisted". self: this node. until_ms: as above. NULL: nothing is tried. */
    json_t *(*connections)(void *user, const struct hf_spec *spec, unsigned self,
                           uint64_t until_ms);

    /* Whether a file system of that type takes mount options: 0; 1 = not, and why; negative: it
     * cannot be told. No disk is touched. NULL: nothing is asked. */
    int (*mounts)(void *user, const char *type, const char *options, char *why, size_t size);

    /* Adds "others" to each of these objects whose "address" it could ask the network for: the
     * hardware addresses of other computers that have it. NULL: nobody is asked. */
    void (*others)(void *user, json_t *addresses);

    /* Whether this node's corosync takes the cluster's timings: 0; 1 = not, and why; negative: it
     * cannot be told. NULL: it is not asked. */
    int (*timings)(void *user, const struct hf_cluster_spec *cluster, char *why, size_t size);

    /* What each of the stated poolers says to this node: its "label", how many of its databases
     * lead to instances ("leads"), and "findings". Changes nothing. NULL: none is asked. */
    json_t *(*poolers)(void *user, const struct hf_spec *spec);

    /* The backup repository: the identifiers of its "keys", a file that is "exposed" to other
     * users, a "fault", and the "write_fault" of a test file, which is "" after a success. So is
     * "read_back_fault", if the file was also to be read and deleted.
     * until_ms: as above. NULL: it is not asked. */
    json_t *(*repository)(void *user, const struct hf_spec *spec, uint64_t until_ms);

    /* Whether something listens there. NULL: nothing is tried. */
    bool (*reaches)(void *user, const char *host, unsigned port, int patience_ms);
    void *user;
    bool storage_only; /* no more is read than which node it is, and its disks */
    bool is_virtual;   /* this machine */
    uint64_t until_ms; /* set by hf_facts_collect: when the last program is ended */
    bool slow;         /* one program may use all of that time */
};

/* Facts of this node. spec: whom to look for (engines' users, disks, the other nodes); NULL: less
 * is looked for. The caller owns the result; NULL when memory ran out. Takes most of a second;
 * programs that hang are ended one by one, and all together after 15 s. */
json_t *hf_facts_collect(const struct hf_facts_source *source, const struct hf_spec *spec);

/* A disk of those facts, by a path that the node knows it by; NULL: it is not there. Borrowed. */
const json_t *hf_fact_disk(const json_t *facts, const char *device);

#endif
