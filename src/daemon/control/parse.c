#include "daemon/control/parse.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/strbuf.h"

#define BIT(field) (UINT64_C(1) << (field))

const char *hf_control_verb_word(enum hf_control_verb verb)
{
    HF_ASSERT(verb < HF_CONTROL_VERBS);
    return hf_control_verbs[verb].word;
}

/* The nodes try a file by running what it names; a loss is for good. */
enum hf_user_role hf_control_needs(const struct hf_control_request *request)
{
    HF_ASSERT(request->verb < HF_CONTROL_VERBS &&
              hf_control_verbs[request->verb].role != HF_ROLE_NONE);
    return request->text || request->lose[0] ? HF_ROLE_ADMINISTER
                                             : hf_control_verbs[request->verb].role;
}

static int refuse_verb(const char *given, struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP list;
    hf_strbuf_init(&list);
    for (int i = 0; i < HF_CONTROL_VERBS; i++)
        hf_strbuf_addf(&list, "%s%s", i ? ", " : "", hf_control_verbs[i].word);
    if (given)
        hf_error_set(error, "unknown verb '%.64s'; valid verbs are %s", given, list.data);
    else
        hf_error_set(error, "the field 'verb' is missing; valid verbs are %s", list.data);
    return -EINVAL;
}

static int find_verb(const json_t *json, enum hf_control_verb *ret, struct hf_error *error)
{
    const char *word = json_string_value(json_object_get(json, "verb"));
    const struct hf_control_verb_row *row = word ? hf_control_verb_find(word) : NULL;
    if (!row)
        return refuse_verb(word, error);
    *ret = (enum hf_control_verb)(row - hf_control_verbs);
    return 0;
}

/* A name goes into messages and file names: printable, no blanks, bounded. */
static int take_name(const json_t *value, const char *field, char *ret, struct hf_error *error)
{
    const char *text = json_string_value(value);
    size_t length = text ? strlen(text) : 0;
    bool fits = length > 0 && length < HF_NAME_MAX;
    for (size_t i = 0; fits && i < length; i++)
        fits = text[i] > ' ' && text[i] != 0x7f;
    if (!fits) {
        hf_error_set(error, "the field '%s' must be a name of 1 to %u characters without spaces",
                     field, HF_NAME_MAX - 1);
        return -EINVAL;
    }
    memcpy(ret, text, length + 1);
    return 0;
}

static int take_flag(const json_t *value, const char *field, bool *ret, struct hf_error *error)
{
    if (!json_is_boolean(value)) {
        hf_error_set(error, "the field '%s' must be true or false", field);
        return -EINVAL;
    }
    *ret = json_is_true(value);
    return 0;
}

static int take_number(const json_t *value, const char *field, uint32_t max, uint32_t *ret,
                       struct hf_error *error)
{
    json_int_t number = json_integer_value(value);
    if (!json_is_integer(value) || number < 1 || number > (json_int_t)max) {
        hf_error_set(error, "the field '%s' must be a whole number from 1 to %u", field, max);
        return -EINVAL;
    }
    *ret = (uint32_t)number;
    return 0;
}

static int take_file_name(const json_t *value, char *ret, struct hf_error *error)
{
    const char *text = json_string_value(value);
    if (!text || text[0] == '\0' || strlen(text) >= HF_CONTROL_FILE_NAME_MAX) {
        hf_error_set(error, "the field 'file_name' must be a string of 1 to %u bytes",
                     HF_CONTROL_FILE_NAME_MAX - 1);
        return -EINVAL;
    }
    (void)snprintf(ret, HF_CONTROL_FILE_NAME_MAX, "%s", text);
    return 0;
}

static int take_text(const json_t *value, struct hf_control_request *ret, struct hf_error *error)
{
    if (!json_is_string(value)) {
        hf_error_set(error, "the field 'text' must be a string with the contents of the file");
        return -EINVAL;
    }
    ret->text = json_string_value(value);
    ret->text_length = json_string_length(value);
    return 0;
}

