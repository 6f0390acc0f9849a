/* program.h - finds a database's programs in engine.bindir or in the layouts of engines.def. */
#ifndef HF_BASE_PROGRAM_H
#define HF_BASE_PROGRAM_H

#include <stdbool.h>

#include "base/engine.h"

struct hf_program {
    char path[512];
    bool installed; /* the server exists; otherwise path is where the program was expected */
    unsigned major; /* of a side-by-side installation; 0 = unknown */
};

/*
 * Returns the program `name`, or the server if name is NULL. A bindir other than "" selects the
 * installation, with no fallback. Otherwise `major` chooses among side-by-side installations, and 0
 * selects the newest. If the engine has only one installation, its tools are left to PATH.
 *
 * This can block, because a packaged server in a directory without a version is run with --version.
 * Nothing in bindir is run. Callers must run those programs as engine.user, who may own them.
 */
struct hf_program hf_program_find(enum hf_engine_kind kind, const char *bindir, unsigned major,
                                  const char *name);

/* Calls `each` for every packaged server, in search order, until it returns false. `root` is "" or
 * a directory that stands for "/". Runs nothing, so major is known only from the directory name. */
void hf_program_each(enum hf_engine_kind kind, const char *root,
                     bool (*each)(void *user, const struct hf_program *server), void *user);

/* Returns whether a directory is one of the engine's layouts, and the major version in its name. */
bool hf_program_is_packaged(enum hf_engine_kind kind, const char *directory, unsigned *ret_major);

#endif
