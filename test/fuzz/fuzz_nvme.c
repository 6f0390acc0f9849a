/*
 * What an NVMe namespace reports of its reservation: whatever it is, the holder is among the keys.
 *
 * Input: the report, which is read in both forms.
 */
#include "base/assert.h"
#include "driver/disk/pr_nvme.h"
#include "target.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (int extended = 0; extended < 2; extended++) {
        struct hf_pr_answer answer;
        const struct hf_reservation_state *state = &answer.state;
        if (hf_pr_nvme_decode(data, size, extended, &answer) < 0)
            continue;
        HF_ASSERT(state->key_count <= HF_RESERVATION_KEYS_MAX);
        HF_ASSERT(!state->holder ||
                  (state->type && hf_reservation_registered(state, state->holder)));
    }
    return 0;
}
