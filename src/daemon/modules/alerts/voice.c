#include "daemon/modules/alerts/voice.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/encoding.h"
#include "base/json.h"
#include "daemon/modules/alerts/planted.h"
#include "daemon/modules/alerts/voice_impl.h"

#define CALM_MS                                                                                    \
    1000u              /* after a change of the group the core knows by then whether it has quorum \
                        */
#define STALE_MS 5000u /* a node that stood still so long has not heard what was said meanwhile */
#define STUCK_MS (HF_VOICE_CARRY_MS + 10000u)
#define KEEP_AGAIN_MS 30000u
#define HUSH_MS 120000u /* after the end of a loss of quorum, unless there is another */

/* ---- Who is there ---- */

static bool has_heard_all(const struct hf_voice *voice, uint64_t now_ms)
{
    return voice->words[voice->self] && now_ms >= voice->called_ms + CALM_MS &&
           (!(voice->members & ~voice->heard) || now_ms >= voice->called_ms + HF_VOICE_HEAR_MS);
}

/* Nothing of this node is on its way, and it knows where the others stand. */
static bool is_abreast(const struct hf_voice *voice, uint64_t now_ms)
{
    return !voice->news && voice->echoed == voice->said && has_heard_all(voice, now_ms) &&
           now_ms < voice->tick_ms + STALE_MS;
}

static bool is_agreed(const struct hf_voice *voice)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        for (unsigned b = 0; voice->words[n] && b < HF_BOOKS; b++)
            if (hf_edition_compare(&voice->words[n]->kept[b], &voice->books[b]->edition) != 0)
                return false;
    return true;
}

static unsigned first_fit(const struct hf_voice *voice)
{
    for (uint64_t left = voice->heard; left; left &= left - 1)
        if (voice->words[__builtin_ctzll(left)]->fit)
            return (unsigned)__builtin_ctzll(left);
    return HF_NODE_NONE;
}

static bool has_quorum(const struct hf_voice *voice)
{
    return voice->own.fit || first_fit(voice) != HF_NODE_NONE;
}

bool hf_voice_writes(const struct hf_voice *voice)
{
    return voice->own.fit && first_fit(voice) == voice->self;
}

/* All say their words anew; a claim that was not heard yet is void. */
static void call(struct hf_voice *voice, uint64_t now_ms)
{
    hf_voice_forget_words(voice);
    voice->called_ms = voice->quiet_ms = now_ms;
    voice->news = true;
    for (unsigned way = 0; way < HF_WAYS; way++) {
        if (voice->errands[way].claim)
            voice->own.ways[way].busy = 0;
        voice->errands[way].claim = 0;
    }
}

/* ---- Books ---- */

static bool say_book(struct hf_voice *voice, unsigned kind, const struct hf_book *book)
{
    return hf_voice_say(voice, "book", json_pack("[i, o]", (int)kind, hf_book_json(book)));
}

static void take_book(struct hf_voice *voice, const json_t *json)
{
    uint64_t kind = hf_alert_number(json, 0);
    struct hf_book *book = kind < HF_BOOKS ? hf_book_of(json_array_get(json, 1)) : NULL;
    int order = book ? hf_edition_compare(&book->edition, &voice->books[kind]->edition) : -1;
    if (order >= 0)
        voice->spread[kind] = true;
    if (order <= 0) {
        hf_book_free(book);
        return;
    }
    hf_book_free(voice->books[kind]);
    voice->books[kind] = book;
    voice->dirty = true;
}

/* The first of those that have the newest edition gives it to who has not. */
static bool spread(struct hf_voice *voice, unsigned kind)
{
    bool wanted = false;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        if (!voice->words[n])
            continue;
        int order = hf_edition_compare(&voice->words[n]->kept[kind], &voice->books[kind]->edition);
        if (order > 0 || (order == 0 && n < voice->self))
            return false;
        wanted |= order < 0;
    }
    return wanted && !voice->spread[kind] && say_book(voice, kind, voice->books[kind]);
}

static void keep(struct hf_voice *voice)
{
    json_t *all = voice->dirty && !voice->keeping ? hf_voice_all_json(voice) : NULL;
    if (!all)
        return;
    for (unsigned b = 0; b < HF_BOOKS; b++)
        voice->being_kept[b] = voice->books[b]->edition;
    voice->dirty = false;
    voice->keeping = true;
    voice->hands.keep(voice->hands.user, all);
    json_decref(all);
}

