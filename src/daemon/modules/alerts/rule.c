#include "daemon/modules/alerts/rule.h"

#include <stdio.h>
#include <string.h>

#include "daemon/modules/alerts/planted.h"

static unsigned place_of(const struct hf_sign *signs, unsigned count, const char *code)
{
    unsigned at = 0;
    while (at < count && strcmp(signs[at].code, code) != 0)
        at++;
    return at;
}

void hf_scene_add(struct hf_scene *scene, const char *code, unsigned traits, unsigned subject)
{
    unsigned at = place_of(scene->signs, scene->count, code);
    if (at == HF_SIGNS_MAX || strlen(code) >= HF_CODE_MAX || subject > HF_SUBJECT_CLUSTER)
        return;
    if (at == scene->count) {
        scene->signs[scene->count++] = (struct hf_sign){.traits = traits};
        (void)snprintf(scene->signs[at].code, HF_CODE_MAX, "%s", code);
    }
    hf_subjects_add(&scene->signs[at].of, subject);
}

/* Those that all holds of a trouble have between them. */
static unsigned traits_of(const struct hf_book *book, uint64_t trouble)
{
    unsigned traits = 0;
    for (unsigned h = 0; h < book->hold_count; h++)
        traits |= book->holds[h].trouble == trouble ? book->holds[h].sign.traits : 0;
    return traits;
}

/* ---- What is fresh ---- */

/* One more of an event that happens again and again is no news: "restarted:failover" has all of
 * "failover". */
static void take_repeated(const struct hf_scene *scene, struct hf_sign *event)
{
    for (const struct hf_sign *sign = scene->signs; sign < scene->signs + scene->count; sign++) {
        const char *how = strchr(sign->code, ':');
        if (sign->traits & HF_SIGN_WORSE && how && strcmp(how + 1, event->code) == 0)
            hf_subjects_take(&event->of, &sign->of);
    }
}

/* That what was not served is started somewhere is no news of its own. */
static void take_held(const struct hf_book *book, struct hf_sign *sign)
{
    for (unsigned h = 0; h < book->hold_count && !(sign->traits & HF_SIGN_ALWAYS); h++) {
        const struct hf_sign *held = &book->holds[h].sign;
        bool stopped = held->traits & HF_SIGN_GRAVE && held->traits & HF_SIGN_EXPLAINS;
        if (strcmp(held->code, sign->code) == 0 || (sign->traits & HF_SIGN_EVENT && stopped))
            hf_subjects_take(&sign->of, &held->of);
    }
}

static bool has_grown(const struct hf_watch *watch, const struct hf_sign *sign)
{
    struct hf_subjects more = sign->of;
    unsigned at = place_of(watch->fresh, watch->fresh_count, sign->code);
    if (at < watch->fresh_count)
        hf_subjects_take(&more, &watch->fresh[at].of);
    return hf_subjects_count(&more) > 0;
}

static bool is_within(uint64_t wall_ms, uint64_t since_ms, uint64_t period_ms)
{
    return wall_ms < since_ms + period_ms && since_ms < wall_ms + period_ms;
}

/* Disks of a thousand instances fill one after the other. */
static bool is_flood(const struct hf_book *book, const struct hf_sign *sign, uint64_t wall_ms)
{
    unsigned told = 0;
    bool just = false;
    if (sign->traits & (HF_SIGN_GRAVE | HF_SIGN_EXPLAINS | HF_SIGN_EVENT))
        return false;
    for (const struct hf_hold *hold = book->holds; hold < book->holds + book->hold_count; hold++) {
        if (strcmp(hold->sign.code, sign->code) != 0)
            continue;
        told += is_within(wall_ms, hold->trouble, HF_RULE_FLOOD_MS);
        just |= is_within(wall_ms, hold->trouble, HF_RULE_GATHER_MS);
    }
    return just && told >= HF_RULE_FLOOD;
}

