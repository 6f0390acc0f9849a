/* Queries a primary and its replica, and runs their driver streams. */
#ifndef HF_TEST_DRIVER_MARIADB_PAIR_H
#define HF_TEST_DRIVER_MARIADB_PAIR_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mariadb/copy_catchup.h"
#include "driver/engines/server/copy.h"
#include "driver/engines/server/transfer.h"
#include "driver/ship/ship.h"
#include "test_driver_mariadb_server.h"

#define DEADLINE_MS 60000u

static struct hf_driver_request primary, replica;

static inline const char *sql(const struct hf_driver_request *server, const char *statement)
{
    static char value[64];
    mariadb_query(server, statement, value, sizeof(value), NULL);
    return value;
}

static inline void wait_for(const struct hf_driver_request *server, const char *query,
                            const char *value)
{
    for (uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
         strcmp(sql(server, query), value) != 0;) {
        if (hf_monotonic_ms() > until_ms)
            fail_msg("%s: \"%s\" instead of \"%s\"", query, sql(server, query), value);
        hf_process_sleep(hf_monotonic_ms() + 20);
    }
}

typedef bool (*condition_fn)(const struct hf_driver_reply *reply);

struct watch {
    condition_fn done;
    uint64_t until_ms;
    struct hf_driver_reply last;
};

static inline int take_reply(void *user, const struct hf_driver_reply *reply)
{
    struct watch *watch = user;
    watch->last = *reply;
    if (hf_monotonic_ms() > watch->until_ms)
        fail_msg("timed out; said %#x: %s", reply->copies.said, reply->text);
    return watch->done && watch->done(reply) ? -1 : 0;
}

static inline bool catches_up(const struct hf_driver_reply *reply)
{
    return reply->copies.streams && sql(&replica, "SELECT " HF_MARIADB_CATCHES_UP)[0] == '1';
}

static inline int take_settled_reply(void *user, const struct hf_driver_reply *reply)
{
    return take_reply(user, reply) < 0 && (reply->copies.said || !catches_up(reply)) ? -1 : 0;
}

/* Runs the server's stream until a reply meets the condition. */
static inline struct hf_driver_reply interrupt_stream(const struct hf_driver_request *server,
                                                      condition_fn done)
{
    struct watch watch = {.done = done, .until_ms = hf_monotonic_ms() + DEADLINE_MS};
    (server == &primary ? hf_mariadb_lead : hf_mariadb_follow)(server, take_reply, &watch);
    return watch.last;
}

/* The same, but a replica also finishes catching up, which it cannot do without its stream. */
static inline struct hf_driver_reply stream_until(const struct hf_driver_request *server,
                                                  condition_fn done)
{
    struct watch watch = {.done = done, .until_ms = hf_monotonic_ms() + DEADLINE_MS};
    if (server == &primary)
        return interrupt_stream(server, done);
    hf_mariadb_follow(server, take_settled_reply, &watch);
    return watch.last;
}

static inline struct hf_driver_reply start(const struct hf_driver_request *server)
{
    struct watch watch = {.until_ms = hf_monotonic_ms() + 2 * DEADLINE_MS};
    hf_mariadb_start_member(server, take_reply, &watch);
    return watch.last;
}

/* The sparse file leaves no space to set the data aside. */
static inline struct hf_driver_reply start_without_space(const struct hf_driver_request *server)
{
    struct hf_ship_path large = hf_ship_path("%s/large", server->engine.data);
    run((const char *[]){"truncate", "-s", "8T", large.text, NULL});
    struct hf_driver_reply reply = start(server);
    assert_int_equal(unlink(large.text), 0);
    return reply;
}

static inline void expect_ok(struct hf_driver_reply reply)
{
    if (reply.status != HF_DRV_OK)
        fail_msg("%s", reply.text);
}

/* An offer does nothing while the previous sender is still exiting. */
static inline void offer_again(void)
{
    int fd = -1;
    for (uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS; fd < 0 && hf_left_ms(until_ms);)
        fd = hf_transfer_socket(primary.address, HF_TRANSFER_LISTENS);
    assert_int_equal(close(fd), 0);
    hf_mariadb_backup_offer(&primary, false);
}

#endif
