/*
 * copy.h - MariaDB as a source, and as a copy: semi-synchronous replication by GTID. README.md says
 * why that keeps the promise.
 *
 * copy_settings.c has the command line and the login; copy_start.c makes the data; copy_primary.c
 * and copy_follow.c are the two streams; copy_replica.c begins and ends following, with what
 * copy_relay.c finds in the relay log; copy_source.c asks the source; copy_purge.c keeps binary
 * logs from filling the disk.
 */
#ifndef HF_DRIVER_MARIADB_COPY_H
#define HF_DRIVER_MARIADB_COPY_H

#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/server/credentials.h"

#define HF_MARIADB_BINLOG "binlog"
#define HF_MARIADB_RELAY "holdfast-relay"
#define HF_MARIADB_FOR_EVER "100000000000000" /* milliseconds */
/* Around a condition on PROCESSLIST: those sessions are ended. 1094: one has gone by itself. */
#define HF_MARIADB_END_WHERE                                                                       \
    "BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1094 BEGIN END; FOR one IN (SELECT ID FROM "    \
    "information_schema.PROCESSLIST WHERE "
#define HF_MARIADB_END_THEM ") DO KILL CONNECTION one.ID; END FOR; END"

/* copy_settings.c. Adds what a member's server needs, behind all that people have stated. */
bool hf_mariadb_copy_arguments(const struct hf_driver_request *request,
                               struct hf_server_command *command);
/* The caller wipes it. */
int hf_mariadb_copy_login(const struct hf_driver_request *request, struct hf_credentials *ret,
                          struct hf_error *error);
/* In double quotes, as statements and option files read it. */
void hf_mariadb_quote(const char *value, struct hf_strbuf *out);
/* A statement for its own server, in a session that is opened if need be, and writes no binary log.
 * False: it is closed, and its text says why. */
bool hf_mariadb_do(struct hf_mariadb *own, const struct hf_driver_request *request,
                   const char *statement, uint64_t until_ms);
/* Makes commits wait for the copy, or not, as the request says. */
bool hf_mariadb_await(struct hf_mariadb *own, const struct hf_driver_request *request,
                      uint64_t until_ms);

/* copy_source.c */
enum hf_source_said { HF_SOURCE_ADMITS, HF_SOURCE_REFUSES, HF_SOURCE_SILENT };

unsigned hf_mariadb_source_port(const struct hf_driver_request *request);
/* Logs in as the copy does. The caller closes *ret, whatever was said. */
enum hf_source_said hf_mariadb_source_open(const struct hf_driver_request *request,
                                           unsigned connect_s, unsigned answer_s, MYSQL **ret,
                                           struct hf_error *error);
bool hf_mariadb_source_refuses(const struct hf_driver_request *request, struct hf_error *error);
/* Those of that login, if the source answers at once. */
void hf_mariadb_source_end_senders(const struct hf_driver_request *request);

/* copy_relay.c: the last transaction of each domain. */
#define HF_GTID_DOMAINS 8u
#define HF_GTID_TEXT (HF_GTID_DOMAINS * 44u)
struct hf_gtids {
    unsigned count;
    struct hf_gtid {
        uint32_t domain, server;
        uint64_t number;
    } of[HF_GTID_DOMAINS];
};

/* Takes in "0-1-5,1-1-9": the later one of each domain stays. False: no such text, or no room. */
bool hf_gtids_add(struct hf_gtids *set, const char *text);
bool hf_gtids_cover(const struct hf_gtids *set, const struct hf_gtids *other);
uint64_t hf_gtids_sum(const struct hf_gtids *set);
void hf_gtids_text(const struct hf_gtids *set, char ret[HF_GTID_TEXT]);

struct hf_relay {
    char file[64]; /* of the first whole transaction that is not applied; "" = there is none */
    uint64_t offset;
    struct hf_gtids last; /* what it has once all whole ones are */
};

int hf_mariadb_relay_read(const struct hf_driver_engine *engine, const struct hf_gtids *applied,
                          struct hf_relay *ret, struct hf_error *error);

/* copy_replica.c. False: the text of own says why. */
struct hf_replica {
    bool receives, connects, applies, level;
    unsigned receive_error;
    char receive_text[400], apply_text[200];
    struct hf_gtids applied;
};

bool hf_mariadb_replica_look(struct hf_mariadb *own, const struct hf_driver_request *request,
                             struct hf_replica *ret);
/* Applies all that it has got, and follows from there. */
bool hf_mariadb_replica_begin(struct hf_mariadb *own, const struct hf_driver_request *request);

/* copy_purge.c. needed: somebody may still ask for older files. Returns the bytes of all. */
uint64_t hf_mariadb_purge(const struct hf_driver_request *request, bool needed);

/* The operations (engines/kind.h). */
void hf_mariadb_start_member(const struct hf_driver_request *request, hf_driver_reply_fn send,
                             void *user);
void hf_mariadb_lead(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
void hf_mariadb_follow(const struct hf_driver_request *request, hf_driver_reply_fn send,
                       void *user);
void hf_mariadb_promote(const struct hf_driver_request *request, struct hf_driver_reply *reply);

#endif