static void find_fresh(struct hf_watch *watch, const struct hf_book *book,
                       const struct hf_scene *scene, struct hf_mood mood, uint64_t now_ms)
{
    struct hf_sign fresh[HF_SIGNS_MAX];
    unsigned count = 0;
    watch->gathered_count = 0;
    for (unsigned s = 0; s < scene->count; s++) {
        fresh[count] = scene->signs[s];
        take_held(book, &fresh[count]);
        take_repeated(scene, &fresh[count]);
        if (!hf_subjects_count(&fresh[count].of) ||
            (mood.hushed && fresh[count].traits & HF_SIGN_AFTER_STOP))
            continue;
        if (is_flood(book, &fresh[count], scene->wall_ms))
            watch->gathered[watch->gathered_count++] = fresh[count];
        else if (has_grown(watch, &fresh[count++]))
            watch->grown_ms = now_ms;
    }
    if (!watch->fresh_count) {
        watch->first_ms = now_ms;
        watch->first_wall_ms = scene->wall_ms;
    }
    bool outage = false;
    for (unsigned s = 0; s < count; s++) {
        watch->fresh[s] = fresh[s];
        outage |= (fresh[s].traits & HF_SIGN_GRAVE) != 0;
    }
    if (!watch->grave && now_ms >= watch->served_ms + HF_RULE_QUICK_GONE_MS)
        watch->outage_ms = 0;
    if (outage && !watch->outage_ms)
        watch->outage_ms = now_ms;
    if (!outage && watch->grave)
        watch->served_ms = now_ms;
    if (!outage && watch->settled)
        watch->outage_ms = 0;
    watch->grave = outage;
    watch->fresh_count = count;
}

/* Further signs do not postpone the report of an outage, which could end unreported meanwhile. */
static bool has_settled(const struct hf_watch *watch, const struct hf_scene *scene, uint64_t now_ms)
{
    uint64_t since_ms = watch->grave ? watch->outage_ms : watch->grown_ms;
    return (!scene->busy && now_ms >= since_ms + HF_RULE_SETTLE_MS) ||
           now_ms >= watch->first_ms + HF_RULE_LONGEST_MS || HF_ALERT_PLANTED(NO_SETTLING);
}

/* ---- What has gone ---- */

static uint64_t gone_after_ms(unsigned traits)
{
    return traits & HF_SIGN_QUICK  ? HF_RULE_QUICK_GONE_MS
           : traits & HF_SIGN_SEEN ? HF_RULE_SEEN_GONE_MS
                                   : HF_RULE_GONE_MS;
}

/* What follows from a trouble goes with it, and not before. */
static struct hf_subjects find_away(const struct hf_book *book, const struct hf_scene *scene,
                                    const char *code)
{
    struct hf_subjects away = {{0}};
    unsigned at = place_of(scene->signs, scene->count, code);
    for (unsigned h = 0; h < book->hold_count; h++) {
        const struct hf_sign *held = &book->holds[h].sign;
        if (strcmp(held->code, code) == 0 && !(held->traits & HF_SIGN_FOLLOWS))
            hf_subjects_join(&away, &held->of);
    }
    if (at < scene->count)
        hf_subjects_take(&away, &scene->signs[at].of);
    if (!HF_ALERT_PLANTED(UNSURE_IS_OVER))
        hf_subjects_take(&away, &scene->unsure);
    return away;
}

static struct hf_subjects find_gone(const struct hf_fading *fading, unsigned traits,
                                    struct hf_mood mood, uint64_t now_ms)
{
    struct hf_subjects gone = {{0}};
    if (now_ms < fading->since_ms + gone_after_ms(traits))
        return gone;
    /* A new daemon sees at its first probes that clients are not served. */
    if (!mood.shaken || !(traits & HF_SIGN_SEEN) || traits & HF_SIGN_GRAVE ||
        HF_ALERT_PLANTED(FORGOTTEN_IS_OVER))
        return fading->of;
    for (uint64_t left = mood.steady; left; left &= left - 1)
        hf_subjects_add(&gone, HF_SUBJECT_NODE(__builtin_ctzll(left)));
    hf_subjects_keep(&gone, &fading->of);
    return gone;
}

