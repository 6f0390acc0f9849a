/*
 * copy_rewind.h - the parts of a rewind, for the files copy_rewind*.c only.
 *
 * A function that returns int gives 0, or a negative errno.
 */
#ifndef HF_DRIVER_POSTGRESQL_COPY_REWIND_H
#define HF_DRIVER_POSTGRESQL_COPY_REWIND_H

#include <sys/stat.h>

#include "base/child.h"
#include "driver/engines/postgresql/copy_fetch.h"

/* pg_rewind never changes a file with this ending that both sides list. Second links with such
 * names keep the local WAL in pg_wal, which can be a file system of its own. */
#define HF_REWIND_KEPT ".PG_VERSION"
#define HF_REWIND_RELAY_PORT "1" /* only names the socket */

/* copy_rewind_files.c. A path in DATA.rewind. */
struct hf_ship_path hf_rewind_path(const struct hf_driver_engine *engine, const char *name);

/* ---- copy_rewind_resume.c ---- */

/* These numbers are stored. */
enum hf_rewind_phase {
    HF_REWIND_NONE,
    HF_REWIND_RECOVERING, /* crash recovery may have added WAL of its own */
    HF_REWIND_COPYING,    /* pg_rewind may have changed files */
    HF_REWIND_REPLAYING,  /* the server has all that it needs to become consistent */
};

struct hf_rewind_state {
    enum hf_rewind_phase phase;
    uint64_t fork;
    unsigned timeline, starts; /* replay was started so often with a source on that timeline */
};

struct hf_rewind_state hf_rewind_load(const struct hf_driver_request *request);
int hf_rewind_store(const struct hf_driver_request *request, struct hf_rewind_state state);
/* Records what hf_rewind_reset needs. again: that function has just run. */
int hf_rewind_record(const struct hf_driver_request *request, bool again);
/* Whether a server that could commit has run on the data since the rewind began. */
bool hf_rewind_was_disturbed(const struct hf_driver_request *request, enum hf_rewind_phase phase);
/* The same question for a run of pg_rewind that completes. hf_rewind_watch_end answers it. */
struct hf_rewind_watch {
    int fd;
    struct stat before;
};
struct hf_rewind_watch hf_rewind_watch_begin(const struct hf_driver_engine *engine);
bool hf_rewind_watch_end(const struct hf_driver_engine *engine, struct hf_rewind_watch *watch);
/* Makes the data directory fit for another run of pg_rewind. */
int hf_rewind_reset(const struct hf_driver_request *request);
/* Empties pg_wal of all but the second links. */
int hf_rewind_clear_wal(const struct hf_driver_request *request);
/* Brings back the segments on the source's timelines that end before `fork`. */
int hf_rewind_restore_wal(const struct hf_fetch *fetch, uint64_t fork);
void hf_rewind_drop_links(const struct hf_driver_request *request);

/* ---- copy_rewind_relay.c ---- */

enum hf_relay_end {
    HF_RELAY_DONE, /* also if the source has refused the login or a statement */
    HF_RELAY_LOST,
    HF_RELAY_FULL, /* the source has no free connection */
};

/* Serves one connection on a socket in the instance's runtime directory. */
int hf_rewind_relay_begin(const struct hf_driver_request *request, struct hf_child *ret);
enum hf_relay_end hf_rewind_relay_end(const struct hf_driver_request *request,
                                      struct hf_child *child);

#endif
