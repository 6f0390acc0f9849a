#include "driver/backlog.h"

#include <stdlib.h>

#include "base/assert.h"

struct waiting {
    struct waiting *next;
    struct hf_driver_request request;
};

struct hf_backlog {
    uv_idle_t turn; /* first: it is freed by its address */
    hf_backlog_submit_fn submit;
    void *user;
    unsigned forks; /* in this turn */
    struct waiting *first;
};

/* No timer: libuv runs those until none is due, and forks take long enough to make one due again.
 * The loop would not look at its sockets meanwhile. */
static void next_turn(uv_idle_t *turn)
{
    struct hf_backlog *backlog = (struct hf_backlog *)turn;
    backlog->forks = HF_BACKLOG_FORKS - 1;
    while (backlog->first && backlog->forks < HF_BACKLOG_FORKS) {
        struct waiting *one = backlog->first;
        backlog->first = one->next;
        backlog->submit(backlog->user, &one->request);
        free(one);
    }
    backlog->forks = 0;
    if (!backlog->first)
        (void)uv_idle_stop(turn);
}

bool hf_backlog_keeps(struct hf_backlog *backlog, const struct hf_driver_request *request)
{
    struct waiting *one = backlog->forks < HF_BACKLOG_FORKS ? NULL : malloc(sizeof(*one));
    (void)uv_idle_start(&backlog->turn, next_turn);
    if (!one) {
        backlog->forks++;
        return false;
    }
    struct waiting **end = &backlog->first;
    while (*end)
        end = &(*end)->next;
    *one = (struct waiting){.request = *request};
    *end = one;
    return true;
}

unsigned hf_backlog_count(const struct hf_backlog *backlog)
{
    unsigned count = 0;
    for (const struct waiting *one = backlog->first; one; one = one->next)
        count++;
    return count;
}

bool hf_backlog_has(const struct hf_backlog *backlog, uint64_t id)
{
    const struct waiting *one = backlog->first;
    while (one && one->request.id != id)
        one = one->next;
    return one;
}

void hf_backlog_cancel(struct hf_backlog *backlog, uint64_t id)
{
    struct waiting **at = &backlog->first;
    while (*at && (*at)->request.id != id)
        at = &(*at)->next;
    struct waiting *one = *at;
    if (one)
        *at = one->next;
    free(one);
}

struct hf_backlog *hf_backlog_new(uv_loop_t *loop, hf_backlog_submit_fn submit, void *user)
{
    struct hf_backlog *backlog = malloc(sizeof(*backlog));
    if (!backlog)
        return NULL;
    *backlog = (struct hf_backlog){.submit = submit, .user = user};
    HF_ASSERT(uv_idle_init(loop, &backlog->turn) == 0);
    return backlog;
}

static void closed(uv_handle_t *handle)
{
    free(handle);
}

void hf_backlog_free(struct hf_backlog *backlog)
{
    while (backlog->first)
        hf_backlog_cancel(backlog, backlog->first->request.id);
    uv_close((uv_handle_t *)&backlog->turn, closed);
}
