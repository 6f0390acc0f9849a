/* copy_follow_history.c - finds out why a running replica cannot follow its primary. */
#include <string.h>

#include <mysqld_error.h>

#include "base/clock.h"
#include "driver/engines/mariadb/copy_drift.h"
#include "driver/engines/mariadb/copy_follow.h"
#include "driver/engines/mariadb/copy_lineage.h"

#define TOO_OLD "slave state is too old"

/* One number stands for all that a source refuses; these words of it are not translated. */
bool hf_follow_is_refused(const struct hf_replica *replica)
{
    const char *text = replica->receive_text;
    return replica->receive_error == ER_MASTER_FATAL_ERROR_READING_BINLOG && !replica->receives &&
           (strstr(text, TOO_OLD) || strstr(text, "not in the master's binlog") ||
            strstr(text, "is missing the GTID"));
}

uint64_t hf_follow_check_history(struct follow *f)
{
    struct hf_error error;
    f->lineage_ms = hf_monotonic_ms() + TELL_MS;
    uint64_t verdict = f->dialect->check(&f->own, f->request, f->source, &error);
    return verdict ? say(f, verdict, error.text) : 0;
}

/* The core may erase the replica after a verdict, so the logs are compared first. */
static uint64_t confirm(struct follow *f, const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP state;
    struct hf_error error;
    hf_strbuf_init(&state);
    if (!hf_mariadb_fetch_state(f->request, &state, &error))
        return say(f, 0, error.text);
    enum hf_lineage lineage = hf_mariadb_compare_lineage(f->request, NULL, &error);
    if (lineage == HF_LINEAGE_UNKNOWN || lineage == HF_LINEAGE_RESET)
        return say(f, lineage == HF_LINEAGE_RESET ? HF_SAID_FOREIGN : 0, error.text);
    enum hf_mariadb_history history = hf_mariadb_compare_history(f->request, state.data, &error);
    /* A primary that has lost transactions may have reused their GTIDs since it refused. */
    if (history == HF_BINLOG_CONTAINED)
        return say(f, strstr(text, TOO_OLD) ? HF_SAID_LOG_GONE : HF_SAID_AHEAD, text);
    bool retains = history == HF_BINLOG_UNMANAGED || lineage == HF_LINEAGE_INCOMPLETE;
    return say(f, retains ? HF_SAID_UNMANAGED : HF_SAID_FORKED, error.text);
}

/* The replica may have rows that the primary has skipped, whatever else keeps it from following. */
uint64_t hf_follow_check_skipped_rows(struct follow *f, uint64_t verdict)
{
    struct hf_error error;
    MYSQL *source = NULL;
    bool differs =
        hf_mariadb_source_open(f->request, BRIEF_S, BRIEF_S, &source, &error) == HF_SOURCE_ADMITS &&
        hf_drift_differs(&f->own, f->request, source);
    mysql_close(source);
    return differs ? say(f, HF_SAID_UNMANAGED, HF_DRIFT_PRIMARY_SKIPPED) : verdict;
}

/* The primary needs a moment to record a reset, which would explain its refusal. */
uint64_t hf_follow_judge_refusal(struct follow *f, const char *text)
{
    if (!f->unlogged)
        hf_process_sleep(hf_monotonic_ms() + LOOK_MS);
    return confirm(f, text);
}
