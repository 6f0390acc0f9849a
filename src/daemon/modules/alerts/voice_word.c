/* voice_word.c - a node's word, said and heard; and what it keeps on its disk. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "daemon/modules/alerts/planted.h"
#include "daemon/modules/alerts/voice_impl.h"

bool hf_voice_say(struct hf_voice *voice, const char *kind, json_t *content)
{
    json_t *message = json_pack("{s:I, s:o}", "count", (json_int_t)voice->said + 1, kind, content);
    bool said = message && voice->hands.say(voice->hands.user, message);
    json_decref(message);
    voice->said += said;
    return said;
}

static json_t *sent_json(const struct hf_voice *voice)
{
    json_t *books = json_array();
    for (unsigned b = 0; b < HF_SENT_MARKS; b++) {
        json_t *ways = json_array();
        for (unsigned way = 0; way < HF_WAYS; way++)
            (void)json_array_append_new(ways, json_integer((json_int_t)voice->sent[b][way]));
        (void)json_array_append_new(books, ways);
    }
    return books;
}

void hf_voice_take_sent(struct hf_voice *voice, unsigned book, unsigned way, uint64_t number)
{
    if (number <= voice->sent[book][way])
        return;
    voice->sent[book][way] = number;
    voice->dirty |= !HF_ALERT_PLANTED(SENT_UNKEPT);
    voice->errands[way].retry_ms = 0;
    voice->news |= voice->own.ways[way].failures > 0;
    voice->own.ways[way].failures = 0;
    voice->own.ways[way].why[0] = '\0';
}

static void take_all_sent(struct hf_voice *voice, const json_t *sent)
{
    for (unsigned b = 0; b < HF_SENT_MARKS; b++)
        for (unsigned way = 0; way < HF_WAYS; way++)
            hf_voice_take_sent(voice, b, way, hf_alert_number(json_array_get(sent, b), way));
}

void hf_voice_say_word(struct hf_voice *voice)
{
    const struct hf_word *own = &voice->own;
    json_t *kept = json_array(), *ways = json_array();
    for (unsigned b = 0; b < HF_BOOKS; b++)
        (void)json_array_append_new(kept, hf_edition_json(&own->kept[b]));
    for (const struct hf_way_word *way = own->ways; way < own->ways + HF_WAYS; way++)
        (void)json_array_append_new(ways, json_pack("[I, I, s]", (json_int_t)way->busy,
                                                    (json_int_t)way->failures, way->why));
    if (hf_voice_say(voice, "word",
                     json_pack("{s:b, s:b, s:b, s:o, s:o, s:o, s:s, s:O*}", "fit", own->fit,
                               "steady", own->steady, "new", voice->is_new, "kept", kept, "sent",
                               sent_json(voice), "ways", ways, "unkept", own->unkept, "sees",
                               own->sees)))
        voice->news = voice->is_new = false;
}

static void copy_text(char *to, size_t size, const json_t *text)
{
    (void)snprintf(to, size, "%s", json_is_string(text) ? json_string_value(text) : "");
    hf_encoding_clean(to);
}

/* The more often a way has failed, at whichever node, the longer all wait. */
static void put_off(struct hf_voice *voice, unsigned way, uint64_t now_ms)
{
    uint64_t failures = 0;
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        failures += voice->words[n] ? voice->words[n]->ways[way].failures % 1000000 : 0;
    uint64_t wait_ms = failures < 6 ? UINT64_C(500) << failures : HF_VOICE_RETRY_MS;
    voice->errands[way].retry_ms = now_ms + wait_ms;
}

void hf_voice_take_word(struct hf_voice *voice, unsigned node, const json_t *json, uint64_t now_ms)
{
    bool first = !voice->words[node];
    if (first && !(voice->words[node] = calloc(1, sizeof(struct hf_word))))
        return;
    struct hf_word *word = voice->words[node];
    voice->heard |= UINT64_C(1) << node;
    word->fit = hf_json_bool(json, "fit");
    word->steady = hf_json_bool(json, "steady");
    copy_text(word->unkept, sizeof(word->unkept), json_object_get(json, "unkept"));
    json_decref(word->sees);
    word->sees = json_incref(json_object_get(json, "sees"));
    for (unsigned b = 0; b < HF_BOOKS; b++)
        word->kept[b] = hf_edition_of(json_array_get(json_object_get(json, "kept"), b));
    if (!HF_ALERT_PLANTED(SENT_UNSHARED))
        take_all_sent(voice, json_object_get(json, "sent"));
    for (unsigned way = 0; way < HF_WAYS; way++) {
        const json_t *row = json_array_get(json_object_get(json, "ways"), way);
        bool failed = !first && hf_alert_number(row, 1) > word->ways[way].failures;
        word->ways[way].busy = hf_alert_number(row, 0);
        word->ways[way].failures = hf_alert_number(row, 1);
        copy_text(word->ways[way].why, sizeof(word->ways[way].why), json_array_get(row, 2));
        if (failed)
            put_off(voice, way, now_ms);
    }
    bool is_new = node != voice->self && hf_json_bool(json, "new");
    voice->news |= is_new;
    if (first || is_new)
        memset(voice->spread, 0, sizeof(voice->spread));
}

void hf_voice_forget_words(struct hf_voice *voice)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (voice->words[n])
            json_decref(voice->words[n]->sees);
        free(voice->words[n]);
        voice->words[n] = NULL;
    }
    voice->heard = 0;
}

/* Numbers in a text change all the time, and are no news. */
static bool is_same_warning(const json_t *now, const json_t *was)
{
    static const char *const keys[] = {"code", "instance", "network", "nodes",
                                       "way",  "fault",    "mark_ms"};
    for (size_t k = 0; k < sizeof(keys) / sizeof(keys[0]); k++) {
        const json_t *one = json_object_get(now, keys[k]), *other = json_object_get(was, keys[k]);
        if ((one || other) && !json_equal(one, other))
            return false;
    }
    return true;
}

void hf_voice_sees(struct hf_voice *voice, json_t *warnings)
{
    bool same = json_array_size(warnings) == json_array_size(voice->own.sees);
    for (size_t at = 0; same && at < json_array_size(warnings); at++)
        same = is_same_warning(json_array_get(warnings, at), json_array_get(voice->own.sees, at));
    json_decref(voice->own.sees);
    voice->own.sees = warnings;
    voice->news |= !same;
}

json_t *hf_voice_all_json(const struct hf_voice *voice)
{
    return json_pack("{s:[o, o], s:o}", "books", hf_book_json(voice->books[HF_BOOK_CLUSTER]),
                     hf_book_json(voice->books[HF_BOOK_QUORUM]), "sent", sent_json(voice));
}

void hf_voice_take_all(struct hf_voice *voice, const json_t *all)
{
    for (unsigned b = 0; b < HF_BOOKS; b++) {
        struct hf_book *book = hf_book_of(json_array_get(json_object_get(all, "books"), b));
        voice->books[b] = book ? book : hf_book_new();
        if (book)
            voice->own.kept[b] = book->edition;
    }
    take_all_sent(voice, json_object_get(all, "sent"));
    voice->dirty = false;
}

json_t *hf_voice_unkept(const struct hf_voice *voice)
{
    return voice->dirty || voice->keeping || voice->keep_again_ms ? hf_voice_all_json(voice) : NULL;
}

const struct hf_word *hf_voice_word(const struct hf_voice *voice, unsigned node)
{
    return node < HF_NODES_MAX ? voice->words[node] : NULL;
}
