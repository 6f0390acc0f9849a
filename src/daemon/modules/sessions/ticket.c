#include "daemon/modules/sessions/ticket.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>
#include <sodium.h>

#define PREFIX "hf1."
#define PURPOSE "holdfast session 1"
#define BASE64 sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define SEAL_TEXT sodium_base64_ENCODED_LEN(crypto_auth_BYTES, BASE64)
#define BODY_MAX 700u
#define SIGNATURE_FIELD 7

_Static_assert(sizeof(PREFIX) + sodium_base64_ENCODED_LEN(BODY_MAX, BASE64) + SEAL_TEXT <=
                   HF_TICKET_TEXT_MAX,
               "the longest one fits");

bool hf_ticket_draw(char ret[HF_TICKET_ID_TEXT])
{
    uint8_t bytes[HF_TICKET_ID_TEXT / 2];
    if (sodium_init() < 0)
        return false;
    randombytes_buf(bytes, sizeof(bytes));
    return sodium_bin2hex(ret, HF_TICKET_ID_TEXT, bytes, sizeof(bytes)) != NULL;
}

static void seal(const char *text, size_t length, const uint8_t *key, size_t key_length,
                 char ret[SEAL_TEXT])
{
    uint8_t own[crypto_auth_KEYBYTES], mac[crypto_auth_BYTES];
    (void)crypto_generichash(own, sizeof(own), key, key_length, (const uint8_t *)PURPOSE,
                             sizeof(PURPOSE));
    (void)crypto_auth(mac, (const uint8_t *)text, length, own);
    sodium_memzero(own, sizeof(own));
    (void)sodium_bin2base64(ret, SEAL_TEXT, mac, sizeof(mac), BASE64);
}

static json_t *fields_of(const struct hf_ticket *ticket)
{
    return json_pack("[s, s, s, s, I, I]", ticket->id, ticket->account, ticket->name, ticket->role,
                     (json_int_t)ticket->round, (json_int_t)ticket->until_ms);
}

bool hf_ticket_statement(const struct hf_ticket *ticket, char ret[HF_TICKET_TEXT_MAX])
{
    json_auto_t *json = fields_of(ticket);
    char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
    bool whole =
        text && (size_t)snprintf(ret, HF_TICKET_TEXT_MAX, PURPOSE " %s", text) < HF_TICKET_TEXT_MAX;
    free(text);
    return whole;
}

bool hf_ticket_write(const struct hf_ticket *ticket, const uint8_t *key, size_t key_length,
                     char ret[HF_TICKET_TEXT_MAX])
{
    char body[BODY_MAX];
    json_t *json = fields_of(ticket);
    if (json && (ticket->pins[0] || ticket->signature[0])) {
        /* With a very long name, the last pins are cut off. */
        size_t used = json_dumpb(json, NULL, 0, JSON_COMPACT) + strlen(",\"\",\"\"") +
                      strlen(ticket->signature);
        (void)json_array_append_new(
            json, json_sprintf("%.*s", used < BODY_MAX ? (int)(BODY_MAX - used) : 0, ticket->pins));
        (void)json_array_append_new(json, json_string(ticket->signature));
    }
    size_t length = json ? json_dumpb(json, body, sizeof(body), JSON_COMPACT) : 0;
    json_decref(json);
    if (length == 0 || length > sizeof(body) || sodium_init() < 0)
        return false;
    size_t at = (size_t)snprintf(ret, HF_TICKET_TEXT_MAX, PREFIX);
    (void)sodium_bin2base64(ret + at, HF_TICKET_TEXT_MAX - at, (const uint8_t *)body, length,
                            BASE64);
    at = strlen(ret);
    ret[at] = '.';
    seal(ret, at, key, key_length, ret + at + 1);
    return true;
}

static bool take_body(const char *text, size_t length, struct hf_ticket *ret)
{
    uint8_t body[BODY_MAX];
    const char *id, *account, *name, *role;
    json_int_t round, until_ms;
    if (sodium_base642bin(body, sizeof(body), text, length, NULL, &length, NULL, BASE64) != 0)
        return false;
    json_t *json = json_loadb((const char *)body, length, 0, NULL);
    bool whole = json_unpack(json, "[s, s, s, s, I, I]", &id, &account, &name, &role, &round,
                             &until_ms) == 0;
    if (whole) {
        *ret = (struct hf_ticket){.round = (uint64_t)round, .until_ms = (uint64_t)until_ms};
        (void)snprintf(ret->id, sizeof(ret->id), "%s", id);
        (void)snprintf(ret->account, sizeof(ret->account), "%s", account);
        (void)snprintf(ret->name, sizeof(ret->name), "%s", name);
        (void)snprintf(ret->role, sizeof(ret->role), "%s", role);
        const char *signature = json_string_value(json_array_get(json, SIGNATURE_FIELD));
        (void)snprintf(ret->signature, sizeof(ret->signature), "%s", signature ? signature : "");
    }
    json_decref(json);
    return whole;
}

bool hf_ticket_read(const char *text, const uint8_t *key, size_t key_length, struct hf_ticket *ret)
{
    char wanted[SEAL_TEXT];
    if (strncmp(text, PREFIX, strlen(PREFIX)) != 0 || sodium_init() < 0)
        return false;
    const char *body = text + strlen(PREFIX), *dot = strchr(body, '.');
    if (!dot || strlen(dot + 1) != SEAL_TEXT - 1)
        return false;
    seal(text, (size_t)(dot - text), key, key_length, wanted);
    return sodium_memcmp(wanted, dot + 1, SEAL_TEXT) == 0 &&
           take_body(body, (size_t)(dot - body), ret);
}

bool hf_ticket_peek(const char *text, struct hf_ticket *ret)
{
    return strncmp(text, PREFIX, strlen(PREFIX)) == 0 &&
           take_body(text + strlen(PREFIX), strcspn(text + strlen(PREFIX), "."), ret);
}