/* Of the loss of quorum that is open another part may have written, and sent, a later letter. */
static bool was_sent_alone(const struct hf_voice *voice, unsigned way, uint64_t number)
{
    const struct hf_book *book = voice->books[HF_BOOK_QUORUM];
    uint64_t lone = voice->sent[HF_SENT_LONE][way];
    return number == lone ||
           (number < lone && book->trouble_count && number == book->troubles[0].number);
}

unsigned hf_voice_waits(const struct hf_voice *voice, enum hf_book_kind kind,
                        const struct hf_letter *letter)
{
    unsigned ways = 0;
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (letter->number > voice->sent[kind][way] &&
            (kind != HF_BOOK_QUORUM || !was_sent_alone(voice, way, letter->number)))
            ways |= 1u << way;
    return ways & letter->ways & voice->standing.ways;
}

static bool is_anybody_busy(const struct hf_voice *voice, unsigned way, unsigned but)
{
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        if (n != but && voice->words[n] && voice->words[n]->ways[way].busy)
            return true;
    return false;
}

/* A node that was cut off could tell nobody, and the others have told that it was down. */
static bool was_told_by_others(const struct hf_voice *voice, const struct hf_trouble *lone)
{
    const struct hf_book *book = voice->books[HF_BOOK_CLUSTER];
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (voice->sent[HF_SENT_LONE][way] >= lone->number)
            return false;
    for (const struct hf_hold *hold = book->holds; hold < book->holds + book->hold_count; hold++)
        if (strcmp(hold->sign.code, HF_SIGN_NODE_DOWN) == 0 &&
            hf_subjects_has(&hold->sign.of, HF_SUBJECT_NODE(lone->by)) &&
            hold->trouble + HF_VOICE_BOOT_MS > lone->number)
            return true;
    return false;
}

/* What every way has taken, or nobody needs any more. */
static void tidy(const struct hf_voice *voice, enum hf_book_kind kind, struct hf_book *book)
{
    uint64_t withdrawn = 0;
    if (kind == HF_BOOK_QUORUM && book->trouble_count && voice->own.fit &&
        was_told_by_others(voice, &book->troubles[0])) {
        withdrawn = book->troubles[0].number;
        hf_book_drop_trouble(book, 0);
    }
    for (unsigned l = book->letter_count; l-- > 0;) {
        book->letters[l].ways = hf_voice_waits(voice, kind, &book->letters[l]);
        if (!book->letters[l].ways || book->letters[l].number == withdrawn)
            hf_book_drop_letter(book, l);
    }
}

/* Whether a loss of quorum was told is known only when nobody is at it. */
static bool may_write(const struct hf_voice *voice, enum hf_book_kind kind)
{
    if (kind == HF_BOOK_CLUSTER)
        return hf_voice_writes(voice);
    if (!has_quorum(voice))
        return (unsigned)__builtin_ctzll(voice->heard) == voice->self;
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (is_anybody_busy(voice, way, HF_NODE_NONE))
            return false;
    return hf_voice_writes(voice);
}

static void write_book(struct hf_voice *voice, enum hf_book_kind kind, const struct hf_scene *scene)
{
    json_t *json = hf_book_json(voice->books[kind]);
    struct hf_book *book = hf_book_of(json);
    struct hf_pen pen = voice->hands.pens[kind];
    json_decref(json);
    if (!book)
        return;
    pen.node = voice->self;
    pen.ways = voice->standing.ways;
    for (unsigned b = 0; b < HF_SENT_MARKS; b++)
        for (unsigned way = 0; way < HF_WAYS; way++)
            pen.above = voice->sent[b][way] > pen.above ? voice->sent[b][way] : pen.above;
    tidy(voice, kind, book);
    if (voice->standing.index > book->edition.index)
        book->edition.index = voice->standing.index;
    book->edition.serial++;
    book->edition.node = voice->self;
    if (hf_rule_write(&voice->watches[kind], book, scene, &pen))
        (void)say_book(voice, kind, book);
    hf_book_free(book);
}