static bool is_first_of_its_code(const struct hf_book *book, unsigned h)
{
    for (unsigned before = 0; before < h; before++)
        if (strcmp(book->holds[before].sign.code, book->holds[h].sign.code) == 0)
            return false;
    return true;
}

/* Those that went away together have a row: none waits for another one. */
static bool find_fading(struct hf_watch *watch, const struct hf_book *book,
                        const struct hf_scene *scene, struct hf_mood mood, uint64_t now_ms)
{
    struct hf_fading fading[HF_SIGNS_MAX];
    unsigned count = 0;
    bool any = false;
    for (unsigned h = 0; h < book->hold_count; h++) {
        const struct hf_sign *held = &book->holds[h].sign;
        if (!is_first_of_its_code(book, h))
            continue;
        struct hf_fading rest = {.of = find_away(book, scene, held->code), .since_ms = now_ms};
        memcpy(rest.code, held->code, sizeof(rest.code));
        for (unsigned f = 0; f <= watch->fading_count && count < HF_SIGNS_MAX; f++) {
            struct hf_fading row = f < watch->fading_count ? watch->fading[f] : rest;
            hf_subjects_keep(&row.of, &rest.of);
            if (strcmp(row.code, held->code) != 0 || !hf_subjects_count(&row.of))
                continue;
            hf_subjects_take(&rest.of, &row.of);
            row.gone = find_gone(&row, held->traits, mood, now_ms);
            any |= hf_subjects_count(&row.gone) > 0;
            fading[count++] = row;
        }
    }
    for (unsigned f = 0; f < count; f++)
        watch->fading[f] = fading[f];
    watch->fading_count = count;
    return any;
}

/* Planned work that has lasted too long, and is not about to be over. */
static bool is_overdue(const struct hf_book *book, const struct hf_trouble *trouble,
                       const struct hf_scene *scene)
{
    if (!trouble->quiet || is_within(scene->wall_ms, trouble->number, HF_RULE_PLANNED_MS))
        return false;
    for (const struct hf_hold *hold = book->holds; hold < book->holds + book->hold_count; hold++) {
        unsigned at = place_of(scene->signs, scene->count, hold->sign.code);
        struct hf_subjects there = hold->sign.of;
        if (hold->trouble != trouble->number || !(hold->sign.traits & HF_SIGN_EXPLAINS) ||
            at == scene->count)
            continue;
        hf_subjects_keep(&there, &scene->signs[at].of);
        if (hf_subjects_count(&there))
            return true;
    }
    return false;
}

/* Of events that need no letter; and of a book that is new, or of an earlier cluster. */
static bool wants_mark(const struct hf_watch *watch, const struct hf_book *book,
                       const struct hf_scene *scene)
{
    bool events = false;
    for (unsigned s = 0; s < watch->fresh_count; s++)
        if (watch->fresh[s].traits & HF_SIGN_EVENT)
            return false;
    for (unsigned s = 0; s < scene->count; s++)
        events |= (scene->signs[s].traits & HF_SIGN_EVENT) != 0;
    return events || (scene->mark && (!book->mark || book->mark > scene->mark));
}

bool hf_rule_watch(struct hf_watch *watch, const struct hf_book *book, const struct hf_scene *scene,
                   struct hf_mood mood, uint64_t now_ms)
{
    find_fresh(watch, book, scene, mood, now_ms);
    bool due = find_fading(watch, book, scene, mood, now_ms);
    watch->settled = watch->fresh_count && has_settled(watch, scene, now_ms);
    for (unsigned t = 0; t < book->trouble_count; t++)
        due |= is_overdue(book, &book->troubles[t], scene);
    return due || watch->settled || wants_mark(watch, book, scene);
}

/* ---- Writing ---- */

static uint64_t next_number(struct hf_book *book, const struct hf_pen *pen, uint64_t wall_ms)
{
    uint64_t used = book->last > pen->above ? book->last : pen->above;
    return book->last = wall_ms > used ? wall_ms : used + 1;
}

