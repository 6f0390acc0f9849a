/*
 * voice.h - who says it: the nodes' agreement on books, and on who carries a letter out. Pure: time
 * and what was heard come in, and what is to be done leaves by the hands.
 *
 * It rests on the group's agreed order, and on nothing of the core but whether this node is fit: a
 * member with the state. So it does not matter who coordinates, or which version that one runs.
 *
 * - Each node says a word: which editions it has on its disk, how far each way has come, what it is
 *   carrying. After a change of the group nothing is done until all have said theirs anew; who is
 *   silent for HF_VOICE_HEAR_MS has no alerts, or hangs.
 * - The first fit node writes. A book counts when it is heard; a letter leaves when all keep it.
 * - Who carries has said so, and has heard its own word while no other one said the same of that
 *   way. That is the node that has failed least.
 * - There are two books. The cluster's is written and carried only with quorum; the other one has
 *   the loss of quorum, and is written by the first of the nodes that are left together.
 *
 * A letter comes twice only when a receiver has taken it and its carrier could not tell the nodes
 * that go on.
 */
#ifndef HF_DAEMON_MODULES_ALERTS_VOICE_H
#define HF_DAEMON_MODULES_ALERTS_VOICE_H

#include "daemon/modules/alerts/rule.h"

#define HF_VOICE_HEAR_MS 10000u
#define HF_VOICE_CARRY_MS 20000u  /* the hands answer by then */
#define HF_VOICE_SHAKEN_MS 90000u /* a new daemon has looked at everything by then */
#define HF_VOICE_LONE_MS 10000u   /* without quorum, before that is a sign */
#define HF_VOICE_BOOT_MS 60000u   /* the same of a daemon that never had it */
#define HF_VOICE_RETRY_MS 30000u  /* at most, between two tries of a way */

#define HF_SIGN_NO_QUORUM "no-quorum"
#define HF_SIGN_NODE_DOWN "node-down"

enum hf_book_kind { HF_BOOK_CLUSTER, HF_BOOK_QUORUM, HF_BOOKS };

/* None calls the voice back. What they are given is borrowed. */
struct hf_hands {
    /* To all members, this one included. False: nobody will hear it. */
    bool (*say)(void *user, const json_t *message);
    void (*keep)(void *user, const json_t *all);                   /* then hf_voice_kept */
    void (*carry)(void *user, unsigned way, const json_t *letter); /* then hf_voice_carried */
    struct hf_pen pens[HF_BOOKS];                                  /* head, body and user */
    void *user;
};

/* How this node is, once a second. */
struct hf_standing {
    bool fit;
    unsigned ways;  /* bit = enum hf_way */
    uint64_t index; /* decisions that it has */
    uint64_t wall_ms;
    const struct hf_scene *scene; /* of the cluster; NULL = not looked at this time */
};

struct hf_voice;

/* kept: what the hands were last given to keep, or NULL. NULL when memory ran out. */
struct hf_voice *hf_voice_new(uint8_t self, const struct hf_hands *hands, const json_t *kept,
                              uint64_t now_ms);
void hf_voice_free(struct hf_voice *voice);

void hf_voice_tick(struct hf_voice *voice, const struct hf_standing *standing, uint64_t now_ms);
/* bit = node; this one is among them. */
void hf_voice_members(struct hf_voice *voice, uint64_t members, uint64_t now_ms);
void hf_voice_heard(struct hf_voice *voice, unsigned node, const json_t *message, uint64_t now_ms);
/* why: NULL, or what went wrong. */
void hf_voice_kept(struct hf_voice *voice, const char *why, uint64_t now_ms);
void hf_voice_carried(struct hf_voice *voice, unsigned way, const char *why, uint64_t now_ms);

/* It begins to carry nothing more. True: the others have heard all that it has carried. */
bool hf_voice_leave(struct hf_voice *voice);

/* Warnings that only this node sees, for its word; takes them over. */
void hf_voice_sees(struct hf_voice *voice, json_t *warnings);

/* What is to be kept and is not known to be yet; the caller's. NULL = nothing. */
json_t *hf_voice_unkept(const struct hf_voice *voice);

/* ---- To look at; all borrowed ---- */

struct hf_way_word {
    uint64_t busy;     /* number of the letter that it is carrying, 0 = none */
    uint64_t failures; /* since that way took one last */
    char why[256];
};

struct hf_word {
    bool fit;
    bool steady; /* fit for HF_VOICE_SHAKEN_MS */
    struct hf_edition_mark kept[HF_BOOKS];
    struct hf_way_word ways[HF_WAYS];
    char unkept[128]; /* why its disk did not take the books */
    json_t *sees;
};

/* NULL: the node has said none. */
const struct hf_word *hf_voice_word(const struct hf_voice *voice, unsigned node);
const struct hf_book *hf_voice_book(const struct hf_voice *voice, enum hf_book_kind kind);
const struct hf_watch *hf_voice_watch(const struct hf_voice *voice); /* of the cluster's book */
/* The ways that have yet to take a letter of that book. */
unsigned hf_voice_waits(const struct hf_voice *voice, enum hf_book_kind kind,
                        const struct hf_letter *letter);
/* Whether it is this node that writes the cluster's book. */
bool hf_voice_writes(const struct hf_voice *voice);
/* Whether something is coming or going, or was heard: the next tick wants a scene. */
bool hf_voice_watchful(const struct hf_voice *voice);

#endif
