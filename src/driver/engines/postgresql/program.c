/* program.c - the paths of an instance's PostgreSQL programs and libraries. */
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cut.h"
#include "driver/engines/postgresql/postgresql.h"

struct hf_program hf_postgresql_program(const struct hf_driver_engine *engine, unsigned version,
                                        const char *name)
{
    return hf_program_find(HF_ENGINE_POSTGRESQL, engine->bindir,
                           version ? version : engine->version, name);
}

/* pg_config is often in a development package. Every $libdir contains plpgsql.so. */
void hf_postgresql_library(const struct hf_driver_engine *engine, unsigned version,
                           const char *name, char *ret, size_t size)
{
    static const char *const directories[] = {"lib",       "lib64",          "lib64/pgsql",
                                              "lib/pgsql", "lib/postgresql", "lib64/postgresql"};
    struct hf_program server = hf_postgresql_program(engine, version, NULL);
    char resolved[PATH_MAX];
    bool linked = engine->bindir[0] && realpath(server.path, resolved);
    const char *prefix = dirname(dirname(linked ? resolved : server.path));
    const char *directory = directories[0];
    for (size_t n = 0; n < sizeof(directories) / sizeof(directories[0]); n++) {
        hf_cut(ret, size, "%s/%s/plpgsql.so", prefix, directories[n]);
        if (access(ret, F_OK) == 0) {
            directory = directories[n];
            break;
        }
    }
    hf_cut(ret, size, "%s/%s/%s", prefix, directory, name);
}
