/* case_text.c - reads and writes the text of a saved case. Any unknown name is an error. */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/planted.h"
#include "case.h"

#define FIELDS_MAX 32U
#define VALUE_MAX 160U
#define RUNS_MAX 100000U

struct sim_case {
    FILE *out;        /* NULL = reading */
    const char *rest; /* of the text */
    unsigned number;  /* of the current line */
    char line[1024];
    struct {
        const char *key, *value; /* the key is NULL once the field has been read */
    } field[FIELDS_MAX];
    unsigned fields;
    char error[SIM_TEXT];
};

void sim_case_error(struct sim_case *c, const char *format, ...)
{
    if (c->error[0])
        return;
    va_list arguments;
    va_start(arguments, format);
    size_t used = (size_t)snprintf(c->error, sizeof(c->error), "line %u: ", c->number);
    (void)vsnprintf(c->error + used, sizeof(c->error) - used, format, arguments);
    va_end(arguments);
}

/* ---- Lines ---- */

static void skip_line(struct sim_case *c)
{
    c->rest += strcspn(c->rest, "\n");
    c->rest += *c->rest == '\n';
    c->number++;
}

/* Moves to the first word of the next line that is not a comment. */
static void end_line(struct sim_case *c)
{
    for (unsigned f = 0; f < c->fields; f++) {
        if (c->field[f].key)
            sim_case_error(c, "unknown or repeated field '%s'", c->field[f].key);
    }
    c->fields = 0;
    for (c->rest += strspn(c->rest, " "); *c->rest == '#' || *c->rest == '\n';
         c->rest += strspn(c->rest, " "))
        skip_line(c);
}

static void split_fields(struct sim_case *c)
{
    for (char *at = c->line + strspn(c->line, " "); *at; at += strspn(at, " ")) {
        char *key = at;
        at += strcspn(at, "= ");
        if (*at != '=' || c->fields == FIELDS_MAX) {
            sim_case_error(c, "expected KEY=VALUE at '%s'", key);
            return;
        }
        *at++ = '\0';
        bool quoted = *at == '"';
        at += quoted;
        c->field[c->fields].key = key;
        c->field[c->fields++].value = at;
        at += strcspn(at, quoted ? "\"" : " ");
        if (quoted && !*at)
            sim_case_error(c, "the value of '%s' has no closing quote", key);
        if (*at)
            *at++ = '\0';
    }
}

bool sim_case_line(struct sim_case *c, const char *word, bool present)
{
    if (c->out) {
        if (present)
            (void)fprintf(c->out, "%s%s", c->number++ ? "\n" : "", word);
        return present;
    }
    end_line(c);
    size_t begun = strcspn(c->rest, " \n"), length = strcspn(c->rest, "\n") - begun;
    if (c->error[0] || begun != strlen(word) || strncmp(c->rest, word, begun) != 0)
        return false;
    (void)snprintf(c->line, sizeof(c->line), "%.*s", (int)length, c->rest + begun);
    skip_line(c);
    if (length >= sizeof(c->line))
        sim_case_error(c, "the line is too long");
    split_fields(c);
    return true;
}

void sim_case_required_line(struct sim_case *c, const char *word)
{
    if (sim_case_line(c, word, true))
        return;
    c->number++;
    sim_case_error(c, "expected a line that begins with '%s'", word);
}

/* ---- Fields ---- */

void sim_case_text(struct sim_case *c, const char *key, char *text, size_t size)
{
    if (c->out) {
        const char *quote = strchr(text, ' ') ? "\"" : "";
        if (text[0])
            (void)fprintf(c->out, " %s=%s%s%s", key, quote, text, quote);
        return;
    }
    text[0] = '\0';
    for (unsigned f = 0; f < c->fields; f++) {
        if (!c->field[f].key || strcmp(c->field[f].key, key) != 0)
            continue;
        c->field[f].key = NULL;
        if ((size_t)snprintf(text, size, "%s", c->field[f].value) >= size)
            sim_case_error(c, "the value of '%s' is too long", key);
        return;
    }
}

/* Returns the end of the number, or NULL. */
static const char *parse_number(const char *text, uint64_t *ret)
{
    char *end = NULL;
    errno = 0;
    *ret = strtoull(text, &end, 10);
    return *text < '0' || *text > '9' || errno ? NULL : end;
}

uint64_t sim_case_number(struct sim_case *c, const char *key, uint64_t value, uint64_t least,
                         uint64_t most)
{
    char text[VALUE_MAX] = "";
    if (value)
        (void)snprintf(text, sizeof(text), "%" PRIu64, value);
    sim_case_text(c, key, text, sizeof(text));
    const char *end = parse_number(text[0] ? text : "0", &value);
    if (end && !*end && value >= least && value <= most)
        return value;
    sim_case_error(c, "'%s' must be a number from %" PRIu64 " to %" PRIu64, key, least, most);
    return least;
}

unsigned sim_case_name(struct sim_case *c, const char *key, unsigned value,
                       const char *const *names, size_t count)
{
    char text[VALUE_MAX] = "";
    HF_ASSERT(value < count && (!value || names[value]));
    if (names[value])
        (void)snprintf(text, sizeof(text), "%s", names[value]);
    sim_case_text(c, key, text, sizeof(text));
    for (unsigned k = 0; k < count; k++) {
        if (names[k] ? strcmp(names[k], text) == 0 : !k && !text[0])
            return k;
    }
    sim_case_error(c, "unknown %s '%s'", key, text);
    return 0;
}

