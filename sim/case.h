/*
 * case.h - saved cases: the plan of one run as text (README.md, "Saved cases").
 *
 * A generator draws a plan, and a separate function runs it. A saved case replaces the first half.
 * Each line of a case is a word followed by KEY=VALUE fields, and a missing field is zero.
 *
 * One function per generator both reads and writes its lines: each call below takes the current
 * value, and returns either that value or the one from the text.
 */
#ifndef HF_SIM_CASE_H
#define HF_SIM_CASE_H

#include "world.h"

struct sim_case;

struct sim_generator {
    const char *name;
    size_t plan_size, seed_offset; /* the seed is the plan's uint64_t that selects the delays */
    void (*describe)(struct sim_case *c, void *plan);
    void (*run)(struct sim_world *world, const void *plan);
};

extern const struct sim_generator sim_shared_generator, sim_family_generator,
    sim_replicated_generator, sim_standby_generator, sim_operation_generator, sim_modules_generator,
    sim_pair_generator, sim_hurried_generator, sim_story_generator;

/* ---- case_text.c ---- */

/* Begins a line. A writer does so if `present`, and a reader if the next line has that word. */
bool sim_case_line(struct sim_case *c, const char *word, bool present);
void sim_case_required_line(struct sim_case *c, const char *word);
void sim_case_text(struct sim_case *c, const char *key, char *text, size_t size);
uint64_t sim_case_number(struct sim_case *c, const char *key, uint64_t value, uint64_t least,
                         uint64_t most);
/* Returns an index into names. The field is optional if names[0] is NULL. */
unsigned sim_case_name(struct sim_case *c, const char *key, unsigned value,
                       const char *const *names, size_t count);
/* Numbers below `limit`, separated by commas. Returns how many there are. */
unsigned sim_case_list(struct sim_case *c, const char *key, uint16_t *items, unsigned count,
                       unsigned capacity, unsigned limit);
/* The same for a bit set. */
uint64_t sim_case_set(struct sim_case *c, const char *key, uint64_t set, unsigned limit);
void sim_case_error(struct sim_case *c, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#define SIM_COUNT(array) (sizeof(array) / sizeof((array)[0]))
#define SIM_CASE_RANGE(c, key, field, least, most)                                                 \
    ((field) = (__typeof__(field))sim_case_number(c, key, (uint64_t)(field), least, most))
/* The limit is the largest value of the field's type, which must be unsigned or bool. */
#define SIM_CASE_FIELD(c, key, field) SIM_CASE_RANGE(c, key, field, 0, (__typeof__(field))-1)
#define SIM_CASE_NAME(c, key, field, names)                                                        \
    ((field) = (__typeof__(field))sim_case_name(c, key, field, names, SIM_COUNT(names)))

/* The `event` lines. An entry of kinds without a name stands for the one in sim_fault_kinds.
 * Returns how many events there are. */
unsigned sim_case_events(struct sim_case *c, struct sim_fault *events, unsigned count,
                         unsigned capacity, const struct sim_kind *kinds, unsigned kind_count);

/* A case in memory. */
struct sim_saved_case {
    const struct sim_generator *generator;
    void *plan;
    unsigned runs;      /* with consecutive seeds */
    char planted[64];   /* the planted fault that the case detects; "" = none */
    char violation[64]; /* how the message for that fault begins */
};

/* The caller frees the text. */
char *sim_case_write(struct sim_saved_case *saved);
/* Accepts the generators of a list that ends with NULL. On success, the caller frees ret->plan. */
bool sim_case_read(const char *text, const struct sim_generator *const *generators,
                   struct sim_saved_case *ret, char error[SIM_TEXT]);

/* ---- case_report.c ---- */

/* If set, a search for this planted fault prints its case too. */
extern const char *sim_case_wanted_for;

void sim_case_print(const struct sim_generator *generator, void *plan);
/* After a violation: prints the case with as few events as reproduce it, and how to save it. */
void sim_case_report(struct sim_world *world, const struct sim_generator *generator, void *plan);

/* ---- case_files.c, which needs the daemon's modules ---- */

/* Prints a FAILED line if the file is not a valid case. The caller frees ret->plan. */
bool sim_case_load(const char *path, struct sim_saved_case *ret);
/* Returns the number of the first run with a violation that begins with `prefix`, or 0. */
unsigned sim_case_find(struct sim_world *world, const struct sim_saved_case *saved,
                       const char *prefix);
/* Runs one of the case's runs, counted from 1. */
void sim_case_run(struct sim_world *world, const struct sim_saved_case *saved, unsigned run);
/* Prints the trace of the first run that has a violation, or else of the first run. */
bool sim_case_trace(struct sim_world *world, const struct sim_saved_case *saved);
/* Prints `ok NAME` if failure is "", and otherwise `FAILED NAME: FAILURE`. */
bool sim_case_verdict(const char *path, const char *failure);

#endif
