/*
 * places.h - is what a server writes for good on the disks of its instance?
 *
 * Happy path: begin, then a look at each place; nothing is said. A place that is elsewhere (behind
 * a link, below another mount, by a setting) gets a line for people: where it leads and what to do.
 * The next owner of the instance would not have it, and what clients were told is safe would be
 * gone. Failure modes: a disk of the instance is not mounted -> -ENODEV from begin: what stands at
 * its mount point is this node's own.
 */
#ifndef HF_DRIVER_SERVER_PLACES_H
#define HF_DRIVER_SERVER_PLACES_H

#include <sys/types.h>

#include "base/error.h"
#include "base/strbuf.h"
#include "driver/driver.h"

struct hf_server_places {
    const struct hf_driver_request *request;
    const char *mount; /* of its first disk that has one */
    dev_t disks[HF_DRIVER_DISKS_MAX];
    unsigned count;        /* 0: no disk of it is mounted anywhere, and every place will do */
    struct hf_strbuf *out; /* a line for each place that is elsewhere */
};

/* Looks at the data directory as well. 0, or -ENODEV with an error. */
int hf_server_places_begin(struct hf_server_places *places, const struct hf_driver_request *request,
                           struct hf_strbuf *out, struct hf_error *error);

/* path: a file or folder, from the data directory on unless it begins with /. What is not there yet
 * counts where it would be made. what: how people call it. */
void hf_server_places_look(struct hf_server_places *places, const char *what, const char *path);

/* The same with the code to report for local data. was_made: the server created the file, so a
 * missing one is on another node. */
void hf_server_places_check(struct hf_server_places *places, enum hf_finding_code code,
                            const char *what, const char *path, bool was_made);

/* Whether it is on one of its disks, without a word. */
bool hf_server_places_has(const struct hf_server_places *places, const char *path);

/* Asks the running server a question; a line for each row. 0, or a negative errno. */
typedef int (*hf_server_ask_fn)(const struct hf_driver_request *request, const char *question,
                                uint64_t until_ms, struct hf_strbuf *out);

/* The files that the server reads, by a question whose rows are "SETTING PATH": adds those that are
 * elsewhere. They may be the same on every node, so nothing more is said. -ENOENT: no disk of it is
 * mounted here. */
int hf_server_files(const struct hf_driver_request *request, hf_server_ask_fn ask,
                    const char *question, uint64_t until_ms, struct hf_strbuf *out);

#endif