unsigned sim_case_list(struct sim_case *c, const char *key, uint16_t *items, unsigned count,
                       unsigned capacity, unsigned limit)
{
    char text[VALUE_MAX] = "";
    for (size_t k = 0, used = 0; k < count && used < sizeof(text); k++)
        used += (size_t)snprintf(text + used, sizeof(text) - used, "%s%u", k ? "," : "", items[k]);
    sim_case_text(c, key, text, sizeof(text));
    count = 0;
    for (const char *at = text; *at; at += *at == ',') {
        uint64_t item = 0;
        at = parse_number(at, &item);
        if (!at || item >= limit || count == capacity) {
            sim_case_error(c, "'%s' must list at most %u numbers below %u", key, capacity, limit);
            break;
        }
        items[count++] = (uint16_t)item;
    }
    return count;
}

uint64_t sim_case_set(struct sim_case *c, const char *key, uint64_t set, unsigned limit)
{
    uint16_t items[64] = {0};
    unsigned count = 0;
    for (; set; set &= set - 1)
        items[count++] = (uint16_t)__builtin_ctzll(set);
    for (count = sim_case_list(c, key, items, count, SIM_COUNT(items), limit); count; count--)
        set |= sim_bit(items[count - 1]);
    return set;
}

/* ---- Events ---- */

static const struct sim_kind *kind_in(const struct sim_kind *kinds, unsigned k)
{
    return kinds[k].name || k >= SIM_F_KINDS ? &kinds[k] : &sim_fault_kinds[k];
}

unsigned sim_case_events(struct sim_case *c, struct sim_fault *events, unsigned count,
                         unsigned capacity, const struct sim_kind *kinds, unsigned kind_count)
{
    const char *names[UINT8_MAX + 1] = {0};
    unsigned e = 0;
    for (unsigned k = 0; k < kind_count; k++)
        names[k] = kind_in(kinds, k)->name;
    for (; e < capacity && sim_case_line(c, "event", e < count); e++) {
        struct sim_fault *event = &events[e];
        event->kind = (uint8_t)sim_case_name(c, "kind", event->kind, names, kind_count);
        const struct sim_kind *kind = kind_in(kinds, event->kind);
        if (kind->variants) {
            event->variant = (uint8_t)sim_case_name(c, "variant", sim_fault_variant(event),
                                                    kind->variants, kind->variant_count);
            if (!event->variant)
                sim_case_error(c, "'%s' needs a variant", kind->name);
        }
        SIM_CASE_FIELD(c, "at-us", event->at);
        SIM_CASE_FIELD(c, "at-decision", event->decision);
        SIM_CASE_FIELD(c, "lasts-us", event->lasts);
        SIM_CASE_FIELD(c, "on-owner", event->on_owner);
        SIM_CASE_FIELD(c, "target", event->a);
        SIM_CASE_FIELD(c, "detail", event->b);
    }
    return e;
}

/* ---- A whole case ---- */

static void describe_planted(struct sim_case *c, struct sim_saved_case *saved)
{
#define NAME(name, within, what) #name,
    static const char *const names[] = {HF_PLANTS_LIST(NAME)};
#undef NAME
    bool known = false;
    sim_case_text(c, "fault", saved->planted, sizeof(saved->planted));
    sim_case_text(c, "violation", saved->violation, sizeof(saved->violation));
    for (size_t k = 0; k < SIM_COUNT(names); k++)
        known |= strcmp(names[k], saved->planted) == 0;
    if (!known)
        sim_case_error(c, "unknown planted fault '%s'", saved->planted);
    if (!saved->violation[0])
        sim_case_error(c, "a planted fault needs the field 'violation'");
}

static void describe(struct sim_case *c, struct sim_saved_case *saved)
{
    uint64_t *seed = (uint64_t *)((char *)saved->plan + saved->generator->seed_offset);
    SIM_CASE_FIELD(c, "seed", *seed);
    SIM_CASE_RANGE(c, "runs", saved->runs, 1, RUNS_MAX);
    if (sim_case_line(c, "planted", saved->planted[0]))
        describe_planted(c, saved);
    saved->generator->describe(c, saved->plan);
}

char *sim_case_write(struct sim_saved_case *saved)
{
    char *text = NULL;
    size_t length = 0;
    struct sim_case c = {.out = open_memstream(&text, &length)};
    HF_ASSERT(c.out);
    sim_case_required_line(&c, "case");
    (void)fprintf(c.out, " generator=%s", saved->generator->name);
    describe(&c, saved);
    (void)fputc('\n', c.out);
    if (fclose(c.out) != 0 || c.error[0]) {
        (void)fprintf(stderr, "sim: cannot write the case: %s\n", c.error);
        abort();
    }
    return text;
}

bool sim_case_read(const char *text, const struct sim_generator *const *generators,
                   struct sim_saved_case *ret, char error[SIM_TEXT])
{
    struct sim_case c = {.rest = text};
    char name[VALUE_MAX] = "";
    sim_case_required_line(&c, "case");
    sim_case_text(&c, "generator", name, sizeof(name));
    while (*generators && strcmp((*generators)->name, name) != 0)
        generators++;
    *ret = (struct sim_saved_case){.generator = *generators};
    if (ret->generator) {
        ret->plan = calloc(1, ret->generator->plan_size);
        HF_ASSERT(ret->plan);
        describe(&c, ret);
    } else {
        sim_case_error(&c, "unknown generator '%s'", name);
    }
    end_line(&c);
    c.number++;
    if (*c.rest)
        sim_case_error(&c, "unknown, misplaced or surplus line '%.*s'", (int)strcspn(c.rest, " \n"),
                       c.rest);
    memcpy(error, c.error, sizeof(c.error));
    if (!c.error[0])
        return true;
    free(ret->plan);
    ret->plan = NULL;
    return false;
}
