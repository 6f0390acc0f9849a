/*
 * examine.h - what speaks against an instance's engine on this node, before it matters: for
 * validate and apply. Changes nothing, and needs root but for the settings.
 */
#ifndef HF_DRIVER_ENGINE_EXAMINE_H
#define HF_DRIVER_ENGINE_EXAMINE_H

#include <stdint.h>

#include "base/strbuf.h"
#include "driver/driver.h"

enum hf_examination {
    HF_EXAMINE_SETTINGS, /* would the engine take its settings? asked of its own program */
    HF_EXAMINE_PLACES,   /* does it keep something elsewhere than on the instance's disks? */
    HF_EXAMINE_DURABLE,  /* what loses acknowledged commits, as the running server says? */
    HF_EXAMINE_FILES,    /* which files does that read that are not on the instance's disks? */
    HF_EXAMINE_NEEDS,    /* the same, with libraries and folders for temporary files */
    HF_EXAMINE_LACKS,    /* which of those that it needs does this node not have for it? */
    HF_EXAMINE_SERVES,   /* what does the running server keep from clients, though it answers? */
    HF_EXAMINE_STATES,   /* what has this node of those that its row wants alike (HF_STATED_IS)? */
    HF_EXAMINE_LOGIN,    /* HF_LOGS_IN: what is wrong with the way in which this node keeps it? */
    HF_EXAMINE_RIGHTS,   /* and what does the server that runs here deny to that login? */
    HF_EXAMINE_CHECKS,   /* which of the request's checks does that server fail? */
    HF_EXAMINE_ACCESS,   /* whom does that server admit from the network without a password? */
};

/* How a comment of the configuration begins by which a daemon tells `holdfast inspect facts` what
 * the running server of an instance reads of its node: a setting and a path follow. */
#define HF_EXAMINE_READS "\n# %s reads "

/* The whole text of a question to the nodes, and then the first line of the configuration: only the
 * facts of storage are wanted. An older version reads all. */
#define HF_EXAMINE_STORAGE "# holdfast: the facts of storage only\n"
/* A first line that requests logs instead of facts. A JSON query follows (cli/diagnose). */
#define HF_EXAMINE_LOGS "#holdfast-logs:"

/* A comment by which a daemon says that the configuration is in force. Only then do the nodes
 * connect to its addresses. */
#define HF_EXAMINE_IN_FORCE "\n# holdfast: this configuration is in force\n"

/* Not by the daemon's own looks, to which every line is a fault. */
static inline bool hf_examined_for_people(const struct hf_driver_request *request)
{
    return request->op != HF_OP_ENGINE_LOOK && request->op != HF_OP_ENGINE_RECHECK;
}

/* Adds a line for each thing that was found, tagged with its finding code (hf_strbuf_tag).
 * 0: it was looked at; -ENOENT: there is nothing to look
 * at here now (no program, no mounted disk, no running server); or another negative errno.
 * Where the request is of no operation (hf_examined_for_people), a line with HF_FINDING_UNKNOWN
 * says what could not be looked at. */
int hf_engine_examine(const struct hf_driver_request *request, enum hf_examination what,
                      uint64_t until_ms, struct hf_strbuf *out);

/* The examinations between on and off are of this one instance, and may share a session with its
 * server. */
void hf_engine_examine_together(const struct hf_driver_request *request, bool on);

/* One host of a connection string. */
struct hf_connect_target {
    const char *string; /* as `holdfast databases` prints it */
    const char *host;
    uint16_t port;
    const char *ca;        /* NULL = the string does not ask for TLS */
    const char *superuser; /* engine.user */
    const char *local;     /* the host's IP address if this node has it, or NULL */
    bool other_node;       /* the address belongs to the cluster, but not to this node */
};

enum hf_connect_result {
    HF_CONNECT_SKIPPED, /* the node that has the address must try it */
    HF_CONNECT_FAILED,
    HF_CONNECT_REACHED, /* the server began authentication, after any TLS handshake */
    HF_CONNECT_OPEN,    /* the server accepted a login without a password */
};

#endif