/* The newest letters say how things are: the oldest makes room. */
static bool add_letter(struct hf_book *book, const struct hf_pen *pen, uint64_t number,
                       json_t *body)
{
    if (!body)
        return false;
    if (book->letter_count == HF_LETTERS_MAX) {
        book->letters[1].dropped += book->letters[0].dropped + 1;
        hf_book_drop_letter(book, 0);
    }
    book->letters[book->letter_count++] =
        (struct hf_letter){.number = number, .ways = pen->ways, .body = body};
    return true;
}

static struct hf_hold *hold_of(struct hf_book *book, uint64_t trouble, const char *code)
{
    for (unsigned h = 0; h < book->hold_count; h++)
        if (book->holds[h].trouble == trouble && strcmp(book->holds[h].sign.code, code) == 0)
            return &book->holds[h];
    return NULL;
}

/* In a book that is full the two oldest troubles become one: no sign is told again for that. */
static void make_room(struct hf_book *book, unsigned holds)
{
    while (book->trouble_count > 1 &&
           (book->trouble_count == HF_TROUBLES_MAX || book->hold_count + holds > HF_HOLDS_MAX)) {
        for (unsigned h = 0; h < book->hold_count; h++) {
            struct hf_hold *hold = &book->holds[h];
            struct hf_hold *same = hold_of(book, book->troubles[0].number, hold->sign.code);
            if (hold->trouble == book->troubles[1].number && same)
                hf_subjects_join(&same->sign.of, &hold->sign.of);
            else if (hold->trouble == book->troubles[1].number)
                hold->trouble = book->troubles[0].number;
        }
        book->troubles[0].grave |= book->troubles[1].grave;
        book->troubles[0].quiet &= book->troubles[1].quiet;
        hf_book_drop_trouble(book, 1);
    }
}

/* An event is held only until its instance is served. */
static void hold_fresh(const struct hf_watch *watch, struct hf_book *book,
                       const struct hf_scene *scene, uint64_t trouble)
{
    unsigned traits = traits_of(book, trouble);
    for (unsigned s = 0; s < watch->fresh_count; s++)
        traits |= watch->fresh[s].traits;
    for (unsigned s = 0; s < watch->fresh_count; s++) {
        struct hf_sign sign = watch->fresh[s];
        struct hf_hold *same = hold_of(book, trouble, sign.code);
        if (sign.traits & HF_SIGN_EVENT)
            hf_subjects_keep(&sign.of, &scene->unsure);
        if (!(traits & HF_SIGN_EXPLAINS))
            sign.traits &= ~(unsigned)HF_SIGN_FOLLOWS;
        if (same)
            hf_subjects_join(&same->sign.of, &sign.of);
        else if (hf_subjects_count(&sign.of) && book->hold_count < HF_HOLDS_MAX)
            book->holds[book->hold_count++] = (struct hf_hold){trouble, sign};
    }
}

static bool holds_any(const struct hf_book *book, uint64_t trouble)
{
    for (unsigned h = 0; h < book->hold_count; h++)
        if (book->holds[h].trouble == trouble)
            return true;
    return false;
}

static bool open_trouble(const struct hf_watch *watch, struct hf_book *book,
                         const struct hf_scene *scene, const struct hf_pen *pen)
{
    uint64_t number = next_number(book, pen, scene->wall_ms);
    json_t *head = pen->head(pen->user, watch, number);
    if (!head)
        return false;
    make_room(book, watch->fresh_count);
    hold_fresh(watch, book, scene, number);
    struct hf_trouble *trouble = &book->troubles[book->trouble_count++];
    unsigned traits = traits_of(book, number);
    *trouble = (struct hf_trouble){number, traits & HF_SIGN_GRAVE, pen->node,
                                   traits & HF_SIGN_PLANNED, head};
    if (trouble->quiet)
        return true;
    bool lasts = holds_any(book, number);
    json_t *body =
        pen->body(pen->user, lasts ? HF_LETTER_TROUBLE : HF_LETTER_PAST, trouble, watch, book);
    if (!lasts)
        hf_book_drop_trouble(book, book->trouble_count - 1);
    return add_letter(book, pen, number, body);
}

