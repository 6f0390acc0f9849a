/*
 * book.h - what was told, and what is to be: open troubles, the signs that each one holds, and the
 * letters that some way has not taken yet. Every node has a copy; the one of the newest edition
 * counts. Times are wall clock, ms since 1970.
 */
#ifndef HF_DAEMON_MODULES_ALERTS_BOOK_H
#define HF_DAEMON_MODULES_ALERTS_BOOK_H

#include <jansson.h>

#include "daemon/modules/alerts/subjects.h"

#define HF_SIGNS_MAX 64u /* codes at a time */
#define HF_HOLDS_MAX (2u * HF_SIGNS_MAX)
#define HF_TROUBLES_MAX 64u
#define HF_LETTERS_MAX 64u
#define HF_CODE_MAX 32u

enum hf_way { HF_WAY_WEBHOOK, HF_WAY_MAIL, HF_WAY_COMMAND, HF_WAYS };

/* "webhook", "mail", "command" */
const char *hf_way_word(unsigned way);

/* Stored and sent: a bit keeps its meaning. */
enum hf_sign_trait {
    HF_SIGN_GRAVE = 1,       /* clients are not served */
    HF_SIGN_EXPLAINS = 2,    /* something is out, from which other signs follow */
    HF_SIGN_FOLLOWS = 4,     /* one of those */
    HF_SIGN_EVENT = 8,       /* has happened since the book's mark */
    HF_SIGN_SEEN = 16,       /* known by looking: a new daemon needs a while to see it again */
    HF_SIGN_QUICK = 32,      /* over soon after it has gone */
    HF_SIGN_AFTER_STOP = 64, /* no news when the loss of quorum was told */
    HF_SIGN_PLANNED = 128,   /* somebody's work: told only when it lasts */
    HF_SIGN_APART = 256,     /* has nothing to do with what comes at the same time */
    HF_SIGN_WORSE = 512,     /* of the sign of the same stem: told within its trouble */
    HF_SIGN_ALWAYS = 1024,   /* an event that no open incident covers */
};

/* A code is a stem, which letters show, and perhaps ":" and which one of its kind. */
struct hf_sign {
    char code[HF_CODE_MAX];
    unsigned traits;
    struct hf_subjects of;
};

struct hf_hold {
    uint64_t trouble;
    struct hf_sign sign;
};

struct hf_trouble {
    uint64_t number; /* of the letter that told it */
    bool grave;      /* as told last */
    uint8_t by;      /* the node that wrote that letter */
    bool quiet;      /* planned, and not told yet */
    json_t *head;    /* what each of its letters says: letter.h */
};

struct hf_letter {
    uint64_t number;  /* grows; the time when it was written, if the clock allows */
    unsigned ways;    /* that there were then; bit = enum hf_way */
    uint64_t dropped; /* so many before it had to make room */
    json_t *body;
};

/* Compared in this order. */
struct hf_edition_mark {
    uint64_t index;  /* decisions of the cluster: a later quorum has more */
    uint64_t serial; /* 0 = nothing was ever written */
    uint64_t node;
};

struct hf_book {
    struct hf_edition_mark edition;
    uint64_t mark, mark_ms; /* events are told up to this record of history, and this time */
    uint64_t last;          /* number of the newest letter ever */
    unsigned hold_count, trouble_count, letter_count;
    struct hf_hold holds[HF_HOLDS_MAX];
    struct hf_trouble troubles[HF_TROUBLES_MAX]; /* the oldest first */
    struct hf_letter letters[HF_LETTERS_MAX];    /* the same */
};

/* As strcmp. */
int hf_edition_compare(const struct hf_edition_mark *a, const struct hf_edition_mark *b);
json_t *hf_edition_json(const struct hf_edition_mark *edition);
struct hf_edition_mark hf_edition_of(const json_t *json);

/* Of a list; 0 for what is missing, or no number that we write. */
uint64_t hf_alert_number(const json_t *list, size_t at);

/* Both take NULL. A book is the caller's; NULL: no memory, or the JSON is not that of a book. */
struct hf_book *hf_book_of(const json_t *json);
void hf_book_free(struct hf_book *book);
struct hf_book *hf_book_new(void);
json_t *hf_book_json(const struct hf_book *book);

void hf_book_drop_hold(struct hf_book *book, unsigned at);
void hf_book_drop_trouble(struct hf_book *book, unsigned at); /* with its holds */
void hf_book_drop_letter(struct hf_book *book, unsigned at);

#endif
