/*
 * copy_site.c - finds the server that leads the other site, among that site's addresses.
 *
 * Normal sequence: ask the address that answered last. After a failure, or if that server no longer
 * leads, ask the next one. A leader's address is saved beside the sockets, so that the WAL
 * receiver, pg_basebackup and pg_rewind use the same server.
 * Failure mode: the file cannot be written -> the previous address stays in use, and the search
 * continues.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/postgresql/copy_site.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/ship/ship.h"

#define ADDRESS_FILE "site.address"
#define LEADERSHIP_FILE "site.leadership"
#define ASK_MS 2000U
#define RESTART_MS 3000U
#define UNREAD_MAX 4U /* replies */
#define WAL_ALIGNMENT 8U
#define STEP_BYTES 256U /* more than the shutdown checkpoint, with a page header */

static unsigned misses;     /* addresses that this process has tried since the last answer */
static uint64_t restart_ms; /* until then, only the saved address is asked */

unsigned hf_site_count(const char *list)
{
    unsigned count = 1;
    for (const char *comma = strchr(list, ','); comma; comma = strchr(comma + 1, ','))
        count++;
    return count;
}

struct hf_site_address hf_site_address_at(const char *list, unsigned index)
{
    struct hf_site_address ret = {""};
    for (index %= hf_site_count(list); index; index--)
        list += strcspn(list, ",") + 1;
    hf_cut(ret.text, sizeof(ret.text), "%.*s", (int)strcspn(list, ","), list);
    return ret;
}

/* With one address there is nothing to choose. */
static bool load(const struct hf_driver_request *request, const char *name, char *ret, size_t size)
{
    char directory[HF_DRIVER_PATH_MAX];
    return hf_site_count(request->copy.site) > 1 &&
           hf_server_directory(request->instance, directory, sizeof(directory)) >= 0 &&
           hf_server_read_file(request->engine.user, directory, name, ret, size) >= 0;
}

static unsigned saved_index(const struct hf_driver_request *request)
{
    struct hf_site_address saved;
    unsigned count = hf_site_count(request->copy.site);
    if (!load(request, ADDRESS_FILE, saved.text, sizeof(saved.text)))
        return 0;
    for (unsigned index = 0; index < count; index++) {
        if (strcmp(hf_site_address_at(request->copy.site, index).text, saved.text) == 0)
            return index;
    }
    return 0;
}

static void save(const struct hf_driver_request *request, const char *name, const char *value)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_process_user user;
    hf_strbuf_init(&text);
    hf_strbuf_add(&text, value);
    if (hf_process_find_user(request->engine.user, &user) == 0)
        (void)hf_server_write_own(request->instance, &user, name, &text);
}

struct hf_leadership hf_site_known_leadership(const struct hf_driver_request *request)
{
    char text[48], *rest = text;
    if (!load(request, LEADERSHIP_FILE, text, sizeof(text)))
        return (struct hf_leadership){0};
    uint64_t term = strtoull(text, &rest, 10);
    return (struct hf_leadership){term, strtoull(rest, NULL, 10)};
}

void hf_site_note_leadership(const struct hf_driver_request *request,
                             struct hf_leadership leadership)
{
    save(request, LEADERSHIP_FILE,
         hf_ship_path("%" PRIu64 " %" PRIu64, leadership.term, leadership.number).text);
}

struct hf_site_statement hf_site_format(const struct hf_site *site)
{
    struct hf_site_statement ret = {0};
    hf_cut(ret.text, sizeof(ret.text), "%" PRIu64 " %" PRIu64 " %u", site->term, site->id,
           site->role);
    return ret;
}

struct hf_site hf_site_parse(const char *text)
{
    char *rest = NULL;
    uint64_t term = strtoull(text, &rest, 10);
    uint64_t id = strtoull(rest, &rest, 10);
    uint64_t role = strtoull(rest, NULL, 10);
    if (term >= HF_SITE_NUMBER_MAX || id >= HF_SITE_NUMBER_MAX || role >= HF_SITE_ROLES)
        return (struct hf_site){0};
    return (struct hf_site){.id = id, .term = term, .role = (uint8_t)role};
}

bool hf_site_is(const struct hf_driver_copy *copy, const char *address)
{
    return copy->site[0] && strcmp(address, copy->site) == 0;
}

struct hf_site_address hf_site_resolve(const struct hf_driver_request *request, const char *address)
{
    return hf_site_address_at(address,
                              hf_site_is(&request->copy, address) ? saved_index(request) : 0);
}

