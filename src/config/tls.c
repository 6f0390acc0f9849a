/* tls.c - the default of an instance's `tls`, and its rules. */
#include "config/check.h"
#include "config/member_settings.h"
#include "core/format.h"

/* Only the daemon knows the format in use, so other readers get `off` for a new instance. */
static enum hf_tls default_mode(const struct hf_reader *r, const struct hf_instance_spec *instance)
{
    uint16_t i = r->current ? hf_spec_find_instance(r->current, instance->name) : HF_INSTANCE_NONE;
    if (instance->tls.certificate[0] || instance->tls.ca[0])
        return HF_TLS_ON;
    if (i != HF_INSTANCE_NONE)
        return hf_spec_tls(r->current, &r->current->instances[i])->mode ? HF_TLS_ON : HF_TLS_OFF;
    return r->format >= HF_FORMAT_FOURTH ? HF_TLS_ON : HF_TLS_OFF;
}

static bool turns_tls_off(const char *settings)
{
    static const char *const off[] = {"off", "false", "no", "0", NULL};
    const char *value = hf_settings_value(settings, "ssl");
    return (value && hf_settings_match(value, off)) || hf_settings_value(settings, "skip_ssl");
}

static void check_instance(struct hf_reader *r, unsigned i)
{
    struct hf_instance_spec *instance = &r->spec->instances[i];
    const struct hf_yaml *mode = hf_yaml_get(r->instances[i], "tls");
    const struct hf_yaml *files = hf_yaml_get(r->instances[i], "certificate");
    if (instance->copies.follows) {
        if (mode || files)
            hf_fault(r, mode ? mode : files,
                     "a replica uses the `tls` and `certificate` of its primary.\n"
                     "  Move the key to instance %s.",
                     r->spec->instances[instance->copies.follows - 1].name);
    } else if (instance->tls.key[0] && !instance->tls.certificate[0]) {
        hf_fault(r, files, "certificate.key is set without certificate.file.\n  Set both.");
    } else if (!mode) {
        instance->tls.mode = default_mode(r, instance);
    } else if (instance->tls.mode == HF_TLS_REQUIRED && turns_tls_off(instance->engine.settings)) {
        hf_fault(r, mode,
                 "engine.settings turns TLS off, so `tls: required` would reject all clients.\n"
                 "  Remove `ssl` from engine.settings.");
    } else if (!instance->tls.mode && (instance->tls.certificate[0] || instance->tls.ca[0])) {
        hf_fault(r, files,
                 "`certificate` has no effect with `tls: off`.\n"
                 "  Set `tls: on`, or remove `certificate`.");
    }
}

void hf_check_tls(struct hf_reader *r)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        const struct hf_instance_spec *instance = &r->spec->instances[i];
        if (!r->instances[i] || !(hf_engine(instance->engine.type)->is & HF_HAS_TLS))
            continue;
        hf_reader_enter(r, "instance", instance->name);
        check_instance(r, i);
    }
}
