#include "daemon/control/verbs.h"

#include <string.h>

#include "core/event.h"
#include "core/limits.h"

const struct hf_control_field_row hf_control_fields[HF_CONTROL_FIELDS] = {
    [HF_GIVEN_VERB] = {"verb", HF_VALUE_TEXT, 0, "the command to run"},
    [HF_GIVEN_INSTANCE] = {"instance", HF_VALUE_TEXT, 0, "the name of an instance"},
    [HF_GIVEN_NODE] = {"node", HF_VALUE_TEXT, 0, "the name of a node"},
    [HF_GIVEN_FORCE] = {"force", HF_VALUE_FLAG, 0, "same as --force on the command line"},
    [HF_GIVEN_FOLLOW] = {"follow", HF_VALUE_FLAG, 0,
                         "respond only when the operation has finished"},
    [HF_GIVEN_OVERRIDE_SURVIVE] = {"override_survive", HF_VALUE_FLAG, 0,
                                   "proceed even if this violates policy.survive"},
    [HF_GIVEN_DRY_RUN] = {"dry_run", HF_VALUE_FLAG, 0,
                          "show what would happen without changing anything"},
    [HF_GIVEN_TTL_S] = {"ttl_s", HF_VALUE_NUMBER, 86400, "lifetime of the join token in seconds"},
    [HF_GIVEN_COUNT] = {"count", HF_VALUE_NUMBER, HF_HISTORY_MAX,
                        "number of most recent entries to return"},
    [HF_GIVEN_SINCE_S] = {"since_s", HF_VALUE_NUMBER, UINT32_MAX,
                          "time of the earliest event to return, in Unix seconds"},
    [HF_GIVEN_BEFORE] = {"before", HF_VALUE_NUMBER, UINT32_MAX,
                         "the value of 'before' in the previous response, to get older events"},
    [HF_GIVEN_FILE_NAME] = {"file_name", HF_VALUE_TEXT, 0,
                            "file name to show in messages and in the configuration history"},
    [HF_GIVEN_TEXT] = {"text", HF_VALUE_TEXT, 0, "the contents of a cluster.yaml file"},
    [HF_GIVEN_PER] = {"per", HF_VALUE_TEXT, 0, "aggregation interval: minute, hour or day"},
    [HF_GIVEN_VERSION] = {"version", HF_VALUE_NUMBER, INT32_MAX, "configuration version number"},
    [HF_GIVEN_EDITS] = {"edits", HF_VALUE_NUMBER, INT32_MAX,
                        "apply only if this configuration version is still active"},
    [HF_GIVEN_FOR_NOW] = {"for_now", HF_VALUE_FLAG, 0,
                          "adapt the requested configuration version to the current nodes"},
    [HF_GIVEN_PUBLIC] = {"public", HF_VALUE_FLAG, 0, "also allow joining over the public network"},
    [HF_GIVEN_TOKEN] = {"token", HF_VALUE_TEXT, 0, "login link token or session token"},
    [HF_GIVEN_LASTS_S] = {"lasts_s", HF_VALUE_NUMBER, HF_CONTROL_SESSION_MAX_S,
                          "lifetime of the session in seconds"},
    [HF_GIVEN_ROLE] = {"role", HF_VALUE_TEXT, 0,
                       "highest role for the session: view, operate or administer"},
    [HF_GIVEN_USER] = {"user", HF_VALUE_TEXT, 0, "end all sessions of this user"},
    [HF_GIVEN_ALL] = {"all", HF_VALUE_FLAG, 0, "end the sessions of all users"},
    [HF_GIVEN_OPERATION] = {"operation", HF_VALUE_NUMBER, INT32_MAX, "the ID of an operation"},
    [HF_GIVEN_KIND] = {"kind", HF_VALUE_TEXT, 0, "the kind of operation: backup or restart"},
    [HF_GIVEN_PENDING] = {"pending", HF_VALUE_FLAG, 0,
                          "restart only if changed settings require it"},
    [HF_GIVEN_TIMEOUT_S] = {"timeout_s", HF_VALUE_NUMBER, INT32_MAX / 1000,
                            "time to wait for each server in seconds"},
    [HF_GIVEN_MARK] = {"mark", HF_VALUE_TEXT, 0, "the name of a restore point"},
    [HF_GIVEN_HOSTS] = {"hosts", HF_VALUE_TEXT, 0, "comma-separated list of IP addresses"},
    [HF_GIVEN_ONLY] = {"only", HF_VALUE_TEXT, 0, "comma-separated list of instances"},
    [HF_GIVEN_STORAGE_ONLY] =
        {"storage_only", HF_VALUE_FLAG, 0,
         "collect only storage information (ignored if the field 'text' is given)"},
    [HF_GIVEN_COMMANDS] =
        {"commands", HF_VALUE_TEXT, 0,
         "update, before and after commands, one per line; not allowed in web sessions"},
    [HF_GIVEN_REBOOT] = {"reboot", HF_VALUE_TEXT, 0, "when to reboot: auto, never or always"},
    [HF_GIVEN_WINDOW] = {"window", HF_VALUE_TEXT, 0,
                         "time window in which patching of a node may start, such as 01:00-04:00"},
    [HF_GIVEN_DESPITE] =
        {"despite", HF_VALUE_TEXT, 0,
         "check to override: verdict (like --yes) or policy (like --override-survive)"},
    [HF_GIVEN_REBOOT_S] = {"reboot_s", HF_VALUE_NUMBER, HF_CONTROL_PATCH_MAX_S,
                           "reboot timeout in seconds"},
    [HF_GIVEN_UPDATE_S] = {"update_s", HF_VALUE_NUMBER, HF_CONTROL_PATCH_MAX_S,
                           "update timeout in seconds"},
    [HF_GIVEN_ANYWAY] = {"anyway", HF_VALUE_FLAG, 0,
                         "proceed even if a connection pooler cannot be paused or, for demote, the "
                         "other site is not replicating or the primary cannot start"},
    [HF_GIVEN_LOSE] = {"lose", HF_VALUE_TEXT, 0,
                       "the data loss to accept, exactly as returned by a dry run"},
    [HF_GIVEN_REFUSE_OLDER] = {"refuse_older", HF_VALUE_FLAG, 0,
                               "fail instead of starting on older or replaced data"},
    [HF_GIVEN_FAILOVER] = {"failover", HF_VALUE_FLAG, 0,
                           "kill the running primary and fail over to a synchronized replica"},
    [HF_GIVEN_SWITCHOVER] = {"switchover", HF_VALUE_FLAG, 0,
                             "let the other site promote itself once it has every commit"},
};

#define WAITING (HF_GIVEN(FORCE) | HF_GIVEN(FOLLOW))
#define ADMITTED (WAITING | HF_GIVEN(OVERRIDE_SURVIVE)) /* cli/plan/admit.h */

const struct hf_control_verb_row hf_control_verbs[HF_CONTROL_VERBS] = {
#define VERB(id, name, role, effect, ...)                                                          \
    {name, HF_ROLE_##role, HF_VERB_##effect, .text = __VA_ARGS__},
#include "daemon/control/verbs.def"
#undef VERB
};

const struct hf_control_verb_row *hf_control_verb_find(const char *word)
{
    for (unsigned v = 0; v < HF_CONTROL_VERBS; v++)
        if (strcmp(word, hf_control_verbs[v].word) == 0)
            return &hf_control_verbs[v];
    return NULL;
}
