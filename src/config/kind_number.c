/* Numbers with units, words of a list, true and false. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/assert.h"
#include "base/match.h"
#include "config/duration.h"
#include "config/kind.h"
#include "config/text.h"
#include "config/unit.h"

#define UNLIMITED "unlimited"
#define AUTO "auto"

static void store(const struct hf_key *key, void *entity, uint64_t value)
{
    void *field = hf_kind_field(key, entity);
    if (key->size == 1)
        *(uint8_t *)field = (uint8_t)value;
    else if (key->size == 2)
        *(uint16_t *)field = (uint16_t)value;
    else if (key->size == 4)
        *(uint32_t *)field = (uint32_t)value;
    else
        *(uint64_t *)field = value;
}

static uint64_t load(const struct hf_key *key, const void *entity)
{
    const void *field = hf_kind_const_field(key, entity);
    if (key->size == 1)
        return *(const uint8_t *)field;
    if (key->size == 2)
        return *(const uint16_t *)field;
    if (key->size == 4)
        return *(const uint32_t *)field;
    HF_ASSERT(key->size == 8);
    return *(const uint64_t *)field;
}

void hf_number_range(const struct hf_key *key, struct hf_strbuf *out)
{
    hf_unit_format(key->kind, (uint64_t)key->min, out);
    hf_strbuf_add(out, " to ");
    hf_unit_format(key->kind, (uint64_t)key->max, out);
    if (key->unlimited)
        hf_strbuf_add(out, " or " UNLIMITED);
    if (key->stated_offset)
        hf_strbuf_add(out, " or " AUTO);
}

static void range_fault(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml)
{
    struct hf_strbuf HF_STRBUF_CLEANUP range;
    hf_strbuf_init(&range);
    hf_number_range(key, &range);
    hf_fault(r, yaml,
             "%s %.60s is out of range.\n"
             "  The valid range is %s.",
             r->path, yaml->text, range.data);
}

static void unit_fault(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml)
{
    struct hf_strbuf HF_STRBUF_CLEANUP advice;
    hf_strbuf_init(&advice);
    bool advised = key->kind == HF_KIND_DURATION && hf_duration_advise(key, yaml->text, &advice);
    if (!advised && !hf_unit_advise(key->kind, yaml->text, &advice))
        hf_strbuf_addf(&advice, "Use a value such as `%s: %s`%s.", key->name, key->example,
                       key->unlimited       ? ", or " UNLIMITED
                       : key->stated_offset ? ", or " AUTO
                                            : "");
    hf_fault(r, yaml, "%s \"%.60s\" is not %s.\n  %s", r->path, yaml->text, hf_unit_text(key->kind),
             advice.data);
}

static void read_number(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                        void *entity)
{
    const char *text = hf_read_scalar(r, yaml);
    uint64_t value;
    if (!text)
        return;
    bool timed = key->kind == HF_KIND_DURATION;
    bool automatic = key->stated_offset && strcasecmp(text, AUTO) == 0;
    if (key->stated_offset)
        *((bool *)entity + key->stated_offset) = !automatic;
    if (automatic)
        store(key, entity, 0);
    else if (key->unlimited &&
             (strcasecmp(text, UNLIMITED) == 0 || (timed && hf_duration_is_off(text))))
        store(key, entity, UINT64_MAX);
    else if (timed ? !hf_duration_parse(text, &value) : !hf_unit_parse(key->kind, text, &value))
        unit_fault(r, key, yaml);
    else if (value < (uint64_t)key->min || value > (uint64_t)key->max)
        range_fault(r, key, yaml);
    else
        store(key, entity, value);
}

void hf_read_version(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                     void *entity)
{
    const struct hf_engine *engine = r->engine;
    const char *text = hf_read_scalar(r, yaml);
    if (!text)
        return;
    if (!engine->series || !strchr(text, '.'))
        read_number(r, key, yaml, entity);
    else if (hf_is_series(text) && strtoul(text, NULL, 10) > 0)
        store(key, entity, strtoul(text, NULL, 10));
    else
        hf_fault(r, yaml,
                 "%s \"%.60s\" is not a release series of %s.\n"
                 "  Use the first two numbers of the version, such as `%s: %u.%u`.",
                 r->path, text, engine->name, key->name, engine->newest[0], engine->newest[1]);
}

static void format_number(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                          struct hf_strbuf *out)
{
    (void)spec;
    uint64_t value = load(key, entity);
    if (key->stated_offset && !*((const bool *)entity + key->stated_offset))
        hf_strbuf_add(out, AUTO);
    else if (key->unlimited && value > (uint64_t)key->max)
        hf_strbuf_add(out, UNLIMITED);
    else if (value >= (uint64_t)key->min)
        hf_unit_format(key->kind, value, out);
}

static void read_priority(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                          void *entity)
{
    struct hf_instance_spec *instance = entity;
    const char *text = hf_read_scalar(r, yaml);
    uint64_t value;
    if (!text)
        return;
    bool negative = text[0] == '-';
    if (!hf_unit_parse(HF_KIND_NUMBER, text + negative, &value) || value > (uint64_t)key->max) {
        hf_fault(r, yaml,
                 "%s \"%.60s\" is not a whole number from %lld to %lld.\n"
                 "  A higher number means a higher priority. Instances with a `written_by: "
                 "runtime` database default to 20.",
                 r->path, text, (long long)key->min, (long long)key->max);
        return;
    }
    instance->priority = negative ? -(int32_t)value : (int32_t)value;
    instance->priority_stated = true;
}

static void format_priority(const struct hf_spec *spec, const struct hf_key *key,
                            const void *entity, struct hf_strbuf *out)
{
    (void)spec;
    (void)key;
    const struct hf_instance_spec *instance = entity;
    if (instance->priority_stated)
        hf_strbuf_addf(out, "%d", instance->priority);
}

/* As YAML 1.1 has it. */
static bool is_true(const char *text)
{
    return hf_word_in(strcasecmp, text, (const char *const[]){"true", "yes", "on", "y", NULL});
}