/* ---- Which fresh signs are one trouble ---- */

/* The young trouble, or the planned work, from which signs follow; 0 = none. */
static uint64_t find_cause(const struct hf_book *book, uint64_t wall_ms)
{
    for (unsigned t = book->trouble_count; !HF_ALERT_PLANTED(FOLLOWERS_ALONE) && t-- > 0;) {
        uint64_t number = book->troubles[t].number;
        if (traits_of(book, number) & HF_SIGN_EXPLAINS &&
            (book->troubles[t].quiet || is_within(wall_ms, number, HF_RULE_FOLLOW_MS)))
            return number;
    }
    return 0;
}

/* Moves the signs that have one of these traits, or with 0 all, to part; at most so many. */
static bool take_part(struct hf_watch *rest, unsigned traits, unsigned most, struct hf_watch *part)
{
    unsigned left = 0;
    part->fresh_count = 0;
    for (unsigned s = 0; s < rest->fresh_count; s++)
        if ((!traits || rest->fresh[s].traits & traits) && part->fresh_count < most)
            part->fresh[part->fresh_count++] = rest->fresh[s];
        else
            rest->fresh[left++] = rest->fresh[s];
    rest->fresh_count = left;
    return part->fresh_count > 0;
}

/* Each trouble that holds the stem of that sign is told of its subjects; the others stay in it. */
static bool tell_worse(struct hf_sign *sign, struct hf_watch *part, struct hf_book *book,
                       const struct hf_scene *scene, const struct hf_pen *pen)
{
    char stem[HF_CODE_MAX];
    (void)snprintf(stem, sizeof(stem), "%.*s", (int)strcspn(sign->code, ":"), sign->code);
    for (struct hf_trouble *t = book->troubles; t < book->troubles + book->trouble_count; t++) {
        const struct hf_hold *hold = hold_of(book, t->number, stem);
        if (!hold || book->hold_count == HF_HOLDS_MAX)
            continue;
        part->fresh_count = 1;
        part->fresh[0] = *sign;
        hf_subjects_keep(&part->fresh[0].of, &hold->sign.of);
        if (!hf_subjects_count(&part->fresh[0].of))
            continue;
        hf_subjects_take(&sign->of, &part->fresh[0].of);
        hold_fresh(part, book, scene, t->number);
        uint64_t number = next_number(book, pen, scene->wall_ms);
        if (!add_letter(book, pen, number, pen->body(pen->user, HF_LETTER_WORSE, t, part, book)))
            return false;
    }
    return true;
}

/* What follows goes with what is out now, else with what was out, or planned, before. */
static bool open_troubles(const struct hf_watch *watch, struct hf_book *book,
                          const struct hf_scene *scene, const struct hf_pen *pen)
{
    struct hf_watch rest = *watch, part = *watch;
    unsigned traits = 0;
    for (unsigned s = rest.fresh_count; s-- > 0;) {
        if (rest.fresh[s].traits & HF_SIGN_WORSE &&
            !tell_worse(&rest.fresh[s], &part, book, scene, pen))
            return false;
        if (!hf_subjects_count(&rest.fresh[s].of))
            rest.fresh[s] = rest.fresh[--rest.fresh_count];
    }
    if (take_part(&rest, HF_SIGN_PLANNED, HF_SIGNS_MAX, &part) &&
        !open_trouble(&part, book, scene, pen))
        return false;
    for (unsigned s = 0; s < rest.fresh_count; s++)
        traits |= rest.fresh[s].traits;
    uint64_t cause = traits & HF_SIGN_EXPLAINS ? 0 : find_cause(book, watch->first_wall_ms);
    if (cause && take_part(&rest, HF_SIGN_FOLLOWS, HF_SIGNS_MAX, &part))
        hold_fresh(&part, book, scene, cause);
    struct hf_watch apart = *watch;
    (void)take_part(&rest, HF_SIGN_APART, HF_SIGNS_MAX, &apart);
    if (rest.fresh_count && !open_trouble(&rest, book, scene, pen))
        return false;
    while (take_part(&apart, 0, 1, &part))
        if (!open_trouble(&part, book, scene, pen))
            return false;
    return true;
}