struct hf_site_address hf_site_candidate(const struct hf_driver_request *request)
{
    return hf_site_address_at(request->copy.site, saved_index(request) + misses);
}

void hf_site_missed(void)
{
    misses++;
}

/* A demoted primary is back sooner than the other addresses could be asked. */
void hf_site_await_restart(const struct hf_driver_request *request, uint64_t end)
{
    static uint64_t checked;
    if (!misses)
        return;
    if (end != checked)
        restart_ms = hf_site_ends_with_shutdown(request, end) ? hf_monotonic_ms() + RESTART_MS : 0;
    checked = end;
    if (hf_monotonic_ms() < restart_ms)
        misses = 0;
}

/* A server that says nothing about its role is the only one, or one that Holdfast does not manage.
 */
bool hf_site_leads(const struct hf_source *source)
{
    return source->serves || source->role == HF_SOURCE_STANDBY_LEADER ||
           (source->role == HF_SOURCE_UNSTATED && hf_site_count(source->request->copy.site) == 1);
}

bool hf_site_accept(const struct hf_source *source)
{
    const struct hf_driver_request *request = source->request;
    restart_ms = 0;
    /* Only the leader's node keeps that number up to date. */
    if (!hf_site_leads(source) ||
        (request->copy.leads && hf_site_is_deposed(source->site.term, source->leadership,
                                                   hf_site_known_leadership(request))))
        return false;
    if (strcmp(source->address.text, hf_site_resolve(request, request->copy.site).text) != 0)
        save(request, ADDRESS_FILE, source->address.text);
    misses = 0;
    return true;
}

bool hf_site_excludes(const struct hf_source *source)
{
    return hf_site_is_outsider(source->request->copy.own_site.id, source->partner);
}

/* demoted_at lies just after the start of the shutdown checkpoint. If other records follow that
 * one, the offer dates from before this site's last time as the primary. */
bool hf_site_hands_over(const struct hf_source *source, uint64_t applied)
{
    struct hf_wal wal;
    return source->offers && !source->serves && source->demoted_at && !hf_site_excludes(source) &&
           applied >= source->demoted_at && applied < source->demoted_at + STEP_BYTES &&
           hf_postgresql_read_from(&source->request->engine, source->demoted_at - 1, &wal) == 0 &&
           wal.last == source->demoted_at - 1 && wal.timeline == source->timeline;
}

/* A restarted server knows only the commits after its restartpoint. The records of a demoted site
 * are its own, and say nothing about the other site's commits. */
void hf_site_date_data(const struct hf_driver_request *request, struct hf_connection *own,
                       struct hf_driver_copies *copies)
{
    static const char question[] =
        "SELECT floor(extract(epoch FROM greatest(pg_last_xact_replay_timestamp(), "
        "checkpoint_time)) * 1000)::bigint FROM pg_control_checkpoint() WHERE pg_is_in_recovery()";
    if (request->copy.own_site.role != HF_SITE_STANDBY ||
        !hf_postgresql_own_ask(own, question, hf_monotonic_ms() + ASK_MS))
        return;
    uint64_t time_ms = strtoull(own->value, NULL, 10);
    if (time_ms > copies->applied_ms)
        copies->applied_ms = time_ms;
}

bool hf_site_daemon_listens(void)
{
    int unread = 0;
    return ioctl(HF_CHILD_FD, TIOCOUTQ, &unread) < 0 ||
           (size_t)unread < UNREAD_MAX * sizeof(struct hf_driver_reply);
}

bool hf_site_is_unmanaged(const struct hf_source *source)
{
    return !source->began && source->role == HF_SOURCE_UNSTATED;
}

static bool note_shutdown(void *found, const struct hf_wal_record *record)
{
    *(bool *)found = record->shutdown;
    return true;
}

/* The record's length depends on the version and on page boundaries. Only its real start has a
 * valid checksum. */
bool hf_site_ends_with_shutdown(const struct hf_driver_request *request, uint64_t end)
{
    struct hf_wal wal;
    bool found = false;
    if (end < STEP_BYTES || hf_postgresql_read_from(&request->engine, end, &wal) < 0)
        return false;
    wal.on_record = note_shutdown;
    wal.context = &found;
    for (uint64_t back = WAL_ALIGNMENT; back <= STEP_BYTES && !found; back += WAL_ALIGNMENT) {
        wal.next = end - end % WAL_ALIGNMENT - back;
        wal.last = 0;
        (void)hf_wal_advance(&wal);
    }
    return found;
}
