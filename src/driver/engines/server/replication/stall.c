/*
 * stall.c - decides from a replica's observations whether its primary can serve commits.
 *
 * A symptom must last for HF_STALL_MS. That time starts again when a commit arrives, and whenever
 * this node is paused or fails its own test, because a failover to it would then gain nothing.
 */
#include "driver/engines/server/replication/stall.h"

#include "base/family.h"
#include "base/planted.h"

#define SUSPECT_MS (3 * HF_SILENT_MS)
#define PAUSE_MS SUSPECT_MS
#define SLOW_TEST_MS (2 * HF_SILENT_MS)
#define TEST_VALID_MS (2 * SLOW_TEST_MS)
#define BUSY_MS 300U /* commits that arrive this often make frequent samples unnecessary */
#define GAP_MS (2 * HF_SILENT_MS) /* between the waits of a series */
#define LONG_WAIT_MS (2 * GAP_MS)
#define SERIES_MS (2 * HF_STALL_MS)
#define BULK_BYTES (UINT64_C(1) << 20) /* a write of this size may be slow because of load */

_Static_assert(SUSPECT_MS + TEST_VALID_MS < HF_STALL_MS, "the own test precedes the verdict");

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void end_wait(struct hf_stall *stall, uint64_t position, uint64_t now_ms)
{
    if (position > stall->wait.position + BULK_BYTES) {
        stall->series_ms = 0;
    } else if (now_ms >= stall->wait_ms + later(LONG_WAIT_MS, stall->wait.needed_ms)) {
        stall->repeated = stall->series_ms != 0;
        stall->series_ms = stall->series_ms ? stall->series_ms : stall->wait_ms;
        stall->series_end_ms = now_ms;
    }
    stall->wait_ms = 0;
}

/* A full disk explains the wait before it, unless a large transaction does. */
static uint64_t report_start_ms(const struct hf_stall *stall, enum hf_stall_cause cause,
                                uint64_t now_ms)
{
    bool continues =
        cause == HF_STALL_FULL && stall->wait_ms && stall->wait.needed_ms <= HF_STALL_MS;
    return continues ? later(stall->wait_ms, stall->commit_ms) : now_ms;
}

void hf_stall_note_log(struct hf_stall *stall, const struct hf_log_sample *sample, uint64_t now_ms)
{
    uint64_t start_ms = report_start_ms(stall, sample->reported, now_ms);
    if (stall->wait_ms && (!sample->waits || sample->position != stall->wait.position))
        end_wait(stall, sample->position, now_ms);
    if (sample->waits && !stall->wait_ms) {
        /* A commit that has found the disk full can go on waiting after space is freed. */
        bool continues = stall->reported && stall->commit_ms + GAP_MS < now_ms;
        stall->wait = *sample;
        stall->wait.needed_ms = continues ? 0 : sample->needed_ms;
        stall->wait_ms = continues ? stall->reported_ms : now_ms;
    }
    if (!sample->reported || !stall->reported)
        stall->reported_ms = start_ms;
    stall->reported = sample->reported;
    stall->sampled_ms = now_ms;
}

bool hf_stall_wants_samples(const struct hf_stall *stall, uint64_t now_ms)
{
    return stall->series_ms || (now_ms >= stall->commit_ms + BUSY_MS &&
                                (stall->wait_ms || now_ms < stall->commit_ms + GAP_MS));
}

static bool lasted(uint64_t since_ms, uint64_t not_before_ms, uint64_t until_ms, uint64_t least_ms)
{
    return since_ms && until_ms >= later(since_ms, not_before_ms) + least_ms;
}

static enum hf_stall_cause find_symptom(const struct hf_stall *stall, uint64_t not_before_ms,
                                        uint64_t least_ms, uint64_t now_ms)
{
    /* A report is no sign of load, so it counts even while some sessions commit. */
    if (stall->reported && lasted(stall->reported_ms, stall->excused_ms, now_ms, least_ms))
        return stall->reported;
    if (lasted(stall->unreached_ms, not_before_ms, now_ms, least_ms))
        return HF_STALL_PORT;
    if (lasted(stall->unanswered_ms, not_before_ms, now_ms, least_ms))
        return HF_STALL_QUERIES;
    return lasted(stall->wait_ms, not_before_ms, stall->sampled_ms, least_ms) ? HF_STALL_LOG
                                                                              : HF_STALL_NONE;
}

