#include "driver/engines/server/checks.h"

#include <errno.h>

#include "base/clock.h"
#include "base/engine.h"

int hf_server_try_checks(const struct hf_driver_request *request, hf_check_passes_fn passes,
                         void *user, uint64_t until_ms, struct hf_strbuf *out)
{
    static const struct hf_driver_check plain = {.query = "SELECT 1"};
    char text[HF_DRIVER_TEXT_MAX];
    if (request->health_level < HF_CHECKS_LEVEL || !request->check_count ||
        hf_server_main_process(request->instance, 0) <= 0)
        return -ENOENT;
    if (!passes(user, request, &plain, until_ms, text, sizeof(text)))
        return -EIO;
    for (uint32_t c = 0; c < request->check_count; c++) {
        const struct hf_driver_check *check = &request->checks[c];
        uint64_t due_ms = hf_monotonic_ms() + HF_CHECK_MS;
        bool hurried = until_ms < due_ms;
        if (passes(user, request, check, hurried ? until_ms : due_ms, text, sizeof(text)))
            continue;
        if (hurried && hf_monotonic_ms() >= until_ms)
            hf_strbuf_addf(
                hf_strbuf_tag(out, HF_FINDING_UNKNOWN),
                "whether check %s passes cannot be determined: the time limit was reached\n",
                check->name);
        else
            hf_strbuf_addf(out, "%s\n", text);
    }
    return 0;
}
