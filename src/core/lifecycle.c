#include "core/lifecycle.h"

#include "base/assert.h"

static const char *const phase_words[HF_PHASE_COUNT] = {
    [HF_OFFLINE] = "offline",       [HF_ACQUIRING] = "acquiring", [HF_MOUNTING] = "mounting",
    [HF_RECOVERING] = "recovering", [HF_ONLINE] = "online",       [HF_STOPPING] = "stopping",
    [HF_FAILED] = "failed",         [HF_STRANDED] = "stranded",
};

static const char *const trigger_words[HF_TRIGGER_COUNT] = {
    [HF_START] = "start",   [HF_ACQUIRED] = "acquired", [HF_MOUNTED] = "mounted",
    [HF_READY] = "ready",   [HF_FAIL] = "fail",         [HF_RESTART] = "restart",
    [HF_STOP] = "stop",     [HF_STOPPED] = "stopped",   [HF_ADOPT] = "adopt",
    [HF_STRAND] = "strand",
};

static const struct hf_lifecycle_row rows[] = {
    {HF_OFFLINE, HF_START, HF_ACQUIRING, "this node became the owner and reserves the disks"},
    {HF_OFFLINE, HF_ADOPT, HF_ONLINE, "the daemon restarted and found the instance running"},
    {HF_OFFLINE, HF_STOP, HF_STOPPING,
     "leftover resources of the instance were found on this node"},
    {HF_OFFLINE, HF_FAIL, HF_FAILED, "the instance failed before a start was attempted"},
    {HF_OFFLINE, HF_STRAND, HF_STRANDED, "no eligible node can run the instance"},
    {HF_ACQUIRING, HF_ACQUIRED, HF_MOUNTING, "the previous owner is fenced from the disks"},
    {HF_ACQUIRING, HF_FAIL, HF_FAILED, "the disks could not be reserved"},
    {HF_ACQUIRING, HF_STOP, HF_STOPPING, "the instance is being moved or taken offline"},
    {HF_MOUNTING, HF_MOUNTED, HF_RECOVERING,
     "the file systems and the virtual IP address are ready"},
    {HF_MOUNTING, HF_FAIL, HF_FAILED,
     "a file system or the virtual IP address failed, or the data is outdated"},
    {HF_MOUNTING, HF_STOP, HF_STOPPING, "the instance is being moved or taken offline"},
    {HF_RECOVERING, HF_READY, HF_ONLINE, "the engine accepts connections"},
    {HF_RECOVERING, HF_FAIL, HF_FAILED, "the engine exited, or crash recovery stalled"},
    {HF_RECOVERING, HF_STOP, HF_STOPPING, "the instance is being moved or taken offline"},
    {HF_ONLINE, HF_STOP, HF_STOPPING,
     "the instance is being moved or taken offline, or the node lost quorum"},
    {HF_ONLINE, HF_FAIL, HF_FAILED,
     "the engine exited or hung, a disk failed, or this node lost a disk reservation"},
    {HF_ONLINE, HF_RESTART, HF_RECOVERING, "an administrator requested a restart"},
    {HF_FAILED, HF_RESTART, HF_RECOVERING, "the engine is restarted on the same node"},
    {HF_FAILED, HF_STOP, HF_STOPPING, "this node releases the instance's resources"},
    {HF_FAILED, HF_STRAND, HF_STRANDED, "no eligible node can run the instance"},
    {HF_STOPPING, HF_STOPPED, HF_OFFLINE, "all resources of the instance are released"},
    {HF_STRANDED, HF_START, HF_ACQUIRING, "an eligible node became available"},
    {HF_STRANDED, HF_STOPPED, HF_OFFLINE, "an administrator took the instance offline"},
};

const char *hf_phase_word(enum hf_phase phase)
{
    HF_ASSERT(phase < HF_PHASE_COUNT);
    return phase_words[phase];
}

const char *hf_trigger_word(enum hf_trigger trigger)
{
    HF_ASSERT(trigger < HF_TRIGGER_COUNT);
    return trigger_words[trigger];
}

const struct hf_lifecycle_row *hf_lifecycle_rows(size_t *ret_count)
{
    *ret_count = sizeof(rows) / sizeof(rows[0]);
    return rows;
}

bool hf_lifecycle_next(enum hf_phase from, enum hf_trigger trigger, enum hf_phase *ret_to)
{
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (rows[i].from == from && rows[i].trigger == trigger) {
            *ret_to = rows[i].to;
            return true;
        }
    }
    return false;
}
