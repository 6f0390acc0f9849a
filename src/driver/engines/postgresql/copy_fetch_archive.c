/*
 * copy_fetch_archive.c - fetches WAL from the instance's archive, or from the other site's.
 *
 * A child process downloads a batch of segments as the engine's user.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "driver/engines/postgresql/copy_fetch.h"
#include "driver/engines/postgresql/shipper.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"
#define ASK_MS 3000U

void hf_fetch_publish_archive(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    json_auto_t *repository = json_loads(request->engine.backups, 0, NULL);
    const char *folder = hf_json_text(repository, "folder");
    const char *home = hf_json_text(repository, "home");
    const char *below = folder[0] && strlen(home) > strlen(folder) ? home + strlen(folder) + 1 : "";
    if (request->copy.site[0] && !below[strspn(below, NAME_CHARACTERS "/")])
        hf_strbuf_addf(out, "holdfast.archive = '%s'\n", below);
}

/* The other site must not lead this one out of its repository. */
static bool is_archive_name(const char *name)
{
    size_t cluster = strspn(name, NAME_CHARACTERS);
    const char *instance = name + cluster + 1;
    return cluster && name[cluster] == '/' && instance[0] &&
           !instance[strspn(instance, NAME_CHARACTERS)];
}

bool hf_fetch_find_archive(struct hf_fetch *fetch, struct hf_source *source)
{
    json_auto_t *repository = json_loads(fetch->request->engine.backups, 0, NULL);
    const char *folder = hf_json_text(repository, "folder");
    struct hf_connection *site = &source->connection;
    bool leads = fetch->request->copy.leads;
    fetch->archive = hf_ship_path("%s", leads ? "" : hf_json_text(repository, "home"));
    if (!leads || !folder[0])
        return true;
    if (!hf_postgresql_own_ask(site, "SHOW holdfast.archive", hf_monotonic_ms() + ASK_MS))
        return strcmp(site->sqlstate, "42704") == 0;
    if (is_archive_name(site->value))
        fetch->archive = hf_ship_path("%s/%s", folder, site->value);
    return true;
}

struct batch {
    const struct hf_fetch *fetch;
    uint64_t until;
};

static int install(struct hf_ship *ship, const struct hf_fetch *fetch, const char *stored)
{
    struct hf_ship_path draft = hf_ship_path("%s/" HF_FETCH_DRAFT, ship->data);
    struct hf_segment_header header;
    json_auto_t *unauthenticated = json_array();
    (void)unlink(draft.text);
    ship->warnings = unauthenticated;
    int r = hf_archive_get(ship, HF_ARCHIVE_LOG, stored, draft.text);
    ship->warnings = NULL;
    if (r < 0)
        return r;
    /* Nobody would see a warning, so a segment needs a tag as soon as all writers add one. */
    if (json_array_size(unauthenticated) && hf_auth_seals(ship))
        return -ENOENT;
    if (!hf_postgresql_read_segment(ship->user, draft.text, &header) ||
        header.system != fetch->system)
        return -ENOENT;
    r = hf_fetch_install(fetch, fetch->segment_bytes);
    ship->error = fetch->state->error;
    return r;
}

/* Two members can take the same timeline number, and the archive keeps the files of the first. The
 * server would replay them. Each timeline is checked once, which *checked records. */
static int check_timeline(struct hf_ship *ship, const struct hf_fetch *fetch, const char *segment,
                          uint32_t *checked)
{
    uint32_t timeline = (uint32_t)strtoul(hf_ship_path("%.8s", segment).text, NULL, 16);
    if (timeline == *checked)
        return 0;
    *checked = timeline;
    int r = hf_archive_expect(ship,
                              hf_ship_path("%08X.history.%" PRIu64, timeline, fetch->system).text);
    r = r < 0 ? r : hf_postgresql_archive_conflicts(ship, timeline, fetch->system);
    return r < 0 ? -EIO : r ? -ENOENT : 0;
}

static int fetch_batch(struct hf_ship *ship, const struct hf_fetch *fetch, uint64_t until)
{
    json_auto_t *names = json_array();
    int r = hf_ship_mounted(ship->folder, &ship->error) < 0 ? -EIO : hf_ship_become(ship);
    if (r < 0 || prctl(PR_SET_PDEATHSIG, SIGKILL) < 0) /* a change of user clears it */
        return -EIO;
    hf_repo_refresh();
    for (uint64_t segment = fetch->state->next; segment < until; segment += fetch->segment_bytes) {
        struct hf_ship_path name = hf_fetch_name(fetch, segment);
        struct hf_ship_path own = hf_ship_path("%s.%" PRIu64, name.text, fetch->system);
        if (hf_archive_expect(ship, own.text) < 0)
            return -EIO;
        hf_ship_add(names, "%s", hf_archive_has(ship, own.text) ? own.text : name.text);
    }
    uint32_t checked = 1; /* the first timeline has no history */
    for (size_t n = 0; r >= 0 && n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        r = check_timeline(ship, fetch, name, &checked);
        if (r < 0)
            break;
        hf_archive_prefetch(ship, names, n);
        r = hf_archive_has(ship, name) ? install(ship, fetch, name) : -ENOENT;
    }
    return r;
}

static int run_batch(void *user, int fd)
{
    const struct batch *batch = user;
    const struct hf_driver_engine *engine = &batch->fetch->request->engine;
    json_auto_t *order = json_loads(engine->backups, 0, NULL);
    struct hf_ship ship;
    (void)fd;
    hf_ship_set_text(order, "home", batch->fetch->archive.text);
    hf_ship_set_text(order, "user", engine->user);
    hf_ship_set_text(order, "data", engine->data);
    hf_access_load(order);
    hf_ship_init(&ship, order);
    int r = fetch_batch(&ship, batch->fetch, batch->until);
    batch->fetch->state->error = ship.error;
    return -r;
}

int hf_fetch_from_archive(const struct hf_fetch *fetch, uint64_t until)
{
    uint64_t most = fetch->state->next + HF_FETCH_BATCH_BYTES;
    struct batch batch = {fetch, until < most ? until : most};
    const struct hf_child_spec spec = {
        .run = run_batch, .user = &batch, .name = "hf:catch-up", .flags = HF_CHILD_TIED};
    int status = hf_child_run(&spec, HF_CHILD_FOREVER, NULL);
    if (status < 0)
        hf_error_set(&fetch->state->error, "the download was interrupted");
    return status == 0 || status == ENOENT ? -status : -EIO;
}
