/*
 * copy_replay.c - checks before a promotion that a standby has applied the WAL that it received.
 *
 * PostgreSQL ends recovery at the first record that it cannot read, and reports success. That is
 * right only for a last record that was received in part. In any other case the promotion fails.
 * A marker file then keeps the next start from promoting.
 */
#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "driver/engines/postgresql/copy.h"
#include "driver/engines/postgresql/copy_member.h"
#include "driver/engines/postgresql/replication/hang.h"
#include "driver/engines/postgresql/wal.h"
#include "driver/engines/server/pace.h"
#include "driver/engines/server/watch.h"

#define POLL_MS 5u
#define POLLS_PER_PAUSE_CHECK 40u
#define STALLED_POLLS 1200u /* longer than the default wal_retrieve_retry_interval */
#define PAGE_HEADER 24u
#define SEGMENT_HEADER 40u
#define RECORD_MAX (1u << 30)

enum { RECEIVED, REPLAYED, WAIT, PAGE, SEGMENT, FACTS };

static const char question[] =
    "SELECT concat_ws(' ', coalesce(pg_last_wal_receive_lsn() - '0/0', 0), "
    "coalesce(pg_last_wal_replay_lsn() - '0/0', 0), " HF_REPLAY_WAIT_SQL
    ", current_setting('wal_block_size'), pg_size_bytes(current_setting('wal_segment_size')))";

/* A record starts with its length, which is never split between pages. */
static bool read_length(struct hf_connection *own, uint64_t at, uint64_t segment, uint64_t until_ms,
                        uint32_t *ret)
{
    char name[HF_WAL_NAME_MAX], statement[384];
    uint64_t bytes[sizeof(*ret)];
    hf_wal_name(0, at, segment, name);
    (void)snprintf(
        statement, sizeof(statement),
        "SELECT concat_ws(' ', get_byte(b, 0), get_byte(b, 1), get_byte(b, 2), get_byte(b, 3)) "
        "FROM pg_read_binary_file((SELECT 'pg_wal/' || max(name COLLATE \"C\") FROM pg_ls_waldir() "
        "WHERE substr(name, 9) = '%s'), %" PRIu64 ", 4) b",
        name + 8, at % segment);
    if (!hf_postgresql_own_ask(own, statement, until_ms) ||
        !hf_pace_numbers(own->value, bytes, sizeof(*ret)))
        return false;
    for (size_t k = 0; k < sizeof(*ret); k++)
        ((uint8_t *)ret)[k] = (uint8_t)bytes[k];
    return true;
}

static uint64_t skip_header(const uint64_t *facts, uint64_t at)
{
    if (at % facts[PAGE] != 0)
        return at;
    return at + (at % facts[SEGMENT] == 0 ? SEGMENT_HEADER : PAGE_HEADER);
}

/* Whether the next record ends beyond the received WAL. Such a record was never acknowledged. */
static bool next_is_partial(struct hf_connection *own, const uint64_t *facts, uint64_t until_ms)
{
    uint64_t at = skip_header(facts, facts[REPLAYED]);
    uint32_t left = 0;
    if (at + sizeof(left) > facts[RECEIVED])
        return true;
    if (!read_length(own, at, facts[SEGMENT], until_ms, &left) || left > RECORD_MAX)
        return false;
    while (left > facts[PAGE] - at % facts[PAGE]) {
        uint32_t piece = (uint32_t)(facts[PAGE] - at % facts[PAGE]);
        left -= piece;
        at = skip_header(facts, at + piece);
    }
    return at + left > facts[RECEIVED];
}

bool hf_postgresql_replay_all(const struct hf_driver_request *request, struct hf_connection *own,
                              uint64_t *deadline_ms)
{
    struct hf_server_watch watch = {.request = request, .what = "applying the received WAL"};
    uint64_t facts[FACTS] = {0}, received = hf_postgresql_received(request);
    struct hf_hang_check hang = {0};
    bool stopped = false;
    for (unsigned polls = 0, stalled = 0; stalled < STALLED_POLLS; polls++) {
        uint64_t before = facts[REPLAYED], until_ms = *deadline_ms;
        if (hf_monotonic_ms() >= until_ms || !hf_postgresql_own_ask(own, question, until_ms) ||
            !hf_pace_numbers(own->value, facts, FACTS))
            return false;
        if (facts[RECEIVED] < received)
            facts[RECEIVED] = received;
        if (facts[REPLAYED] >= facts[RECEIVED] ||
            (facts[WAIT] == HF_WAIT_WAL && next_is_partial(own, facts, until_ms)))
            return true;
        *deadline_ms += hf_server_watch(&watch, facts[REPLAYED], facts[RECEIVED]);
        /* A stopped process still shows its last wait, which is no sign of damage. */
        if (polls && polls % POLLS_PER_PAUSE_CHECK == 0)
            stopped = hf_postgresql_recovery_is_stopped(request->instance);
        bool awaits_wal = facts[WAIT] == HF_WAIT_WAL && !stopped;
        stalled = facts[REPLAYED] == before && !stopped ? stalled + awaits_wal : 0;
        /* A wait for WAL must run its course, so that damage is recorded. */
        if (!awaits_wal && hf_postgresql_recovery_hangs(request->instance, &hang)) {
            hf_postgresql_note_received(request, hf_postgresql_timelines(&request->engine).written,
                                        facts[RECEIVED]);
            (void)snprintf(own->text, sizeof(own->text), HF_HANG_TEXT);
            return false;
        }
        if (facts[WAIT] == HF_WAIT_READERS)
            (void)hf_postgresql_own_ask(own, HF_END_READERS_SQL, until_ms);
        if (polls % POLLS_PER_PAUSE_CHECK == 0 &&
            hf_postgresql_limits_watch(request, own) == HF_REPLAY_PAUSED)
            (void)hf_postgresql_own_ask(own, "SELECT pg_wal_replay_resume()", until_ms);
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    }
    hf_postgresql_note_damage(request);
    (void)snprintf(own->text, sizeof(own->text),
                   "%" PRIu64 " bytes of received WAL cannot be applied; see the server log",
                   facts[RECEIVED] - facts[REPLAYED]);
    return false;
}
