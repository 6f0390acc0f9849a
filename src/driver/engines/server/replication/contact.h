/* contact.h - the observer's checks of servers and of the local disk. Nothing blocks. */
#ifndef HF_DRIVER_SERVER_REPLICATION_CONTACT_H
#define HF_DRIVER_SERVER_REPLICATION_CONTACT_H

#include "base/child.h"
#include "driver/engines/server/replication/observer.h"
#include "driver/process/process.h"

#define HF_CONTACT_POLL_MS 250U

/* What the checks share. Times are monotonic. */
struct hf_contacts {
    const struct hf_driver_request *request;
    const struct hf_observer_kind *kind;
    struct hf_credentials login;
    struct hf_process_user owner; /* of the data directory */
    uint64_t now_ms;
    struct pollfd waits[2 * HF_MEMBERS_MAX + 3]; /* pending checks append to these */
    unsigned wait_count;
};

/* A repeated exchange with one server. Starts zeroed. */
struct hf_exchange {
    struct hf_channel channel;
    bool pending;
    unsigned timeouts;      /* attempts that connected in vain since the last answer */
    uint64_t began_ms;      /* the latest attempt */
    uint64_t answered_ms;   /* the latest answer, which may be a rejection */
    uint64_t unanswered_ms; /* the first attempt since then; 0 = none */
};

void hf_exchange_close(const struct hf_contacts *contacts, struct hf_exchange *exchange);

/* Continues a check of the host's client port, or begins one if `begin` is set. */
void hf_contact_check_port(struct hf_contacts *contacts, struct hf_exchange *check,
                           const char *host, bool begin);
/* The same for a replication login. */
void hf_contact_check_login(struct hf_contacts *contacts, struct hf_exchange *check,
                            const char *host, bool begin);

/* A replica's session on its primary. Starts zeroed. */
struct hf_contact_session {
    struct hf_exchange exchange;
    bool established, samples;
    uint64_t due_ms;
    uint32_t retry_ms; /* the wait after the latest rejected login */
};

/* Continues the session, and records its findings in *stall. */
void hf_contact_query(struct hf_contacts *contacts, struct hf_contact_session *session,
                      struct hf_stall *stall);

/* A test of this member's own client port and disk. Starts zeroed. */
struct hf_self_test {
    struct hf_exchange port;
    struct hf_child writer;
    bool written;
    uint64_t passed_ms;  /* start of the last test that passed */
    uint64_t testing_ms; /* start of the first test since then; 0 = none */
};

/* Repeats the test for as long as it is wanted. */
void hf_contact_test_self(struct hf_contacts *contacts, struct hf_self_test *test, bool wanted);
void hf_self_test_close(const struct hf_contacts *contacts, struct hf_self_test *test);

#endif
