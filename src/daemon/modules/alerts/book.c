/* book.c - a book as JSON, for other nodes and for the disk. What is read may be anything. */
#include "daemon/modules/alerts/book.h"

#include <stdlib.h>
#include <string.h>

#define NUMBER_MAX (INT64_C(1) << 62)

const char *hf_way_word(unsigned way)
{
    static const char *const words[HF_WAYS] = {"webhook", "mail", "command"};
    return way < HF_WAYS ? words[way] : "";
}

uint64_t hf_alert_number(const json_t *list, size_t at)
{
    json_int_t number = json_integer_value(json_array_get(list, at));
    return number > 0 && number < NUMBER_MAX ? (uint64_t)number : 0;
}

static int order(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

int hf_edition_compare(const struct hf_edition_mark *a, const struct hf_edition_mark *b)
{
    return a->index != b->index     ? order(a->index, b->index)
           : a->serial != b->serial ? order(a->serial, b->serial)
                                    : order(a->node, b->node);
}

json_t *hf_edition_json(const struct hf_edition_mark *edition)
{
    return json_pack("[I, I, I]", (json_int_t)edition->index, (json_int_t)edition->serial,
                     (json_int_t)edition->node);
}

struct hf_edition_mark hf_edition_of(const json_t *json)
{
    return (struct hf_edition_mark){hf_alert_number(json, 0), hf_alert_number(json, 1),
                                    hf_alert_number(json, 2)};
}

/* [place, 32 bits, place, 32 bits, ...] of those that are not empty. */
static json_t *subjects_json(const struct hf_subjects *set)
{
    json_t *list = json_array();
    for (unsigned half = 0; half < 2 * HF_SUBJECT_WORDS; half++) {
        uint32_t bits = (uint32_t)(set->bits[half / 2] >> half % 2 * 32);
        if (bits && (json_array_append_new(list, json_integer(half)) ||
                     json_array_append_new(list, json_integer(bits)))) {
            json_decref(list);
            return NULL;
        }
    }
    return list;
}

static void read_subjects(const json_t *list, struct hf_subjects *ret)
{
    for (size_t at = 0; at + 1 < json_array_size(list); at += 2) {
        uint64_t half = hf_alert_number(list, at);
        if (half < 2 * HF_SUBJECT_WORDS)
            ret->bits[half / 2] |= (hf_alert_number(list, at + 1) & UINT32_MAX) << half % 2 * 32;
    }
}

json_t *hf_book_json(const struct hf_book *book)
{
    json_t *holds = json_array(), *troubles = json_array(), *letters = json_array();
    int failed = 0;
    for (const struct hf_hold *h = book->holds; h < book->holds + book->hold_count; h++)
        failed |= json_array_append_new(holds, json_pack("[I, s, i, o]", (json_int_t)h->trouble,
                                                         h->sign.code, (int)h->sign.traits,
                                                         subjects_json(&h->sign.of)));
    for (const struct hf_trouble *t = book->troubles; t < book->troubles + book->trouble_count; t++)
        failed |=
            json_array_append_new(troubles, json_pack("[I, i, i, O, i]", (json_int_t)t->number,
                                                      t->grave, t->by, t->head, t->quiet));
    for (const struct hf_letter *l = book->letters; l < book->letters + book->letter_count; l++)
        failed |= json_array_append_new(letters,
                                        json_pack("[I, i, I, O]", (json_int_t)l->number,
                                                  (int)l->ways, (json_int_t)l->dropped, l->body));
    json_t *json =
        json_pack("{s:o, s:[I, I, I], s:o, s:o, s:o}", "edition", hf_edition_json(&book->edition),
                  "marks", (json_int_t)book->mark, (json_int_t)book->mark_ms,
                  (json_int_t)book->last, "holds", holds, "troubles", troubles, "letters", letters);
    if (!failed)
        return json;
    json_decref(json);
    return NULL;
}

static bool read_trouble(struct hf_book *book, const json_t *row)
{
    if (book->trouble_count == HF_TROUBLES_MAX || !json_is_object(json_array_get(row, 3)))
        return false;
    book->troubles[book->trouble_count++] =
        (struct hf_trouble){.number = hf_alert_number(row, 0),
                            .grave = hf_alert_number(row, 1) != 0,
                            .by = (uint8_t)(hf_alert_number(row, 2) % HF_NODES_MAX),
                            .quiet = hf_alert_number(row, 4) != 0,
                            .head = json_incref(json_array_get(row, 3))};
    return true;
}

static bool read_hold(struct hf_book *book, const json_t *row)
{
    const char *code = json_string_value(json_array_get(row, 1));
    unsigned t = 0;
    while (t < book->trouble_count && book->troubles[t].number != hf_alert_number(row, 0))
        t++;
    if (book->hold_count == HF_HOLDS_MAX || t == book->trouble_count || !code ||
        strlen(code) >= HF_CODE_MAX)
        return false;
    struct hf_hold *hold = &book->holds[book->hold_count++];
    hold->trouble = book->troubles[t].number;
    memcpy(hold->sign.code, code, strlen(code));
    hold->sign.traits = (unsigned)(hf_alert_number(row, 2) & UINT16_MAX);
    read_subjects(json_array_get(row, 3), &hold->sign.of);
    return true;
}

static bool read_letter(struct hf_book *book, const json_t *row)
{
    uint64_t number = hf_alert_number(row, 0);
    uint64_t before = book->letter_count ? book->letters[book->letter_count - 1].number : 0;
    if (book->letter_count == HF_LETTERS_MAX || !json_is_object(json_array_get(row, 3)) ||
        number <= before || number > book->last)
        return false;
    book->letters[book->letter_count++] =
        (struct hf_letter){.number = number,
                           .ways = (unsigned)(hf_alert_number(row, 1) & UINT16_MAX),
                           .dropped = hf_alert_number(row, 2),
                           .body = json_incref(json_array_get(row, 3))};
    return true;
}

static bool read_rows(struct hf_book *book, const json_t *rows,
                      bool (*read_row)(struct hf_book *book, const json_t *row))
{
    for (size_t at = 0; at < json_array_size(rows); at++)
        if (!read_row(book, json_array_get(rows, at)))
            return false;
    return json_is_array(rows);
}

struct hf_book *hf_book_new(void)
{
    return calloc(1, sizeof(struct hf_book));
}

struct hf_book *hf_book_of(const json_t *json)
{
    const json_t *marks = json_object_get(json, "marks");
    struct hf_book *book = hf_book_new();
    if (!book)
        return NULL;
    book->edition = hf_edition_of(json_object_get(json, "edition"));
    book->mark = hf_alert_number(marks, 0);
    book->mark_ms = hf_alert_number(marks, 1);
    book->last = hf_alert_number(marks, 2);
    if (read_rows(book, json_object_get(json, "troubles"), read_trouble) &&
        read_rows(book, json_object_get(json, "holds"), read_hold) &&
        read_rows(book, json_object_get(json, "letters"), read_letter))
        return book;
    hf_book_free(book);
    return NULL;
}

void hf_book_free(struct hf_book *book)
{
    for (unsigned t = 0; book && t < book->trouble_count; t++)
        json_decref(book->troubles[t].head);
    for (unsigned l = 0; book && l < book->letter_count; l++)
        json_decref(book->letters[l].body);
    free(book);
}

void hf_book_drop_hold(struct hf_book *book, unsigned at)
{
    memmove(book->holds + at, book->holds + at + 1,
            (--book->hold_count - at) * sizeof(*book->holds));
}

void hf_book_drop_trouble(struct hf_book *book, unsigned at)
{
    for (unsigned h = book->hold_count; h-- > 0;)
        if (book->holds[h].trouble == book->troubles[at].number)
            hf_book_drop_hold(book, h);
    json_decref(book->troubles[at].head);
    memmove(book->troubles + at, book->troubles + at + 1,
            (--book->trouble_count - at) * sizeof(*book->troubles));
}

void hf_book_drop_letter(struct hf_book *book, unsigned at)
{
    json_decref(book->letters[at].body);
    memmove(book->letters + at, book->letters + at + 1,
            (--book->letter_count - at) * sizeof(*book->letters));
}
