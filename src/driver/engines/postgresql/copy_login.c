/* copy_login.c - an election and a promotion need new sessions, so an open one proves nothing. */
#include "driver/engines/postgresql/copy_login.h"

#include "base/cut.h"
#include "driver/engines/postgresql/access.h"
#include "driver/engines/postgresql/copy_repair.h"

#define ASK_MS 2000U
#define AGAIN_MS 1000U
#define REFUSALS_MAX 8U /* the primary repairs a login sooner */

void hf_postgresql_check_login(const struct hf_driver_request *request,
                               struct hf_login_check *check, uint64_t now_ms)
{
    struct hf_connection fresh = {0};
    char unreadable[HF_DRIVER_TEXT_MAX];
    if (now_ms < check->next_ms)
        return;
    const char *refusal = hf_postgresql_own_session(request, &fresh, now_ms + ASK_MS)
                              ? NULL
                              : hf_postgresql_refusal(&fresh);
    check->refusals = refusal ? check->refusals + 1 : 0;
    check->next_ms = now_ms + (refusal ? AGAIN_MS : HF_COPY_LOGIN_MS);
    check->lock_out[0] = '\0';
    if (refusal && check->refusals >= REFUSALS_MAX)
        hf_cut(check->lock_out, sizeof(check->lock_out), HF_LOCKED_OUT_TEXT "%s", refusal);
    hf_connection_close(&fresh);
    hf_postgresql_check_readable(request, unreadable); /* for a rejoin just after a promotion */
}
