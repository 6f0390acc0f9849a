#include "web/operations.h"

#include <string.h>

#include "base/assert.h"

static const struct hf_control_field_row yes = {
    "yes", HF_VALUE_FLAG, 0, "proceed even if this reduces the cluster's failure tolerance"};
static const struct hf_control_field_row keep_secrets = {
    "keep_secrets", HF_VALUE_FLAG, 0,
    "keep the active value of each secret that is masked in the text"};
static const struct hf_control_field_row of_plan[] = {
    {"singles", HF_VALUE_FLAG, 0, "analyse only normal operation and single node failures"},
    {"brief", HF_VALUE_FLAG, 0,
     "return a shorter result, without node utilisation or the instance moves after two-node "
     "failures"},
    {"lost", HF_VALUE_NAMES, 0, "analyse only the failure of these one or two nodes"},
};

static const struct hf_web_operation plan = {.word = "plan",
                                             .text =
                                                 "Show the effect of each possible node failure",
                                             .role = HF_ROLE_VIEW,
                                             .reads = true,
                                             .way = HF_WEB_PLANS,
                                             .count = 3,
                                             .fields = {&of_plan[0], &of_plan[1], &of_plan[2]}};

static void add(struct hf_web_operation *operation, const struct hf_control_field_row *field)
{
    HF_ASSERT(operation->count < HF_WEB_FIELDS_MAX);
    operation->fields[operation->count++] = field;
}

static void add_set(struct hf_web_operation *operation, uint64_t set)
{
    for (unsigned f = 0; f < HF_CONTROL_FIELDS; f++)
        if (set >> f & 1)
            add(operation, &hf_control_fields[f]);
}

static struct hf_web_operation of_verb(enum hf_control_verb verb)
{
    const struct hf_control_verb_row *row = &hf_control_verbs[verb];
    struct hf_web_operation operation = {.word = row->word,
                                         .text = row->text,
                                         .role =
                                             verb == HF_CONTROL_LOGIN ? HF_ROLE_NONE : row->role,
                                         .reads = row->effect == HF_VERB_READS,
                                         .way = row->planned ? HF_WEB_JUDGES : HF_WEB_SOCKET};
    uint64_t must = row->must, may = row->may;
    if (verb == HF_CONTROL_OPERATION_START) { /* a session can start only a backup or a restart */
        must |= HF_GIVEN(INSTANCE);
        may &= ~(HF_GIVEN(INSTANCE) | HF_GIVEN(TEXT) | HF_GIVEN(ONLY));
    }
    operation.streams = verb == HF_CONTROL_OPERATIONS || verb == HF_CONTROL_OPERATION_START ||
                        verb == HF_CONTROL_OPERATION_ABORT;
    add_set(&operation, must);
    operation.required = operation.count;
    add_set(&operation, may | (row->planned ? HF_GIVEN(DRY_RUN) : 0));
    if (row->planned)
        add(&operation, &yes);
    if (verb == HF_CONTROL_APPLY)
        add(&operation, &keep_secrets);
    return operation;
}

bool hf_web_operation_next(unsigned *at, struct hf_web_operation *ret)
{
    while (*at < HF_CONTROL_VERBS && hf_control_verbs[*at].effect == HF_VERB_OF_SOCKET)
        ++*at;
    if (*at > HF_CONTROL_VERBS)
        return false;
    *ret = *at == HF_CONTROL_VERBS ? plan : of_verb((enum hf_control_verb) * at);
    ++*at;
    return true;
}

bool hf_web_operation_find(const char *word, struct hf_web_operation *ret)
{
    for (unsigned at = 0; hf_web_operation_next(&at, ret);)
        if (strcmp(ret->word, word) == 0)
            return true;
    return false;
}
