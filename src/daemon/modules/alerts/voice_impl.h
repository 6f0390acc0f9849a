/* voice_impl.h - what voice.c and voice_word.c share. */
#ifndef HF_DAEMON_MODULES_ALERTS_VOICE_IMPL_H
#define HF_DAEMON_MODULES_ALERTS_VOICE_IMPL_H

#include "daemon/modules/alerts/voice.h"

/* Beside those of the books: without quorum only the letter of its loss is carried, past older ones
 * which the other side may be sending. */
enum { HF_SENT_LONE = HF_BOOKS, HF_SENT_MARKS };

/* What this node does about a way. */
struct hf_errand {
    enum hf_book_kind book;
    bool lone;                /* it is carried without quorum */
    uint64_t claim, claim_ms; /* count of the word that said so; 0 = it is not waited for */
    uint64_t retry_ms;        /* nobody tries before */
};

struct hf_voice {
    uint64_t lone_after; /* the newest message about quorum when this node last lacked it */
    uint8_t self;
    struct hf_hands hands;
    struct hf_standing standing; /* the newest, without its scene */
    struct hf_book *books[HF_BOOKS];
    struct hf_watch watches[HF_BOOKS];
    uint64_t sent[HF_SENT_MARKS][HF_WAYS]; /* number of the newest letter that the way took */
    struct hf_errand errands[HF_WAYS];
    struct hf_word own; /* as it is now */
    struct hf_word *words[HF_NODES_MAX];
    uint64_t members, heard;
    uint64_t said, echoed; /* counts of own messages */
    bool news;             /* own is not what was said last */
    bool leaves;           /* its daemon is about to end */
    bool is_new;           /* the others have not said theirs to this one */
    bool stirred;          /* something was heard since the last scene */
    bool due[HF_BOOKS];    /* something is to be written */
    bool spread[HF_BOOKS]; /* all that are heard were sent this edition */
    bool dirty, keeping;   /* of the disk */
    struct hf_edition_mark being_kept[HF_BOOKS];
    uint64_t keep_again_ms; /* after a failure; 0 = none */
    uint64_t called_ms;     /* all had to say their words anew */
    uint64_t quiet_ms;      /* nothing was heard since, or nothing was wanted */
    uint64_t tick_ms, lone_from_ms, steady_from_ms;
};

/* voice_word.c */
bool hf_voice_say(struct hf_voice *voice, const char *kind, json_t *content); /* takes it over */
void hf_voice_say_word(struct hf_voice *voice);
void hf_voice_take_word(struct hf_voice *voice, unsigned node, const json_t *json, uint64_t now_ms);
void hf_voice_forget_words(struct hf_voice *voice);
/* A way has taken the letters of a book up to that one. */
void hf_voice_take_sent(struct hf_voice *voice, unsigned book, unsigned way, uint64_t number);
json_t *hf_voice_all_json(const struct hf_voice *voice);
void hf_voice_take_all(struct hf_voice *voice, const json_t *all);

#endif
