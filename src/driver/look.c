/*
 * look.c - every so often: what of a database would a failover lose, or end at?
 *
 * Happy path: where it runs (request->here) its driver is asked for what the server keeps elsewhere
 * than on its disks, and for what it reads of this node; on the others, for what of that is missing
 * there, or else in the way (fit.c). A reply for each line, then the last one. Failure modes: it
 * could not be looked at -> HF_DRV_FAILED, and what was known before goes on to be true; the server
 * lets nobody ask -> no line of what it reads, where otherwise an empty one comes first.
 */
#include <errno.h>
#include <string.h>

#include "base/clock.h"
#include "base/cut.h"
#include "driver/engines/examine.h"
#include "driver/engines/server/tls.h"
#include "driver/fit.h"

static void tell(enum hf_look_about about, struct hf_strbuf *found, hf_driver_reply_fn send,
                 void *user)
{
    struct hf_driver_reply reply = {.status = HF_DRV_OK, .more = true, .look.about = about};
    char *lines = found->data;
    const char *line;
    int r = about == HF_LOOK_NEEDS ? send(user, &reply) : 0;
    while (r == 0 && (line = strsep(&lines, "\n")) != NULL) {
        reply.finding = hf_strbuf_tag_of(found, line);
        hf_cut(reply.text, sizeof(reply.text), "%s", line);
        if (line[0])
            r = send(user, &reply);
    }
}

/* All is found before the first reply: with that the worker's deadline ends. */
void hf_engine_look(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    uint64_t until_ms = hf_driver_eighths(request, hf_monotonic_ms(), 7);
    struct hf_driver_reply last = {.status = HF_DRV_OK};
    struct hf_strbuf HF_STRBUF_CLEANUP found, needs;
    hf_strbuf_init(&found);
    hf_strbuf_init(&needs);
    int r = request->glance
                ? 0
                : hf_engine_examine(request, request->here ? HF_EXAMINE_PLACES : HF_EXAMINE_LACKS,
                                    until_ms, &found);
    if (r == -EOPNOTSUPP) /* a kind of which nothing can be asked */
        r = 0;
    if (r == 0 && !request->here) {
        hf_fit_look(request, &found);
        hf_tls_prepare(request, &found);
    }
    bool asked = r == 0 && request->here &&
                 hf_engine_examine(request, HF_EXAMINE_NEEDS, until_ms, &needs) == 0;
    if (asked)
        hf_fit_tell(request, &needs);
    if (r == 0)
        tell(request->here ? HF_LOOK_ELSEWHERE : HF_LOOK_LACKS, &found, send, user);
    if (asked)
        tell(HF_LOOK_NEEDS, &needs, send, user);
    if (r < 0)
        hf_reply_fail(&last, HF_DRV_FAILED, r, "cannot check whether %s is ready for a failover",
                      request->instance);
    (void)send(user, &last);
}
