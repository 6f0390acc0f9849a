/*
 * verbs.h - the table of what the control socket is asked: verbs, who may, and their fields. The
 * parser goes by it, and so do the HTTP API and its description.
 */
#ifndef HF_DAEMON_CONTROL_VERBS_H
#define HF_DAEMON_CONTROL_VERBS_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/control/roles.h"

enum hf_control_verb {
#define VERB(id, ...) HF_CONTROL_##id,
#include "daemon/control/verbs.def"
#undef VERB
    HF_CONTROL_VERBS
};

enum hf_control_field {
    HF_GIVEN_VERB,
    HF_GIVEN_INSTANCE,
    HF_GIVEN_NODE,
    HF_GIVEN_FORCE,
    HF_GIVEN_FOLLOW,
    HF_GIVEN_OVERRIDE_SURVIVE,
    HF_GIVEN_DRY_RUN,
    HF_GIVEN_TTL_S,
    HF_GIVEN_COUNT,
    HF_GIVEN_SINCE_S,
    HF_GIVEN_BEFORE,
    HF_GIVEN_FILE_NAME,
    HF_GIVEN_TEXT,
    HF_GIVEN_PER,
    HF_GIVEN_VERSION,
    HF_GIVEN_EDITS,
    HF_GIVEN_FOR_NOW,
    HF_GIVEN_PUBLIC,
    HF_GIVEN_TOKEN,
    HF_GIVEN_LASTS_S,
    HF_GIVEN_ROLE,
    HF_GIVEN_USER,
    HF_GIVEN_ALL,
    HF_GIVEN_STORAGE_ONLY,
    HF_GIVEN_COMMANDS,
    HF_GIVEN_REBOOT,
    HF_GIVEN_WINDOW,
    HF_GIVEN_DESPITE,
    HF_GIVEN_REBOOT_S,
    HF_GIVEN_UPDATE_S,
    HF_GIVEN_MARK,
    HF_GIVEN_ONLY,
    HF_GIVEN_ANYWAY,
    HF_GIVEN_LOSE,
    HF_GIVEN_REFUSE_OLDER,
    HF_GIVEN_FAILOVER,
    HF_GIVEN_HOSTS,
    HF_GIVEN_OPERATION,
    HF_GIVEN_KIND,
    HF_GIVEN_PENDING,
    HF_GIVEN_TIMEOUT_S,
    HF_GIVEN_SWITCHOVER,
    HF_CONTROL_FIELDS
};

#define HF_GIVEN(name) (UINT64_C(1) << HF_GIVEN_##name)
#define HF_CONTROL_PATCH_MAX_S 86400u
#define HF_CONTROL_SESSION_MAX_S (366u * 86400u)

enum hf_control_value { HF_VALUE_TEXT, HF_VALUE_FLAG, HF_VALUE_NUMBER, HF_VALUE_NAMES };

struct hf_control_field_row {
    const char *word;
    enum hf_control_value value;
    uint32_t max; /* of a number; the least is 1 */
    const char *text;
};

enum hf_control_effect {
    HF_VERB_READS,
    HF_VERB_ACTS,
    HF_VERB_OF_SOCKET /* means something only to who holds the connection */
};

struct hf_control_verb_row {
    const char *word;
    enum hf_user_role role; /* the least that may */
    enum hf_control_effect effect;
    uint64_t must, may; /* sets of fields; the verb itself is understood */
    const char *text;
    uint8_t core_verb;    /* the enum hf_verb that it submits to the core, or HF_VERB_NONE */
    bool planned;         /* the API computes its effect on fault tolerance first (cli/api) */
    bool slow;            /* it waits for other nodes or services, so the API allows more time */
    bool replication;     /* copy_verbs.c checks it and decides when it has finished */
    bool changes_primary; /* it also affects the primary of the named instance */
    bool stops_instance;  /* it always stops the named instance */
};

extern const struct hf_control_field_row hf_control_fields[HF_CONTROL_FIELDS];
extern const struct hf_control_verb_row hf_control_verbs[HF_CONTROL_VERBS];

/* Returns NULL if no command has this name. */
const struct hf_control_verb_row *hf_control_verb_find(const char *word);

#endif