static bool is_false(const char *text)
{
    return hf_word_in(strcasecmp, text, (const char *const[]){"false", "no", "off", "n", NULL});
}

static void read_switch(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                        void *entity)
{
    const char *text = hf_read_scalar(r, yaml);
    if (!text)
        return;
    if (is_true(text))
        store(key, entity, !key->negated);
    else if (is_false(text))
        store(key, entity, key->negated);
    else
        hf_fault(r, yaml,
                 "%s \"%.60s\" is not a Boolean value.\n"
                 "  Use true or false.",
                 r->path, text);
}

static void format_switch(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                          struct hf_strbuf *out)
{
    (void)spec;
    hf_strbuf_add(out, (load(key, entity) != 0) != key->negated ? "true" : "false");
}

static void choice_fault(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml)
{
    struct hf_strbuf HF_STRBUF_CLEANUP known;
    hf_strbuf_init(&known);
    for (unsigned i = 0; key->choices[i]; i++)
        hf_strbuf_addf(&known, "%s%s", i ? ", " : "", key->choices[i]);
    if (yaml->type == HF_YAML_SCALAR)
        hf_fault(r, yaml, "%s \"%.60s\" is not valid.\n  Valid values: %s.", r->path, yaml->text,
                 known.data);
    else
        hf_fault(r, yaml, "%s must be a single value, not a %s.\n  Valid values: %s.", r->path,
                 yaml->type == HF_YAML_MAP ? "map" : "list", known.data);
}

/* YAML libraries write on and off as true and false. */
static bool means(const char *choice, const char *text)
{
    if (strcmp(choice, "on") == 0 && (!strcasecmp(text, "true") || !strcasecmp(text, "yes")))
        return true;
    if (strcmp(choice, "off") == 0 && (!strcasecmp(text, "false") || !strcasecmp(text, "no")))
        return true;
    if (strcmp(choice, "true") == 0)
        return is_true(text);
    return strcmp(choice, "false") == 0 ? is_false(text) : strcasecmp(choice, text) == 0;
}

int hf_kind_choice(const struct hf_key *key, const char *text)
{
    for (int i = 0; key->choices[i]; i++)
        if (means(key->choices[i], text) ||
            (key->former_choices && means(key->former_choices[i], text)))
            return i;
    return -1;
}

static void read_choice(struct hf_reader *r, const struct hf_key *key, const struct hf_yaml *yaml,
                        void *entity)
{
    if (yaml->type == HF_YAML_SCALAR && !hf_read_scalar(r, yaml))
        return;
    int choice = hf_kind_choice(key, yaml->text);
    if (choice >= 0)
        store(key, entity, (uint64_t)choice);
    else
        choice_fault(r, key, yaml);
}

static void format_choice(const struct hf_spec *spec, const struct hf_key *key, const void *entity,
                          struct hf_strbuf *out)
{
    (void)spec;
    const char *const *choices = key->former_choices ? key->former_choices : key->choices;
    uint64_t choice = load(key, entity);
    for (unsigned i = 0; choices[i]; i++)
        if (i == choice)
            hf_strbuf_add(out, choices[i]);
}

const struct hf_kind_row hf_kind_numbers[] = {
    {HF_KIND_NUMBER, read_number, format_number, "number"},
    {HF_KIND_DURATION, read_number, format_number, "duration"},
    {HF_KIND_CPU, read_number, format_number, "cores"},
    {HF_KIND_SIZE, read_number, format_number, "size"},
    {HF_KIND_NETWORK, read_number, format_number, "bandwidth"},
    {HF_KIND_RATE, read_number, format_number, "rate"},
    {HF_KIND_PRIORITY, read_priority, format_priority, "number"},
    {HF_KIND_SWITCH, read_switch, format_switch, "true or false"},
    {HF_KIND_CHOICE, read_choice, format_choice, "one of"},
    {0},
};