bool hf_stall_is_suspected(const struct hf_stall *stall, uint64_t now_ms)
{
    return stall->series_ms ||
           find_symptom(stall, stall->commit_ms, SUSPECT_MS, now_ms) != HF_STALL_NONE;
}

enum hf_stall_cause hf_stall_judge(struct hf_stall *stall, uint64_t now_ms)
{
    if (now_ms >= stall->judged_ms + PAUSE_MS)
        stall->paused_ms = stall->excused_ms = now_ms;
    if (lasted(stall->testing_ms, 0, now_ms, SLOW_TEST_MS) &&
        !HF_PLANTED(UNTESTED_OBSERVER_DEPOSES))
        stall->excused_ms = now_ms;
    stall->judged_ms = now_ms;
    if ((stall->wait_ms ? stall->wait_ms : now_ms) > stall->series_end_ms + GAP_MS)
        stall->series_ms = 0;
    bool delayed = stall->wait_ms && now_ms >= stall->commit_ms + BUSY_MS;
    (void)hf_copy_slowness_note(&stall->slowness, delayed, now_ms);
    if ((!stall->tested_ms || now_ms >= stall->tested_ms + TEST_VALID_MS) &&
        !HF_PLANTED(UNTESTED_OBSERVER_DEPOSES))
        return HF_STALL_NONE;
    enum hf_stall_cause cause =
        find_symptom(stall, later(stall->commit_ms, stall->excused_ms), HF_STALL_MS, now_ms);
    if (cause == HF_STALL_LOG && stall->sampled_ms < stall->wait_ms + stall->wait.needed_ms)
        return HF_STALL_NONE;
    if (cause == HF_STALL_NONE && stall->repeated &&
        lasted(stall->series_ms, stall->excused_ms, stall->series_end_ms, SERIES_MS))
        return HF_STALL_REPEATED;
    return cause;
}

uint64_t hf_stall_said(enum hf_stall_cause cause, bool connects)
{
    return (cause != HF_STALL_NONE ? HF_SAID_PRIMARY_STALLED : 0) |
           (cause == HF_STALL_PORT && !connects ? HF_SAID_PRIMARY_UNREACHED : 0);
}

bool hf_stall_is_unreached(const struct hf_stall *stall, uint64_t now_ms)
{
    return lasted(stall->unreached_ms, later(stall->commit_ms, stall->paused_ms), now_ms,
                  HF_STALL_MS);
}

uint64_t hf_stall_said_refused(const struct hf_stall *stall, uint64_t now_ms)
{
    if (!lasted(stall->refused_ms, 0, now_ms, SUSPECT_MS) ||
        now_ms < stall->excused_ms + HF_STALL_MS || now_ms >= stall->tested_ms + TEST_VALID_MS)
        return 0;
    bool idle = lasted(stall->refused_ms, stall->commit_ms, now_ms, HF_STALL_MS);
    return HF_SAID_SESSION_REFUSED | (idle ? HF_SAID_NO_COMMITS : 0);
}

const char *hf_stall_text(enum hf_stall_cause cause)
{
    switch (cause) {
    case HF_STALL_NONE:
        break;
    case HF_STALL_PORT:
        return "the primary does not answer new connections; check its server and firewall";
    case HF_STALL_QUERIES:
        return "the primary accepts connections but does not answer queries";
    case HF_STALL_LOG:
        return "the primary cannot write its transaction log; check its disk";
    case HF_STALL_REPEATED:
        return "writes to the primary's transaction log stall most of the time; check its disk";
    case HF_STALL_REFUSES:
        return "the primary accepts no connections; it is recovering, shutting down or suspended, "
               "or its files are deleted or unreadable";
    case HF_STALL_SENDER:
        return "a WAL sender on the primary hangs";
    case HF_STALL_FULL:
        return "the primary's disk is full";
    }
    return "";
}
