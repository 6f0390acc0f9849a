/*
 * ticket.h - a session as a text that the person keeps and that every node can check:
 *
 *     hf1.BODY.SEAL      JSON, and its HMAC by a key derived from the cluster's; both base64url
 *
 * The body is an array. Every release ignores elements after the sixth, and accepts 700 bytes.
 * No node stores it, so it outlives the node that made it. A new key of the cluster ends all.
 * The body of an API token also has a signature of the cluster's authority, which a cluster that is
 * rebuilt from backups can verify without the lost cluster key.
 */
#ifndef HF_DAEMON_MODULES_SESSIONS_TICKET_H
#define HF_DAEMON_MODULES_SESSIONS_TICKET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define HF_TICKET_TEXT_MAX 1024u /* bytes, its NUL included */
#define HF_TICKET_ID_TEXT 33u
#define HF_TICKET_PINS_MAX 432u /* the authority and 16 nodes */

struct hf_ticket {
    char id[HF_TICKET_ID_TEXT];
    char account[128];   /* in the user database, which decides the role each time */
    char name[64];       /* for history: "anna as root" */
    char role[16];       /* the most that it gives */
    uint64_t round;      /* among the logouts: ended.h */
    uint64_t until_ms;   /* wall clock */
    char signature[100]; /* base64url, of hf_ticket_statement; "" = none */
    /* Of an API token: whom holdfast-guard may trust. No node reads it back. */
    char pins[HF_TICKET_PINS_MAX];
};

/* 128 bits that nobody can guess, in hex. */
bool hf_ticket_draw(char ret[HF_TICKET_ID_TEXT]);

/* False: a name is not UTF-8, or memory ran out. */
bool hf_ticket_write(const struct hf_ticket *ticket, const uint8_t *key, size_t key_length,
                     char ret[HF_TICKET_TEXT_MAX]);

/* Of any text: whether it was written with this key. Its time is the caller's to judge. */
bool hf_ticket_read(const char *text, const uint8_t *key, size_t key_length, struct hf_ticket *ret);

/* The same without checking the seal, so nothing in *ret is proved. */
bool hf_ticket_peek(const char *text, struct hf_ticket *ret);

/* The text that the signature covers. */
bool hf_ticket_statement(const struct hf_ticket *ticket, char ret[HF_TICKET_TEXT_MAX]);

#endif
