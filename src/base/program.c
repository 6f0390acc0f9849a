#include "base/program.h"

#include <glob.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"

#define VERSION_MS 10000U

/* Returns what follows the layout in path, or NULL if path does not begin with it. */
static const char *match(const char *layout, const char *path, unsigned *ret_major)
{
    *ret_major = 0;
    for (; *layout; layout++) {
        size_t digits = strspn(path, "0123456789");
        if (*layout == '*' && digits > 0 && digits <= 3) {
            *ret_major = (unsigned)strtoul(path, NULL, 10);
            path += digits;
        } else if (*layout != *path++) {
            return NULL;
        }
    }
    return path;
}

bool hf_program_is_packaged(enum hf_engine_kind kind, const char *directory, unsigned *ret_major)
{
    const char *const *layouts = hf_engine(kind)->layouts;
    for (unsigned n = 0; n < HF_ENGINE_LAYOUTS_MAX && layouts[n]; n++) {
        const char *rest = match(layouts[n], directory, ret_major);
        if (rest && !rest[strspn(rest, "/")])
            return true;
    }
    *ret_major = 0;
    return false;
}

void hf_program_each(enum hf_engine_kind kind, const char *root,
                     bool (*each)(void *user, const struct hf_program *server), void *user)
{
    const struct hf_engine *engine = hf_engine(kind);
    bool more = true;
    for (unsigned n = 0; more && n < HF_ENGINE_LAYOUTS_MAX && engine->layouts[n]; n++) {
        char pattern[PATH_MAX];
        glob_t found = {0};
        hf_cut(pattern, sizeof(pattern), "%s%s/%s", root, engine->layouts[n], engine->program);
        (void)glob(pattern, 0, NULL, &found);
        for (size_t k = 0; more && k < found.gl_pathc; k++) {
            struct hf_program server = {.installed = true};
            hf_cut(server.path, sizeof(server.path), "%s", found.gl_pathv[k] + strlen(root));
            if (match(engine->layouts[n], server.path, &server.major) &&
                access(found.gl_pathv[k], root[0] ? F_OK : X_OK) == 0)
                more = each(user, &server);
        }
        globfree(&found);
    }
}

/* Parses output such as "postgres (PostgreSQL) 16.4". */
static unsigned ask_major(const char *path)
{
    const struct hf_child_spec spec = {.argv = HF_ARGV(path, "--version"),
                                       .environment = HF_CHILD_C_ENVIRONMENT,
                                       .in = HF_CHILD_NULL,
                                       .out = HF_CHILD_PIPE,
                                       .err = HF_CHILD_NULL,
                                       .output_max = 1024};
    struct hf_child child;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (hf_child_spawn(&spec, &child) < 0 ||
        hf_child_finish(&child, hf_monotonic_ms() + VERSION_MS, &out) != 0)
        return 0;
    return (unsigned)strtoul(out.data + strcspn(out.data, "123456789"), NULL, 10);
}

struct search {
    bool side_by_side;
    unsigned wanted;
    struct hf_program best;
};

static bool consider(void *user, const struct hf_program *server)
{
    struct search *search = user;
    if (!search->side_by_side) {
        search->best = *server;
        return false;
    }
    unsigned major = server->major ? server->major : ask_major(server->path);
    if (search->wanted ? major != search->wanted : major <= search->best.major)
        return true;
    search->best = *server;
    search->best.major = major;
    return !search->wanted;
}

static struct hf_program find_packaged(enum hf_engine_kind kind, unsigned major)
{
    const struct hf_engine *engine = hf_engine(kind);
    struct search search = {.side_by_side = engine->versions, .wanted = major};
    const char *first = engine->layouts[0];
    const char *star = first ? strchr(first, '*') : NULL;
    if (star)
        hf_cut(search.best.path, sizeof(search.best.path), "%.*s%u%s/%s", (int)(star - first),
               first, major, star + 1, engine->program);
    else
        hf_cut(search.best.path, sizeof(search.best.path), "%s", engine->program);
    hf_program_each(kind, "", consider, &search);
    return search.best;
}

/* MariaDB spreads its programs over several directories of one prefix. */
static struct hf_program find_in(const struct hf_engine *engine, const char *bindir,
                                 const char *name)
{
    static const char *const siblings[] = {"", "/../bin", "/../sbin", "/../libexec", "/../scripts"};
    size_t count = engine->versions ? 1 : sizeof(siblings) / sizeof(siblings[0]);
    struct hf_program program = {0};
    for (size_t n = 0; n < count && !program.installed; n++) {
        hf_cut(program.path, sizeof(program.path), "%s%s/%s", bindir, siblings[n], name);
        program.installed = access(program.path, X_OK) == 0;
    }
    if (!program.installed)
        hf_cut(program.path, sizeof(program.path), "%s/%s", bindir, name);
    return program;
}

struct hf_program hf_program_find(enum hf_engine_kind kind, const char *bindir, unsigned major,
                                  const char *name)
{
    const struct hf_engine *engine = hf_engine(kind);
    struct hf_program program =
        bindir[0] ? find_in(engine, bindir, engine->program) : find_packaged(kind, major);
    if (!name)
        return program;
    size_t keep = engine->versions ? strlen(program.path) - strlen(engine->program) : 0;
    if (bindir[0])
        hf_cut(program.path, sizeof(program.path), "%s", find_in(engine, bindir, name).path);
    else
        hf_cut(program.path + keep, sizeof(program.path) - keep, "%s", name);
    return program;
}
