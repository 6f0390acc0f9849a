/*
 * contact.c - the observer's checks of servers and of the local disk.
 *
 * Failure modes: the network loses a connection attempt -> it is soon replaced, because TCP's
 * growing retry intervals would make a short outage look long. The server leaves an attempt
 * unanswered -> it is replaced at doubling intervals, because a server that resumes counts each
 * abandoned connection against this host. The disk hangs -> so does one child process.
 */
#include "driver/engines/server/replication/contact.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cut.h"
#include "driver/disk/check.h"
#include "driver/engines/server/replication/socket.h"

#define LOST_MS 700U
#define TIMEOUT_MS UINT64_C(3500)
#define DOUBLINGS_MAX 10U
#define SAMPLE_MS 900U
#define REJECTED_MS 5000U /* the server logs every rejected login */
#define TEST_MS 500U

void hf_exchange_close(const struct hf_contacts *contacts, struct hf_exchange *exchange)
{
    if (exchange->channel.state)
        contacts->kind->close(&exchange->channel);
    free(exchange->channel.state);
    exchange->channel.state = NULL;
    exchange->pending = false;
}

static void begin_attempt(struct hf_contacts *contacts, struct hf_exchange *exchange,
                          const char *host)
{
    if (!exchange->channel.state)
        exchange->channel = (struct hf_channel){.request = contacts->request,
                                                .done_fd = -1,
                                                .host = host,
                                                .port = contacts->request->engine.port,
                                                .login = &contacts->login,
                                                .state = calloc(1, contacts->kind->state_size),
                                                .wait.fd = -1};
    HF_ASSERT(exchange->channel.state);
    exchange->pending = true;
    exchange->began_ms = contacts->now_ms;
    if (!exchange->unanswered_ms)
        exchange->unanswered_ms = contacts->now_ms;
}

static bool is_lost(const struct hf_contacts *contacts, const struct hf_exchange *exchange)
{
    return contacts->now_ms >= exchange->began_ms + LOST_MS &&
           !hf_socket_has_delivered(exchange->channel.wait.fd);
}

/* Returns whether the attempt continues. */
static bool keep_waiting(struct hf_contacts *contacts, struct hf_exchange *exchange)
{
    if (contacts->now_ms >= exchange->began_ms + (TIMEOUT_MS << exchange->timeouts)) {
        exchange->timeouts += exchange->timeouts < DOUBLINGS_MAX;
        return false;
    }
    const struct hf_channel *channel = &exchange->channel;
    contacts->waits[contacts->wait_count++] =
        channel->done_fd < 0 ? channel->wait
                             : (struct pollfd){.fd = channel->done_fd, .events = POLLIN};
    return true;
}

static void note_result(const struct hf_contacts *contacts, struct hf_exchange *exchange,
                        enum hf_contact result)
{
    exchange->pending = false;
    if (result != HF_CONTACT_ANSWERED && result != HF_CONTACT_REJECTED)
        return;
    exchange->answered_ms = contacts->now_ms;
    exchange->unanswered_ms = exchange->timeouts = 0;
}

/* An attempt that has had any reply is kept, because the network may merely be slow. */
static bool never_connected(const struct hf_contacts *contacts, const struct hf_exchange *exchange)
{
    return exchange->channel.wait.events & POLLOUT && is_lost(contacts, exchange);
}

static void run_check(struct hf_contacts *contacts, struct hf_exchange *check, const char *host,
                      bool begin, enum hf_contact (*step)(struct hf_channel *))
{
    if (begin && !check->pending)
        begin_attempt(contacts, check, host);
    if (!check->pending)
        return;
    enum hf_contact result = step(&check->channel);
    if (result == HF_CONTACT_PENDING && !never_connected(contacts, check) &&
        keep_waiting(contacts, check))
        return;
    note_result(contacts, check, result);
    hf_exchange_close(contacts, check);
}

void hf_contact_check_port(struct hf_contacts *contacts, struct hf_exchange *check,
                           const char *host, bool begin)
{
    run_check(contacts, check, host, begin, contacts->kind->check_port);
}

void hf_contact_check_login(struct hf_contacts *contacts, struct hf_exchange *check,
                            const char *host, bool begin)
{
    run_check(contacts, check, host, begin && contacts->login.login[0],
              contacts->kind->check_login);
}

/* A login can wait for a lock, so only silence that began in an established session counts. */
static bool await_answer(struct hf_contacts *contacts, struct hf_contact_session *session,
                         struct hf_stall *stall)
{
    struct hf_exchange *exchange = &session->exchange;
    if (is_lost(contacts, exchange))
        stall->unanswered_ms = 0;
    else if (session->established && !stall->unanswered_ms)
        stall->unanswered_ms = contacts->now_ms;
    return !never_connected(contacts, exchange) && keep_waiting(contacts, exchange);
}

