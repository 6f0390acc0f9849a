/*
 * rule.h - what is said when: from the signs that there are now to the troubles and letters of a
 * book. Pure; every node watches, so that any of them can write.
 *
 * A sign that no trouble holds is fresh. Fresh signs are waited out until no more come, and are
 * then one trouble, with one letter; but for what is planned, and what stands apart. A trouble is
 * over, with one more, when all of its signs have stayed away for a while. In between a letter is
 * written only when it gets worse, or clients are served again.
 *
 * now_ms is of a clock that never goes back.
 */
#ifndef HF_DAEMON_MODULES_ALERTS_RULE_H
#define HF_DAEMON_MODULES_ALERTS_RULE_H

#include "daemon/modules/alerts/book.h"

#define HF_RULE_SETTLE_MS 5000u     /* without another fresh sign */
#define HF_RULE_LONGEST_MS 20000u   /* from the first one, whatever goes on */
#define HF_RULE_FOLLOW_MS 60000u    /* so long what follows from a trouble joins it, untold */
#define HF_RULE_FLOOD 10u           /* troubles of one code ... */
#define HF_RULE_FLOOD_MS 600000u    /* ... within this time: more of them are gathered ... */
#define HF_RULE_GATHER_MS 60000u    /* ... for so long */
#define HF_RULE_PLANNED_MS 1800000u /* so long planned work is not told */
#define HF_RULE_GONE_MS 10000u
#define HF_RULE_QUICK_GONE_MS 3000u
#define HF_RULE_SEEN_GONE_MS 30000u

/* How things are now. */
struct hf_scene {
    unsigned count;
    struct hf_sign signs[HF_SIGNS_MAX]; /* a code once */
    struct hf_subjects unsure;          /* neither well nor gone: nothing of them is over */
    bool busy;                          /* more will be known in a moment */
    uint64_t mark;                      /* records of history */
    uint64_t wall_ms;
};

/* Adds a subject to the sign of that code. */
void hf_scene_add(struct hf_scene *scene, const char *code, unsigned traits, unsigned subject);

/* What counts beside the scene. */
struct hf_mood {
    bool shaken;     /* a daemon has come or gone, and may not have seen all there is */
    bool hushed;     /* a loss of quorum was told just now */
    uint64_t steady; /* nodes whose daemons have seen all there is of them, shaken or not */
};

struct hf_fading {
    char code[HF_CODE_MAX];
    struct hf_subjects of; /* held, and away without a break */
    uint64_t since_ms;
    struct hf_subjects gone; /* those of them that are so for long enough */
};

/* All zero at first. */
struct hf_watch {
    unsigned fresh_count, gathered_count, fading_count;
    struct hf_sign fresh[HF_SIGNS_MAX];
    struct hf_sign gathered[HF_SIGNS_MAX]; /* would be fresh, but for a flood */
    struct hf_fading fading[HF_SIGNS_MAX];
    uint64_t first_ms, grown_ms, first_wall_ms; /* of what is fresh */
    uint64_t outage_ms; /* since when fresh signs are grave, apart from short breaks; 0 = none is */
    uint64_t served_ms; /* when the latest break began */
    bool grave;         /* a fresh sign is grave now */
    bool settled;       /* what is fresh has */
};

/* Takes in the scene. Returns whether there is something to write. */
bool hf_rule_watch(struct hf_watch *watch, const struct hf_book *book, const struct hf_scene *scene,
                   struct hf_mood mood, uint64_t now_ms);

enum hf_letter_kind {
    HF_LETTER_TROUBLE,
    HF_LETTER_PAST, /* it has happened, and is over already */
    HF_LETTER_EASED,
    HF_LETTER_OVER,
    HF_LETTER_WORSE,
};

/* Who writes. head and body return what is the caller's, or NULL. */
struct hf_pen {
    uint8_t node;
    unsigned ways;
    uint64_t above; /* numbers up to this one were used */
    /* What all letters of a trouble say, which is made of watch->fresh. */
    json_t *(*head)(void *user, const struct hf_watch *watch, uint64_t number);
    json_t *(*body)(void *user, enum hf_letter_kind kind, const struct hf_trouble *trouble,
                    const struct hf_watch *watch, const struct hf_book *book);
    void *user;
};

/* Writes what hf_rule_watch has just found in this book and scene. False: no memory; the book is of
 * no use then. */
bool hf_rule_write(const struct hf_watch *watch, struct hf_book *book, const struct hf_scene *scene,
                   const struct hf_pen *pen);

#endif
