#include "test_driver_mariadb_server.h"

#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/clock.h"

#define DEADLINE_MS 30000

void mariadb_settings(struct hf_driver_request *request, const char *settings)
{
    (void)snprintf(request->engine.settings, sizeof(request->engine.settings), "%s", settings);
}

void expect_part(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" is not in \"%s\"", part, text);
}

/* mariadb-install-db once. The engine's user is one that every machine of a test has. In /tmp any
 * other server that starts would take its temporary tables. */
static void make_data(const char *data)
{
    char folder[160];
    char temporary[160];
    (void)snprintf(folder, sizeof(folder), "--datadir=%s", data);
    (void)snprintf(temporary, sizeof(temporary), "%s/installing", servers_folder());
    const char *const make_temporary[] = {"install", "-d",        "-m",      "700",
                                          "-o",      SERVER_USER, temporary, NULL};
    const char *const make[] = {"install", "-d", "-m", "700", "-o", SERVER_USER, data, NULL};
    const char *const install[] = {"sh",
                                   "-c",
                                   "TMPDIR=\"$1\" exec setpriv --reuid=" SERVER_USER
                                   " --regid=" SERVER_USER
                                   " --init-groups mariadb-install-db --no-defaults --skip-test-db "
                                   "\"$0\" >/dev/null 2>&1",
                                   folder,
                                   temporary,
                                   NULL};
    run(make_temporary);
    run(make);
    run(install);
}

/* The supervisor empties the cgroup of this name. */
struct hf_driver_request mariadb_request(void)
{
    struct hf_driver_request request = {.id = 11, .deadline_ms = DEADLINE_MS, .interval_ms = 100};
    struct hf_driver_engine *engine = &request.engine;
    (void)snprintf(request.instance, sizeof(request.instance), "hftest-%s-a",
                   strrchr(servers_folder(), '-') + 1);
    (void)snprintf(request.address, sizeof(request.address), "127.0.0.2");
    (void)snprintf(engine->data, sizeof(engine->data), "%s/mariadb", servers_folder());
    (void)snprintf(engine->user, sizeof(engine->user), "%s", SERVER_USER);
    (void)snprintf(engine->type, sizeof(engine->type), "mariadb");
    engine->port = 3306;
    mariadb_settings(&request, "innodb_buffer_pool_size = 32M\nskip-name-resolve = ON");
    if (access(engine->data, F_OK) < 0)
        make_data(engine->data);
    return request;
}

static int collect(void *user, const struct hf_driver_reply *reply)
{
    struct mariadb_replies *replies = user;
    if (replies->count++ == 0)
        replies->first = *reply;
    if (reply->more && replies->signal)
        assert_int_equal(kill(reply->pid, replies->signal), 0);
    replies->last = *reply;
    return 0;
}

struct mariadb_replies mariadb_start(const struct hf_driver_request *request, int signal)
{
    struct mariadb_replies replies = {.signal = signal};
    hf_mariadb_start(request, collect, &replies);
    assert_true(replies.count >= 1);
    assert_false(replies.last.more);
    return replies;
}

struct mariadb_replies mariadb_must_start(const struct hf_driver_request *request)
{
    struct mariadb_replies replies = mariadb_start(request, 0);
    if (replies.last.status != HF_DRV_OK)
        fail_msg("start: status %u: %s", replies.last.status, replies.last.text);
    assert_int_equal(replies.count, 2);
    assert_true(replies.first.pid > 0);
    return replies;
}

struct hf_driver_reply mariadb_stop(const struct hf_driver_request *request, uint32_t mode)
{
    struct hf_driver_request asked = *request;
    struct hf_driver_reply reply;
    asked.stop_mode = mode;
    hf_mariadb_stop(&asked, &reply);
    return reply;
}

void mariadb_must_stop(const struct hf_driver_request *request)
{
    struct hf_driver_reply reply = mariadb_stop(request, HF_STOP_PLANNED);
    assert_int_equal(reply.status, HF_DRV_OK);
    assert_string_equal(reply.text, "stopped after flushing dirty pages");
    assert_false(server_runs(request));
}

/* Keeps the connection open when the caller wants it. */
void mariadb_query(const struct hf_driver_request *request, const char *statement, char *ret,
                   size_t size, struct hf_mariadb *keep)
{
    struct hf_mariadb own;
    struct hf_mariadb *connection = keep ? keep : &own;
    uint64_t until_ms = hf_monotonic_ms() + DEADLINE_MS;
    hf_mariadb_init(connection);
    if (hf_mariadb_open(connection, request->instance, until_ms) != HF_ANSWER_YES ||
        hf_mariadb_ask(connection, statement, until_ms) != HF_ANSWER_YES)
        fail_msg("%s: %s", statement, connection->text);
    if (ret)
        (void)snprintf(ret, size, "%.60s", connection->value);
    if (!keep)
        hf_mariadb_close(connection);
}

int mariadb_end(void **state)
{
    struct hf_driver_request request = mariadb_request();
    (void)state;
    (void)mariadb_stop(&request, HF_STOP_KILL);
    return 0;
}

void mariadb_write(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_true(fputs(text, file) >= 0);
    assert_int_equal(fclose(file), 0);
}
