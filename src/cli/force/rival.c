#include "cli/force/rival.h"

#include "base/mark.h"
#include "driver/disk/reservation_device.h"

bool hf_force_has_rival(int fd, uint16_t tag, uint16_t mark)
{
    struct hf_reservation_state state = {0};
    if (hf_pr_read_keys(fd, &state) != 0)
        return false;
    for (uint32_t k = 0; k < state.key_count; k++) {
        if (hf_mark_related(state.keys[k], tag, mark) && !hf_mark_before(state.keys[k], tag, mark))
            return true;
    }
    return false;
}
