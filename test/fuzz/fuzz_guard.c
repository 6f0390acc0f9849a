/* What the host guard reads: the bytes as guard.yaml, as a node's status, as an API token, and as
 * systemd's answer.
 */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "guard/certificate.h"
#include "guard/facts.h"
#include "guard/trust.h"
#include "target.h"

static void as_status(const char *text, size_t size)
{
    static const struct hf_guard_rule rule = {.need_count = 2, .needs = {"msgbox", "main"}};
    struct hf_error why_not;
    int64_t decisions = 5;
    json_t *status = json_loadb(text, size, 0, NULL);
    if (hf_guard_trust(status, "demo", &decisions, &why_not) == HF_TRUST_YES)
        HF_ASSERT(hf_guard_need(status, &rule, 1000).since_ms <= 1000);
    HF_ASSERT(decisions >= 5);
    json_decref(status);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct hf_guard_settings settings;
    static struct hf_config_errors errors;
    static struct hf_guard_shown shown[2];
    char *text = calloc(1, size + 1);
    HF_ASSERT(text);
    memcpy(text, data, size);
    memset(&settings, 0, sizeof(settings));
    errors.count = errors.left_out = 0;
    if (hf_guard_settings_parse("guard.yaml", text, size, &settings, &errors))
        HF_ASSERT(settings.count > 0 && settings.node_count > 0 &&
                  settings.rules[0].need_count > 0);
    hf_guard_settings_release(&settings);
    as_status(text, size);
    struct hf_strbuf HF_STRBUF_CLEANUP pins;
    hf_strbuf_init(&pins);
    hf_guard_token_pins(text, &pins);
    HF_ASSERT(pins.length <= size);
    (void)hf_guard_facts_parse(text, 2, shown);
    free(text);
    return 0;
}