static void judge(struct hf_voice *voice, enum hf_book_kind kind, const struct hf_scene *scene,
                  uint64_t now_ms)
{
    const struct hf_book *quorum = voice->books[HF_BOOK_QUORUM];
    struct hf_mood mood = {
        .shaken = now_ms < voice->called_ms + HF_VOICE_SHAKEN_MS,
        .hushed = quorum->trouble_count ||
                  (scene->wall_ms < quorum->last + HUSH_MS && voice->lone_after != quorum->last),
    };
    for (unsigned n = 0; n < HF_NODES_MAX; n++)
        mood.steady |= (uint64_t)(voice->words[n] && voice->words[n]->steady) << n;
    voice->due[kind] =
        hf_rule_watch(&voice->watches[kind], voice->books[kind], scene, mood, now_ms);
    if (voice->due[kind] && is_abreast(voice, now_ms) && is_agreed(voice) && may_write(voice, kind))
        write_book(voice, kind, scene);
}

static void judge_quorum(struct hf_voice *voice, uint64_t now_ms)
{
    struct hf_scene scene;
    bool lone = !has_quorum(voice);
    if (!lone)
        voice->lone_from_ms = now_ms + HF_VOICE_LONE_MS;
    else
        voice->lone_after = voice->books[HF_BOOK_QUORUM]->last;
    scene.count = 0;
    scene.unsure = (struct hf_subjects){{0}};
    scene.busy = false;
    scene.mark = 0;
    scene.wall_ms = voice->standing.wall_ms;
    if (lone)
        hf_subjects_add(&scene.unsure, HF_SUBJECT_CLUSTER);
    if (now_ms >= voice->lone_from_ms)
        hf_scene_add(&scene, HF_SIGN_NO_QUORUM, HF_SIGN_GRAVE | HF_SIGN_QUICK, HF_SUBJECT_CLUSTER);
    judge(voice, HF_BOOK_QUORUM, &scene, now_ms);
}

/* ---- Carrying ---- */

/* When quorum is back, nothing leaves until the end of its loss is written. */
static bool may_carry(const struct hf_voice *voice, enum hf_book_kind kind,
                      const struct hf_letter *letter)
{
    const struct hf_book *quorum = voice->books[HF_BOOK_QUORUM];
    if (has_quorum(voice))
        return voice->own.fit && !quorum->trouble_count;
    return (kind == HF_BOOK_QUORUM && quorum->trouble_count &&
            letter->number == quorum->troubles[0].number) ||
           HF_ALERT_PLANTED(MINORITY_CARRIES);
}

/* The oldest that the way has yet to take, and that this node may carry; NULL = none. */
static const struct hf_letter *next_letter(const struct hf_voice *voice, unsigned way,
                                           enum hf_book_kind *ret_kind)
{
    const struct hf_letter *next = NULL;
    for (enum hf_book_kind b = 0; b < HF_BOOKS; b++)
        for (unsigned l = 0; l < voice->books[b]->letter_count; l++) {
            const struct hf_letter *letter = &voice->books[b]->letters[l];
            if (!(hf_voice_waits(voice, b, letter) >> way & 1) || !may_carry(voice, b, letter) ||
                (next && next->number <= letter->number && !HF_ALERT_PLANTED(NEWEST_FIRST)))
                continue;
            next = letter;
            *ret_kind = b;
        }
    return next;
}

static bool has_failed_least(const struct hf_voice *voice, unsigned way)
{
    uint64_t own = voice->own.ways[way].failures;
    for (unsigned n = 0; n < HF_NODES_MAX; n++) {
        const struct hf_word *word = voice->words[n];
        uint64_t other = !word || HF_ALERT_PLANTED(ONE_CARRIER) ? own : word->ways[way].failures;
        if (word && word->fit == voice->own.fit &&
            (other < own || (other == own && n < voice->self)))
            return false;
    }
    return true;
}

static bool is_free(const struct hf_voice *voice, unsigned way)
{
    return (is_agreed(voice) || HF_ALERT_PLANTED(CARRIED_UNAGREED)) &&
           (!is_anybody_busy(voice, way, voice->self) || HF_ALERT_PLANTED(CLAIM_UNCHECKED));
}

static void claim(struct hf_voice *voice, unsigned way, uint64_t now_ms)
{
    struct hf_errand *errand = &voice->errands[way];
    if (voice->leaves || voice->own.ways[way].busy || now_ms < errand->retry_ms)
        return;
    const struct hf_letter *letter = next_letter(voice, way, &errand->book);
    if (!letter || !is_free(voice, way) || !has_failed_least(voice, way))
        return;
    voice->own.ways[way].busy = letter->number;
    errand->claim = voice->said + 1;
    errand->claim_ms = now_ms;
    voice->news = true;
}

