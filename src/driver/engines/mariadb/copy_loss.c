/*
 * copy_loss.c - notices that a replica has lost relay log that it may have acknowledged.
 *
 * RESET SLAVE, CHANGE MASTER and START SLAVE discard the relay log. The pinned index shows that
 * this has happened. A hard link to the newest file, and the position at which that link was made,
 * show what the replica had received. Both also work while the driver is not running.
 * Failure mode: the log continued in a file that has no link yet -> that counts as a loss.
 */
#include "driver/engines/mariadb/copy_loss.h"

#include <string.h>

#include "base/cut.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_pin.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define INDEX HF_MARIADB_RELAY ".index"
#define NEWEST "holdfast.relay.newest"
#define NEXT "holdfast.relay.next"
#define RECEIVED "holdfast.relay.received"

static struct hf_ship_path path_of(const struct hf_driver_request *request, const char *name)
{
    return hf_ship_path("%s/%s", request->engine.data, name);
}

static enum hf_pin check_index(const struct hf_driver_request *request)
{
    return hf_pin_check(request->engine.user, path_of(request, INDEX).text);
}

static void link_newest(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    const char *user = request->engine.user;
    struct hf_strbuf HF_STRBUF_CLEANUP index;
    struct hf_replica now;
    char received[HF_GTID_TEXT];
    hf_strbuf_init(&index);
    (void)hf_copy_data_read(request, INDEX, &index);
    char *name = index.length ? strrchr(index.data, '/') : NULL;
    if (!name)
        return;
    struct hf_ship_path newest = path_of(request, strsep(&name, "\n") + 1);
    if (hf_pin_is_same(user, newest.text, path_of(request, NEWEST).text) ||
        !hf_pin_link(user, newest.text, path_of(request, NEXT).text) ||
        !hf_mariadb_replica_look(own, request, &now) || check_index(request) != HF_PIN_HOLDS)
        return;
    hf_gtids_text(&now.received, received);
    if (hf_copy_data_write(request, RECEIVED, received) == 0)
        (void)hf_copy_data_rename(request, NEXT, NEWEST);
}

void hf_mariadb_unpin_relay(const struct hf_driver_request *request)
{
    hf_pin_remove(request->engine.user, path_of(request, INDEX).text);
    (void)hf_theirs_unlink(request->engine.user, path_of(request, NEWEST).text);
    (void)hf_theirs_unlink(request->engine.user, path_of(request, NEXT).text);
}

void hf_mariadb_pin_relay(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    hf_mariadb_unpin_relay(request);
    hf_pin_set(request->engine.user, path_of(request, INDEX).text);
    link_newest(own, request);
}

/* Whether `has` includes all that the pinned relay log received. */
static bool covers_pinned(const struct hf_driver_request *request, const struct hf_gtids *has)
{
    const struct hf_driver_engine *engine = &request->engine;
    struct hf_gtids received;
    char text[HF_GTID_TEXT];
    return hf_mariadb_relay_end(engine, NEWEST, &received) &&
           hf_server_read_file(engine->user, engine->data, RECEIVED, text, sizeof(text)) >= 0 &&
           hf_gtids_add(&received, text) && hf_gtids_cover(has, &received);
}

static bool record_loss(struct hf_mariadb *own, const struct hf_driver_request *request)
{
    if (hf_mariadb_has_file(&request->engine, HF_MARIADB_LOST) ||
        hf_copy_data_touch(request, HF_MARIADB_LOST) == 0)
        return true;
    hf_cut(own->text, sizeof(own->text), "the data directory is not writable");
    return false;
}

bool hf_mariadb_watch_relay(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const struct hf_replica *replica, bool *ret_lost)
{
    enum hf_pin pin = check_index(request);
    *ret_lost = pin == HF_PIN_REPLACED && !covers_pinned(request, &replica->applied);
    if (*ret_lost && !record_loss(own, request))
        return false;
    if (pin == HF_PIN_REPLACED)
        hf_drift_check_position(request, replica);
    if (pin != HF_PIN_HOLDS)
        hf_mariadb_pin_relay(own, request);
    else if (replica->receives)
        link_newest(own, request);
    return true;
}

bool hf_mariadb_audit_relay(struct hf_mariadb *own, const struct hf_driver_request *request,
                            const struct hf_replica *replica, struct hf_relay *ret)
{
    struct hf_error error;
    if (hf_mariadb_relay_read(&request->engine, &replica->applied, &replica->logged, ret, &error) <
        0) {
        hf_cut(own->text, sizeof(own->text), "%s", error.text);
        return false;
    }
    bool lost = ret->gap || !hf_gtids_cover(&ret->last, &replica->received) ||
                (check_index(request) == HF_PIN_REPLACED && !covers_pinned(request, &ret->last));
    /* A file that was deleted while the server was down shows only in its link. */
    struct hf_gtids linked;
    if (!lost && hf_mariadb_relay_end(&request->engine, NEWEST, &linked))
        lost = !hf_gtids_cover(&ret->last, &linked);
    if (ret->gap) {
        *ret = (struct hf_relay){.last = replica->applied, .conflict = ret->conflict};
        for (unsigned k = 0; k < replica->logged.count; k++)
            (void)hf_gtids_put(&ret->last, replica->logged.of[k]);
    }
    return !lost || record_loss(own, request);
}
