/* What the stated poolers say to this node: the daemon's own look, which changes nothing. */
#include "cli/validate/source.h"
#include "daemon/poolers/task.h"
#include "driver/pooler/pooler.h"

#define WITHIN_MS 5000u

json_t *hf_poolers_here(void *user, const struct hf_spec *spec)
{
    json_t *task = hf_pooler_watch_task(spec, WITHIN_MS);
    json_t *answers = hf_poolers_do(task);
    (void)user;
    json_decref(task);
    return answers;
}
