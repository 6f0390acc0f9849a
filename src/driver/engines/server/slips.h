/*
 * slips.h - what ends the next start of a server that runs here, although its program takes the
 * settings. A finding holds up moves, so only what is certain is one. For root's processes.
 *
 * Each function adds a line for what it finds. A relative path is one in the data directory.
 */
#ifndef HF_DRIVER_SERVER_SLIPS_H
#define HF_DRIVER_SERVER_SLIPS_H

#include <limits.h>

#include "driver/engines/server/server.h"

struct hf_slips {
    const struct hf_driver_engine *engine;
    struct hf_process_user user;
    struct hf_strbuf *out;
};

/* False: nothing can be said; the server does not run here, or the caller is not root. */
bool hf_slips_begin(struct hf_slips *slips, const struct hf_driver_request *request,
                    struct hf_strbuf *out);

void hf_slips_path(const struct hf_slips *slips, const char *path, char ret[PATH_MAX]);

/* What a setting names must be there, for that mode of access(2); "" names nothing. False: it is
 * not. */
bool hf_slips_need(const struct hf_slips *slips, const char *setting, const char *path, int mode);

/* If it is there, the server must be able to write it; "" = the data directory. False: it is not.
 */
bool hf_slips_own(const struct hf_slips *slips, const char *path);

/* Both files are there, and must make a pair. */
void hf_slips_certificate(const struct hf_slips *slips, const char *setting, const char *path,
                          const char *key_path);

/* Of no start, which passes over them: databases that the running server may not write. They are
 * the folders in that one that have a file called mark. */
void hf_slips_databases(const struct hf_driver_request *request, const char *folder,
                        const char *mark, struct hf_strbuf *out);

#endif
