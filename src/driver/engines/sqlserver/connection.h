/*
 * connection.h - one connection to an instance's SQL Server, every wait bounded.
 *
 * It goes to the instance's address and port, encrypted, with the login of the credentials file.
 * Without that file it is a login that nobody has, whose refusal shows that the server lives; the
 * error's text then is what is wrong with the file.
 * What is not there by until_ms is HF_ANSWER_NOT_YET and stays under way: the same call waits for
 * it again, and hf_sqlserver_close gives it up. A process of its own does the talking (talker.h).
 */
#ifndef HF_DRIVER_SQLSERVER_CONNECTION_H
#define HF_DRIVER_SQLSERVER_CONNECTION_H

#include <stdbool.h>
#include <sys/types.h>

#include "base/child.h"
#include "base/strbuf.h"
#include "driver/driver.h"
#include "driver/engines/server/answer.h"

#define HF_SQLSERVER_LOGIN_FAILED 18456u
#define HF_SQLSERVER_COLUMNS 6u
#define HF_SQLSERVER_VALUE_MAX 400u /* a name: 128 characters of UTF-16, as UTF-8 */
#define HF_SQLSERVER_STATEMENT_MAX 4096u

enum hf_sqlserver_state {
    HF_SQLSERVER_CLOSED,
    HF_SQLSERVER_OPENING,
    HF_SQLSERVER_IDLE,
    HF_SQLSERVER_ASKING,
};

/* Whose the last error is. */
enum hf_sqlserver_fault {
    HF_SQLSERVER_UNREACHED, /* nobody listens, or the connection broke */
    HF_SQLSERVER_SAID,      /* the server's: error is its number */
    HF_SQLSERVER_OURS,      /* nothing was tried: no library, no process */
};

/* Its first values as text, cut to fit; NULL is "". */
struct hf_sqlserver_row {
    unsigned count;
    char values[HF_SQLSERVER_COLUMNS][HF_SQLSERVER_VALUE_MAX];
};

struct hf_sqlserver {
    enum hf_sqlserver_state state;
    struct hf_child talker;
    const char *database; /* the caller's, set before it is opened; NULL or "" = master */
    enum hf_sqlserver_fault fault;
    unsigned error;
    char text[200];                     /* of the last error, one line */
    unsigned rows;                      /* of the last statement, so far */
    char value[HF_SQLSERVER_VALUE_MAX]; /* the first one of its first row; "" = none */
};

#define HF_SQLSERVER_NO_LIBRARY "FreeTDS is not installed on this node (libsybdb5, or freetds-libs)"

/* Whether the library can be loaded; a child tries. */
bool hf_sqlserver_can_talk(void);

/* No other address is connected to: the password is not for whoever has taken it, nor does that
 * one's answer count. */
bool hf_sqlserver_is_local(const char *address);

void hf_sqlserver_init(struct hf_sqlserver *connection);

/* Waits for no server; also fit for one that never was opened. An open transaction is undone. */
void hf_sqlserver_close(struct hf_sqlserver *connection);

enum hf_answer hf_sqlserver_open(struct hf_sqlserver *connection,
                                 const struct hf_driver_request *request, uint64_t until_ms);

/* A statement to its end. rows, unless NULL, gets a line for each, a tab between the values. After
 * an error the connection is idle, or closed. */
enum hf_answer hf_sqlserver_ask(struct hf_sqlserver *connection, const char *statement,
                                uint64_t until_ms, struct hf_strbuf *rows);

/* The same, row by row: HF_ANSWER_YES is a row while the state is HF_SQLSERVER_ASKING, and then the
 * end. */
enum hf_answer hf_sqlserver_next(struct hf_sqlserver *connection, const char *statement,
                                 uint64_t until_ms, struct hf_sqlserver_row *ret);

/* What the last error says of the server. */
enum hf_sqlserver_sign {
    HF_SQLSERVER_AWAY,    /* it is not there, shuts down, or has ended the session */
    HF_SQLSERVER_STARTS,  /* it admits nobody yet */
    HF_SQLSERVER_DENIES,  /* the login, or a right to it; or it could not be asked at all */
    HF_SQLSERVER_OBJECTS, /* for another reason of its own: it lives */
};

enum hf_sqlserver_sign hf_sqlserver_sign(const struct hf_sqlserver *connection);

/* Adds a text as T-SQL has it: N'it''s'; and a name: [a]]b]. */
void hf_sqlserver_add_text(struct hf_strbuf *statement, const char *text);
void hf_sqlserver_add_name(struct hf_strbuf *statement, const char *name);

#endif