static int take_loss(const json_t *value, char *ret, struct hf_error *error)
{
    const char *text = json_string_value(value);
    if (!text || !text[0] || strlen(text) >= HF_NAME_MAX) {
        hf_error_set(error,
                     "the field 'lose' must be a string of 1 to %u bytes, as returned by a dry run",
                     HF_NAME_MAX - 1);
        return -EINVAL;
    }
    memcpy(ret, text, strlen(text) + 1);
    return 0;
}

static int take_level(const json_t *value, enum hf_measure_level *ret, struct hf_error *error)
{
    const char *word = json_string_value(value);
    *ret = hf_measure_level_find(word ? word : "");
    if (*ret < HF_MEASURE_LEVELS)
        return 0;
    hf_error_set(error, "the field 'per' must be minute, hour or day");
    return -EINVAL;
}

static int take_words(const json_t *value, const char *field, const char **ret,
                      struct hf_error *error)
{
    *ret = json_string_value(value);
    if (*ret)
        return 0;
    hf_error_set(error, "the field '%s' must be a string", field);
    return -EINVAL;
}

static int take_role(const json_t *value, enum hf_user_role *ret, struct hf_error *error)
{
    *ret = hf_role_find(json_is_string(value) ? json_string_value(value) : "");
    if (*ret != HF_ROLE_NONE)
        return 0;
    hf_error_set(error, "the field 'role' must be view, operate or administer");
    return -EINVAL;
}

static int take_field(enum hf_control_field field, const json_t *value,
                      struct hf_control_request *ret, struct hf_error *error)
{
    const char *word = hf_control_fields[field].word;
    uint32_t max = hf_control_fields[field].max;
    switch (field) {
    case HF_GIVEN_VERB:
        return 0;
    case HF_GIVEN_INSTANCE:
        return take_name(value, word, ret->instance, error);
    case HF_GIVEN_NODE:
        return take_name(value, word, ret->node, error);
    case HF_GIVEN_FORCE:
        return take_flag(value, word, &ret->force, error);
    case HF_GIVEN_FOLLOW:
        return take_flag(value, word, &ret->follow, error);
    case HF_GIVEN_OVERRIDE_SURVIVE:
        return take_flag(value, word, &ret->override_survive, error);
    case HF_GIVEN_ANYWAY:
        return take_flag(value, word, &ret->anyway, error);
    case HF_GIVEN_DRY_RUN:
        return take_flag(value, word, &ret->dry_run, error);
    case HF_GIVEN_TTL_S:
        return take_number(value, word, max, &ret->ttl_s, error);
    case HF_GIVEN_COUNT:
        return take_number(value, word, max, &ret->count, error);
    case HF_GIVEN_SINCE_S:
        return take_number(value, word, max, &ret->since_s, error);
    case HF_GIVEN_BEFORE:
        return take_number(value, word, max, &ret->before, error);
    case HF_GIVEN_VERSION:
        return take_number(value, word, max, &ret->version, error);
    case HF_GIVEN_EDITS:
        return take_number(value, word, max, &ret->edits, error);
    case HF_GIVEN_FOR_NOW:
        return take_flag(value, word, &ret->for_now, error);
    case HF_GIVEN_PUBLIC:
        return take_flag(value, word, &ret->also_public, error);
    case HF_GIVEN_FILE_NAME:
        return take_file_name(value, ret->file_name, error);
    case HF_GIVEN_TEXT:
        return take_text(value, ret, error);
    case HF_GIVEN_PER:
        return take_level(value, &ret->per, error);
    case HF_GIVEN_TOKEN:
        return take_words(value, word, &ret->token, error);
    case HF_GIVEN_OPERATION:
        return take_number(value, word, max, &ret->operation, error);
    case HF_GIVEN_KIND:
        return take_name(value, word, ret->kind, error);
    case HF_GIVEN_PENDING:
        return take_flag(value, word, &ret->pending, error);
    case HF_GIVEN_TIMEOUT_S:
        return take_number(value, word, max, &ret->timeout_s, error);
    case HF_GIVEN_MARK:
        return take_name(value, word, ret->mark, error);
    case HF_GIVEN_ONLY:
        return take_words(value, word, &ret->only, error);
    case HF_GIVEN_HOSTS:
        return take_words(value, word, &ret->hosts, error);
    case HF_GIVEN_LASTS_S:
        return take_number(value, word, max, &ret->lasts_s, error);
    case HF_GIVEN_ROLE:
        return take_role(value, &ret->role, error);
    case HF_GIVEN_USER:
        return take_name(value, word, ret->user, error);
    case HF_GIVEN_ALL:
        return take_flag(value, word, &ret->all, error);
    case HF_GIVEN_STORAGE_ONLY:
        return take_flag(value, word, &ret->storage_only, error);
    case HF_GIVEN_COMMANDS:
        return take_words(value, word, &ret->patch.commands, error);
    case HF_GIVEN_REBOOT:
        return take_words(value, word, &ret->patch.reboot, error);
    case HF_GIVEN_WINDOW:
        return take_words(value, word, &ret->patch.window, error);
    case HF_GIVEN_DESPITE:
        return take_words(value, word, &ret->patch.despite, error);
    case HF_GIVEN_REBOOT_S:
        return take_number(value, word, max, &ret->patch.reboot_s, error);
    case HF_GIVEN_UPDATE_S:
        return take_number(value, word, max, &ret->patch.update_s, error);
    case HF_GIVEN_FAILOVER:
        return take_flag(value, word, &ret->failover, error);
    case HF_GIVEN_SWITCHOVER:
        return take_flag(value, word, &ret->switchover, error);
    case HF_GIVEN_REFUSE_OLDER:
        return take_flag(value, word, &ret->refuse_older, error);
    case HF_GIVEN_LOSE:
        return take_loss(value, ret->lose, error);
    case HF_CONTROL_FIELDS:
        break;
    }
    return -EINVAL;
}