/* A first rejection may have a brief cause, and the primary is unobserved until the next login. */
static uint32_t next_retry_ms(struct hf_contact_session *session)
{
    uint32_t doubled_ms = session->retry_ms ? 2 * session->retry_ms : HF_SILENT_MS;
    session->retry_ms = doubled_ms < REJECTED_MS ? doubled_ms : REJECTED_MS;
    return session->retry_ms;
}

void hf_contact_query(struct hf_contacts *contacts, struct hf_contact_session *session,
                      struct hf_stall *stall)
{
    struct hf_exchange *exchange = &session->exchange;
    struct hf_log_sample sample = {0};
    uint64_t now_ms = contacts->now_ms;
    if (!exchange->pending) {
        if (now_ms < session->due_ms)
            return;
        begin_attempt(contacts, exchange, contacts->request->copy.source);
        session->due_ms = now_ms - now_ms % HF_CONTACT_POLL_MS + HF_CONTACT_POLL_MS;
        session->samples = !session->established || now_ms >= stall->sampled_ms + SAMPLE_MS ||
                           hf_stall_wants_samples(stall, now_ms);
    }
    enum hf_contact result = session->samples ? contacts->kind->sample(&exchange->channel, &sample)
                                              : contacts->kind->ping(&exchange->channel);
    if (result == HF_CONTACT_PENDING && await_answer(contacts, session, stall))
        return;
    note_result(contacts, exchange, result);
    session->established = result == HF_CONTACT_ANSWERED;
    if (result != HF_CONTACT_PENDING)
        stall->unanswered_ms = 0;
    if (session->samples || !session->established)
        hf_stall_note_log(stall, &sample, now_ms);
    if (session->established || !stall->refused_ms)
        stall->refused_ms = result == HF_CONTACT_REJECTED ? now_ms : 0;
    if (result == HF_CONTACT_REJECTED)
        session->due_ms = now_ms + (sample.reported ? SAMPLE_MS : next_retry_ms(session));
    else if (session->established)
        session->retry_ms = 0;
    if (!session->established)
        hf_exchange_close(contacts, exchange);
}

static int write_block(void *user, int fd)
{
    const struct hf_contacts *contacts = user;
    char path[2 * HF_DRIVER_PATH_MAX];
    (void)fd;
    hf_cut(path, sizeof(path), "%s/%s", contacts->request->engine.data,
           contacts->kind->log_directory);
    if (!contacts->owner.name[0] || hf_process_thread_become(&contacts->owner) < 0)
        return 1;
    return hf_disk_test_write(path) != HF_DRV_OK;
}

static void collect_writer(struct hf_contacts *contacts, struct hf_self_test *test)
{
    int status = hf_child_wait(&test->writer, 0);
    test->written = status == 0;
    if (test->writer.pid)
        contacts->waits[contacts->wait_count++] =
            (struct pollfd){.fd = test->writer.pidfd, .events = POLLIN};
    else
        (void)close(test->writer.pidfd);
}

void hf_contact_test_self(struct hf_contacts *contacts, struct hf_self_test *test, bool wanted)
{
    const struct hf_driver_copy *copy = &contacts->request->copy;
    const struct hf_child_spec writer = {.run = write_block,
                                         .user = contacts,
                                         .name = "hf:test write",
                                         .flags = HF_CHILD_TIED | HF_CHILD_PIDFD};
    bool idle = !test->writer.pid && !test->port.pending;
    bool begin = wanted && idle && contacts->now_ms >= test->port.began_ms + TEST_MS;
    if (begin) {
        test->written = false;
        test->testing_ms = test->testing_ms ? test->testing_ms : contacts->now_ms;
        (void)hf_child_spawn(&writer, &test->writer);
    }
    hf_contact_check_port(contacts, &test->port, copy->nodes[copy->self], begin);
    if (test->writer.pid)
        collect_writer(contacts, test);
    bool passed = test->written && !test->port.unanswered_ms;
    if (passed)
        test->passed_ms = test->port.began_ms;
    if (passed || (idle && !wanted))
        test->testing_ms = 0;
}

void hf_self_test_close(const struct hf_contacts *contacts, struct hf_self_test *test)
{
    hf_exchange_close(contacts, &test->port);
    if (!test->writer.pid)
        return;
    hf_child_kill(&test->writer);
    (void)hf_child_wait(&test->writer, contacts->now_ms + TEST_MS);
    (void)close(test->writer.pidfd);
}
