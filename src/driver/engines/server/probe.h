/*
 * probe.h - one dedicated connection asks a database server, again and again, whatever its
 * kind.
 *
 * Happy path: it connects over the Unix socket and sends SELECT 1 every interval; each answer is
 * HF_DRV_OK. The connection is renewed every few seconds, because an old session answers even when
 * nobody is admitted any more. From level 4 of health on an answer is followed by the question
 * whether others than administrators still get a connection, and by a look at what the kernel says
 * of memory; at level 5 the checks of the file are asked, each in a connection of its own that can
 * change nothing. Failure modes: HF_DRV_NO_ANSWER: nothing came within the interval (it keeps
 * waiting for the same answer, and says so each interval); the connection was refused or lost; the
 * server shuts down, or its recovery gets nowhere. HF_DRV_RECOVERS: one that advances (recovery.h).
 * HF_DRV_SLOW: nothing came from a server whose processes read, wrote, or waited for a processor
 * meanwhile, and which is not stopped. HF_DRV_EXHAUSTED: it has no connection or no memory left.
 * HF_DRV_CHECK_FAILED. Any other error that the server itself answers (access refused) shows that
 * it lives: HF_DRV_OK with the text. Beside that, and only after an answer, it asks now and then
 * how much log a recovery would have to replay, and whether commits are still synced. That is for
 * people, and no answer to it is no sign of ill health: it is asked again after a longer while. It
 * never gives up; it ends when nobody takes its replies.
 *
 * A reply's status decides about a restart. Its error describes what clients experience, at every
 * health level, and only affects the health verdict:
 *
 *   ECONNREFUSED  new connections fail with a system error (HF_DRV_UNWELL if a restart can help)
 *   EUSERS        no connection slot or memory is left for a new client
 *   ETIMEDOUT     the server has not answered for several seconds
 *   EROFS         commits hang or are rejected
 *   EACCES        the server rejects the probe itself, so none of the above can be checked
 */
#ifndef HF_DRIVER_SERVER_PROBE_H
#define HF_DRIVER_SERVER_PROBE_H

#include "driver/engines/server/answer.h"
#include "driver/engines/server/recovery.h"
#include "driver/engines/server/server.h"

enum hf_probe_state { HF_PROBE_CLOSED, HF_PROBE_OPENING, HF_PROBE_IDLE, HF_PROBE_ASKING };

/* A connection of the kind, closed at first. What is not there by until_ms stays under way, and the
 * next call with the same purpose waits for it. */
struct hf_probe_connection {
    void *of;          /* the kind's */
    const char *value; /* first value of the last answer, "" = none */
    const char *text;  /* of the last error, one line */
};

struct hf_probe_kind {
    enum hf_probe_state (*state)(const void *of);
    enum hf_answer (*open)(void *of, const struct hf_driver_request *request, uint64_t until_ms);
    enum hf_answer (*ask)(void *of, const char *statement, uint64_t until_ms);
    void (*rest)(void *of, uint64_t until_ms); /* until then, or until the server ends it */
    void (*close)(void *of);

    /* From now on its sessions are of this database ("" = any) and change nothing. */
    void (*restrain)(void *of, const char *database);

    /* What the last error says of the server: HF_DRV_NO_ANSWER, HF_DRV_OK, HF_DRV_EXHAUSTED,
     * HF_DRV_DISK_FULL, or HF_DRV_UNWELL for a system error. */
    enum hf_driver_status (*judge)(const void *of);

    /* After an error that is no answer: who recovers, if that is why. ret is all zero. */
    void (*recoverers)(const void *of, const struct hf_driver_request *request,
                       struct hf_recoverers *ret);

    pid_t (*main_process)(const struct hf_driver_request *request);
    const char *connections_question; /* answer: "" or, when only the reserved are left, "N of M" */
    const char *log_question;         /* answer: bytes */
    const char *doubts_question; /* answer: changes when commits cease to be synced; mostly "" */
    const char *both_question;   /* the answers to those two, a blank between them; NULL = none */

    /* Answer: as log_question, then the fields of struct hf_recovery_work as running totals, all
     * separated by blanks. May be NULL. */
    const char *work_question;

    /* Answer: "", or why commits cannot complete. A "#" and an identifier of the oldest waiting
     * commit may follow. Commits count as blocked when the whole answer stays the same. */
    const char *commits_question;
    const char *other_database; /* confirms that a system error is not limited to one database */
};

/* connections: the first for the questions, the second for the checks. */
void hf_server_probe(const struct hf_driver_request *request, const struct hf_probe_kind *kind,
                     const struct hf_probe_connection connections[2], hf_driver_reply_fn send,
                     void *user);

/* Asks the checks once: HF_EXAMINE_CHECKS. */
int hf_server_probe_try(const struct hf_driver_request *request, const struct hf_probe_kind *kind,
                        const struct hf_probe_connection *connection, uint64_t until_ms,
                        struct hf_strbuf *out);

#endif