static int refuse_field(const struct hf_control_verb_row *row, const char *key,
                        struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP list;
    hf_strbuf_init(&list);
    for (unsigned i = 0; i < HF_CONTROL_FIELDS; i++)
        if ((row->must | row->may) & BIT(i))
            hf_strbuf_addf(&list, "%s%s", list.length ? ", " : "", hf_control_fields[i].word);
    hf_error_set(error, "'%s' has no field '%.64s'; valid fields: %s", row->word, key,
                 list.length ? list.data : "none besides 'verb'");
    return -EINVAL;
}

static int refuse_missing(const struct hf_control_verb_row *row, uint64_t missing,
                          struct hf_error *error)
{
    unsigned i = 0;
    while (!(missing & BIT(i)))
        i++;
    hf_error_set(error, "'%s' requires the field '%s'", row->word, hf_control_fields[i].word);
    return -EINVAL;
}

int hf_control_parse(const json_t *json, struct hf_control_request *ret, struct hf_error *error)
{
    struct hf_control_request request = {.ttl_s = HF_CONTROL_TOKEN_TTL_S,
                                         .count = HF_CONTROL_HISTORY_COUNT,
                                         .lasts_s = HF_CONTROL_SESSION_S,
                                         .per = HF_MEASURE_HOUR,
                                         .file_name = "cluster.yaml"};
    int r = find_verb(json, &request.verb, error);
    if (r < 0)
        return r;
    const struct hf_control_verb_row *row = &hf_control_verbs[request.verb];
    uint64_t seen = 0;
    const char *key = NULL;
    json_t *value = NULL;
    json_object_foreach((json_t *)(uintptr_t)json, key, value)
    {
        unsigned i = 0;
        while (i < HF_CONTROL_FIELDS && strcmp(key, hf_control_fields[i].word) != 0)
            i++;
        if (i == HF_CONTROL_FIELDS || !((row->must | row->may | BIT(HF_GIVEN_VERB)) & BIT(i)))
            return refuse_field(row, key, error);
        r = take_field((enum hf_control_field)i, value, &request, error);
        if (r < 0)
            return r;
        seen |= BIT(i);
    }
    if ((row->must & seen) != row->must)
        return refuse_missing(row, row->must & ~seen, error);
    *ret = request;
    return 0;
}