/* Its head is made anew: a node that was being stopped is down by now. */
static bool tell_overdue(struct hf_trouble *trouble, struct hf_book *book,
                         const struct hf_scene *scene, const struct hf_pen *pen)
{
    struct hf_watch held = {.first_wall_ms = trouble->number};
    for (unsigned h = 0; h < book->hold_count && held.fresh_count < HF_SIGNS_MAX; h++)
        if (book->holds[h].trouble == trouble->number)
            held.fresh[held.fresh_count++] = book->holds[h].sign;
    json_t *head = pen->head(pen->user, &held, trouble->number);
    if (!head)
        return false;
    json_decref(trouble->head);
    trouble->head = head;
    trouble->quiet = false;
    uint64_t number = next_number(book, pen, scene->wall_ms);
    return add_letter(book, pen, number,
                      pen->body(pen->user, HF_LETTER_TROUBLE, trouble, &held, book));
}

/* ---- Ends ---- */

/* What followed from a node that is back, and is still there, is fresh again. */
static void release(const struct hf_watch *watch, struct hf_book *book)
{
    for (unsigned h = book->hold_count; h-- > 0;) {
        struct hf_sign *held = &book->holds[h].sign;
        for (unsigned f = 0; f < watch->fading_count; f++)
            if (strcmp(watch->fading[f].code, held->code) == 0)
                hf_subjects_take(&held->of, &watch->fading[f].gone);
        if (!hf_subjects_count(&held->of))
            hf_book_drop_hold(book, h);
    }
    for (unsigned h = book->hold_count; h-- > 0;)
        if (book->holds[h].sign.traits & HF_SIGN_FOLLOWS &&
            !(traits_of(book, book->holds[h].trouble) & HF_SIGN_EXPLAINS))
            hf_book_drop_hold(book, h);
}

/* The outage may continue under another sign, so service is not called restored meanwhile. */
static bool has_outage(const struct hf_scene *scene)
{
    for (unsigned s = 0; s < scene->count; s++)
        if (scene->signs[s].traits & HF_SIGN_GRAVE)
            return true;
    return false;
}

static bool tell_ends(const struct hf_watch *watch, struct hf_book *book,
                      const struct hf_scene *scene, const struct hf_pen *pen)
{
    for (unsigned t = 0; t < book->trouble_count;) {
        struct hf_trouble *trouble = &book->troubles[t];
        bool over = !holds_any(book, trouble->number);
        bool eased = trouble->grave && !(traits_of(book, trouble->number) & HF_SIGN_GRAVE) &&
                     (over || !has_outage(scene));
        trouble->grave &= !eased;
        if ((over || eased) && !trouble->quiet && !(over && HF_ALERT_PLANTED(NEVER_OVER)) &&
            !add_letter(book, pen, next_number(book, pen, scene->wall_ms),
                        pen->body(pen->user, over ? HF_LETTER_OVER : HF_LETTER_EASED, trouble,
                                  watch, book)))
            return false;
        if (over)
            hf_book_drop_trouble(book, t);
        else
            t++;
    }
    return true;
}

bool hf_rule_write(const struct hf_watch *watch, struct hf_book *book, const struct hf_scene *scene,
                   const struct hf_pen *pen)
{
    if ((watch->settled || wants_mark(watch, book, scene)) &&
        !(book->mark && HF_ALERT_PLANTED(MARK_STAYS))) {
        book->mark = scene->mark;
        book->mark_ms = scene->wall_ms;
    }
    release(watch, book);
    if (!tell_ends(watch, book, scene, pen))
        return false;
    for (struct hf_trouble *t = book->troubles; t < book->troubles + book->trouble_count; t++)
        if (is_overdue(book, t, scene) && !tell_overdue(t, book, scene, pen))
            return false;
    return !watch->settled || open_troubles(watch, book, scene, pen);
}
