/*
 * What other nodes say of alerts (daemon/modules/alerts): whatever it is, the voice goes on, and
 * all that it says, keeps and carries is JSON that it reads again.
 *
 * Input: messages of node 1, a line each.
 */
#include <stdlib.h>
#include <string.h>

#include "daemon/modules/alerts/letter.h"
#include "daemon/modules/alerts/voice.h"
#include "fake_host.h"
#include "target.h"

static json_t *said, *received;
static unsigned carrying;
static bool keeping;

static bool say(void *user, const json_t *message)
{
    (void)user;
    return json_array_append(said, (json_t *)message) == 0;
}

static void keep(void *user, const json_t *all)
{
    (void)user;
    for (unsigned b = 0; b < HF_BOOKS; b++) {
        const json_t *json = json_array_get(json_object_get(all, "books"), b);
        struct hf_book *book = hf_book_of(json);
        HF_ASSERT(book);
        hf_book_free(book);
    }
    keeping = true;
}

static void carry(void *user, unsigned way, const json_t *letter)
{
    (void)user;
    HF_ASSERT(json_is_object(letter) && !(carrying >> way & 1));
    carrying |= 1u << way;
}

static void second(struct hf_voice *voice, struct hf_desk *desk, uint64_t now_ms)
{
    static struct hf_sight sight;
    const struct hf_word *word = hf_voice_word(voice, 1);
    hf_sight_begin(&sight, desk->state, hf_voice_book(voice, HF_BOOK_CLUSTER), desk->wall_ms);
    hf_sight_add(&sight, desk->state, word ? word->sees : NULL, 1);
    hf_sight_close(&sight, desk->state, hf_voice_book(voice, HF_BOOK_CLUSTER));
    desk->items = sight.items;
    hf_voice_tick(voice, &(struct hf_standing){true, 7, 1, desk->wall_ms, &sight.scene}, now_ms);
    hf_sight_end(&sight);
    for (; json_array_size(said); json_array_remove(said, 0))
        hf_voice_heard(voice, 0, json_array_get(said, 0), now_ms);
    if (keeping) {
        keeping = false;
        hf_voice_kept(voice, NULL, now_ms);
    }
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (carrying >> way & 1) {
            carrying &= ~(1u << way);
            hf_voice_carried(voice, way, way ? NULL : "down", now_ms);
        }
}

static void receive(struct hf_host *host, unsigned node, json_t *json)
{
    (void)host, (void)node;
    received = json_incref(json);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct hf_state state;
    struct hf_desk desk = {&state, "demo", "db1", 1700000000000u, NULL};
    struct hf_pen pen = {.head = hf_letter_head, .body = hf_letter_body, .user = &desk};
    struct hf_hands hands = {say, keep, carry, {pen, pen}, NULL};
    static const struct hf_module module = {
        .tag = "HFSL", .always_split = true, .message = receive};
    uint64_t now_ms = 1000;
    fake_begin(&state);
    struct hf_host *host = FAKE_HOST(0, &module);
    said = json_array();
    carrying = keeping = 0;
    struct hf_voice *voice = hf_voice_new(0, &hands, NULL, now_ms);
    hf_voice_members(voice, 3, now_ms);
    for (size_t at = 0, length, lines = 0; at < size && lines < 16; at += length + 1, lines++) {
        const uint8_t *end = memchr(data + at, '\n', size - at);
        length = end ? (size_t)(end - data) - at : size - at;
        received = NULL;
        (void)hf_message_dispatch(host, 1, data + at, length);
        if (received)
            hf_voice_heard(voice, 1, received, now_ms);
        json_decref(received);
        for (unsigned s = 0; s < 14; s++)
            second(voice, &desk, now_ms += 1000);
    }
    hf_voice_free(voice);
    json_decref(said);
    fake_end();
    return 0;
}