/* Its own word is heard: all have heard the same until here. */
static void begin(struct hf_voice *voice, unsigned way, uint64_t now_ms)
{
    struct hf_errand *errand = &voice->errands[way];
    enum hf_book_kind kind = errand->book;
    const struct hf_letter *letter = next_letter(voice, way, &kind);
    bool holds = letter && letter->number == voice->own.ways[way].busy && kind == errand->book &&
                 is_free(voice, way) && now_ms < errand->claim_ms + STALE_MS;
    json_t *body = holds ? json_copy(letter->body) : NULL;
    errand->claim = 0;
    errand->lone = kind == HF_BOOK_QUORUM && !voice->own.fit;
    if (!body) {
        voice->own.ways[way].busy = 0;
        voice->news = true;
        return;
    }
    if (letter->dropped)
        (void)json_object_set_new(body, "dropped", json_integer((json_int_t)letter->dropped));
    voice->hands.carry(voice->hands.user, way, body);
    json_decref(body);
}

/* ---- What comes in ---- */

/* What needs no scene. What was sent is on the disk before the next letter leaves. */
static void go_on(struct hf_voice *voice, uint64_t now_ms)
{
    keep(voice);
    if (is_abreast(voice, now_ms) && !spread(voice, HF_BOOK_CLUSTER) &&
        !spread(voice, HF_BOOK_QUORUM) && (!voice->keeping || HF_ALERT_PLANTED(CARRIED_UNAGREED)))
        for (unsigned way = 0; way < HF_WAYS; way++)
            claim(voice, way, now_ms);
    if (voice->news)
        hf_voice_say_word(voice);
}

/* Somebody should have done something by now: who hangs does not answer a call, and is left out. */
static void call_if_stuck(struct hf_voice *voice, uint64_t now_ms)
{
    enum hf_book_kind kind;
    bool wanted = voice->due[HF_BOOK_CLUSTER] || voice->due[HF_BOOK_QUORUM];
    for (unsigned way = 0; way < HF_WAYS; way++)
        wanted |= now_ms >= voice->errands[way].retry_ms && next_letter(voice, way, &kind);
    if (wanted && now_ms < voice->quiet_ms + STUCK_MS)
        return;
    voice->quiet_ms = now_ms;
    if (wanted && !HF_ALERT_PLANTED(HUNG_AWAITED))
        (void)hf_voice_say(voice, "call", json_true());
}

void hf_voice_tick(struct hf_voice *voice, const struct hf_standing *standing, uint64_t now_ms)
{
    voice->news |= standing->fit != voice->own.fit || now_ms >= voice->tick_ms + STALE_MS;
    voice->tick_ms = now_ms;
    if (!standing->fit || !voice->own.fit)
        voice->steady_from_ms = now_ms + HF_VOICE_SHAKEN_MS;
    voice->news |= voice->own.steady != (now_ms >= voice->steady_from_ms);
    voice->own.steady = now_ms >= voice->steady_from_ms;
    voice->own.fit = standing->fit;
    voice->standing = *standing;
    voice->standing.scene = NULL;
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (!(standing->ways >> way & 1) && voice->own.ways[way].failures) {
            voice->own.ways[way].failures = 0;
            voice->news = true;
        }
    if (voice->keep_again_ms && now_ms >= voice->keep_again_ms && !voice->keeping)
        voice->dirty = true;
    judge_quorum(voice, now_ms);
    if (!standing->fit) {
        voice->watches[HF_BOOK_CLUSTER].fresh_count = 0;
        voice->watches[HF_BOOK_CLUSTER].gathered_count = 0;
        voice->watches[HF_BOOK_CLUSTER].fading_count = 0;
        voice->due[HF_BOOK_CLUSTER] = false;
    } else if (standing->scene) {
        voice->stirred = false;
        judge(voice, HF_BOOK_CLUSTER, standing->scene, now_ms);
    }
    call_if_stuck(voice, now_ms);
    go_on(voice, now_ms);
}

