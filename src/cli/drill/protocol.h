/* protocol.h - how the drill's client (client.h) talks to one family of database servers. */
#ifndef HF_CLI_DRILL_PROTOCOL_H
#define HF_CLI_DRILL_PROTOCOL_H

#include <stdbool.h>
#include <stdint.h>

enum {
    HF_DRILL_REACH_MS = 250,    /* for the kernel of a server that is there */
    HF_DRILL_CONNECT_MS = 5000, /* a busy server gets time to answer */
    HF_DRILL_ANSWER_MS = 5000,  /* the new owner resets the connections to a dead server sooner */
    HF_DRILL_TROUBLE_MAX = 200,
};

/* One connection. The caller sets `table` and zeroes the rest. */
struct hf_drill_session {
    const char *table;
    void *connection;
    bool own_database; /* the table is in a database of the same name */
    bool rejected;     /* the failure was no timeout, and repeating it could lock the account */
    char trouble[HF_DRILL_TROUBLE_MAX];
};

/* Every call that fails sets session->trouble. */
struct hf_drill_protocol {
    const char *password_file;
    bool (*open)(struct hf_drill_session *session, const char *conninfo);
    bool (*create)(struct hf_drill_session *session);
    /* Commits the row, which may exist from an attempt that got no answer. */
    bool (*insert)(struct hf_drill_session *session, int64_t id);
    /* The number of rows up to last_id, or -1. */
    int64_t (*count)(struct hf_drill_session *session, int64_t last_id);
    bool (*drop)(struct hf_drill_session *session);
    void (*close)(struct hf_drill_session *session); /* also after a failed open */
};

extern const struct hf_drill_protocol hf_drill_libpq, hf_drill_libmariadb;

/* Keeps the first line of the text as session->trouble. Returns false. */
bool hf_drill_fail(struct hf_drill_session *session, const char *text);

#endif