void hf_voice_members(struct hf_voice *voice, uint64_t members, uint64_t now_ms)
{
    voice->members = members;
    call(voice, now_ms);
    go_on(voice, now_ms);
}

void hf_voice_heard(struct hf_voice *voice, unsigned node, const json_t *message, uint64_t now_ms)
{
    if (node >= HF_NODES_MAX)
        return;
    voice->quiet_ms = now_ms;
    voice->stirred = true;
    if (node == voice->self)
        voice->echoed = hf_json_uint(message, "count");
    if (json_is_object(json_object_get(message, "word")))
        hf_voice_take_word(voice, node, json_object_get(message, "word"), now_ms);
    else if (json_object_get(message, "book"))
        take_book(voice, json_object_get(message, "book"));
    else if (json_object_get(message, "call"))
        call(voice, now_ms);
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (voice->errands[way].claim && voice->echoed >= voice->errands[way].claim)
            begin(voice, way, now_ms);
    go_on(voice, now_ms);
}

/* A disk that takes nothing is no reason to be silent. */
void hf_voice_kept(struct hf_voice *voice, const char *why, uint64_t now_ms)
{
    voice->news |= memcmp(voice->own.kept, voice->being_kept, sizeof(voice->own.kept)) != 0 ||
                   !why != !voice->own.unkept[0];
    memcpy(voice->own.kept, voice->being_kept, sizeof(voice->own.kept));
    (void)snprintf(voice->own.unkept, sizeof(voice->own.unkept), "%s", why ? why : "");
    hf_encoding_clean(voice->own.unkept);
    voice->keeping = false;
    voice->keep_again_ms = why ? now_ms + KEEP_AGAIN_MS : 0;
    go_on(voice, now_ms);
}

void hf_voice_carried(struct hf_voice *voice, unsigned way, const char *why, uint64_t now_ms)
{
    struct hf_way_word *own = &voice->own.ways[way];
    const struct hf_errand *errand = &voice->errands[way];
    if (why) {
        own->failures++;
        (void)snprintf(own->why, sizeof(own->why), "%s", why);
        hf_encoding_clean(own->why);
    } else {
        hf_voice_take_sent(voice, errand->lone ? HF_SENT_LONE : errand->book, way, own->busy);
    }
    own->busy = 0;
    voice->news = true;
    hf_voice_say_word(voice); /* before all else: until the others hear it, it could come twice */
    go_on(voice, now_ms);
}

bool hf_voice_leave(struct hf_voice *voice)
{
    const struct hf_word *heard = voice->words[voice->self];
    voice->leaves = true;
    for (unsigned way = 0; way < HF_WAYS; way++)
        if (voice->own.ways[way].busy || (heard && heard->ways[way].busy))
            return false;
    return true;
}

const struct hf_book *hf_voice_book(const struct hf_voice *voice, enum hf_book_kind kind)
{
    return voice->books[kind];
}

const struct hf_watch *hf_voice_watch(const struct hf_voice *voice)
{
    return &voice->watches[HF_BOOK_CLUSTER];
}

bool hf_voice_watchful(const struct hf_voice *voice)
{
    const struct hf_watch *watch = &voice->watches[HF_BOOK_CLUSTER];
    return voice->stirred || voice->due[HF_BOOK_CLUSTER] || watch->fresh_count ||
           watch->fading_count;
}

struct hf_voice *hf_voice_new(uint8_t self, const struct hf_hands *hands, const json_t *kept,
                              uint64_t now_ms)
{
    struct hf_voice *voice = calloc(1, sizeof(*voice));
    if (!voice)
        return NULL;
    voice->self = self;
    voice->hands = *hands;
    voice->members = UINT64_C(1) << self;
    voice->is_new = true;
    voice->tick_ms = now_ms;
    voice->lone_from_ms = now_ms + HF_VOICE_BOOT_MS;
    hf_voice_take_all(voice, kept);
    call(voice, now_ms);
    if (voice->books[HF_BOOK_CLUSTER] && voice->books[HF_BOOK_QUORUM])
        return voice;
    hf_voice_free(voice);
    return NULL;
}

void hf_voice_free(struct hf_voice *voice)
{
    if (!voice)
        return;
    hf_voice_forget_words(voice);
    json_decref(voice->own.sees);
    for (unsigned b = 0; b < HF_BOOKS; b++)
        hf_book_free(voice->books[b]);
    free(voice);
}
