/* reserved_port.c - chooses an instance's reserved port. */
#include "config/reserved_port.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/reserved_port.h"
#include "config/config.h"
#include "config/member_settings.h"

static unsigned default_port(const struct hf_instance_spec *instance)
{
    return hf_engine_reserved_port(instance->engine.type, hf_config_engine_port(&instance->engine));
}

static const char *setting_of(const struct hf_instance_spec *instance)
{
    return hf_engine(instance->engine.type)->reserved_port;
}

static bool is_client_port(const struct hf_spec *spec, unsigned port)
{
    for (unsigned i = 0; i < HF_INSTANCES_MAX; i++) {
        if (spec->instances[i].name[0] && spec->instances[i].engine.port == port)
            return true;
    }
    return false;
}

unsigned hf_reserved_port(const struct hf_spec *spec, const struct hf_instance_spec *instance)
{
    char settings[HF_SETTINGS_MAX];
    unsigned port = default_port(instance);
    if (!port)
        return 0;
    (void)hf_settings_merge(spec, instance, settings);
    const char *configured = hf_settings_value(settings, setting_of(instance));
    if (configured)
        return (unsigned)strtoul(configured + strspn(configured, "'\""), NULL, 10);
    while (is_client_port(spec, port))
        port++;
    return port <= UINT16_MAX ? port : 0;
}

void hf_reserved_port_add(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                          char settings[HF_SETTINGS_MAX])
{
    unsigned port = hf_reserved_port(spec, instance);
    size_t used = strlen(settings);
    if (port == default_port(instance) || hf_settings_value(settings, setting_of(instance)) ||
        used + strlen(setting_of(instance)) + sizeof("\n = 65535\n") > HF_SETTINGS_MAX)
        return;
    (void)snprintf(settings + used, HF_SETTINGS_MAX - used, "%s%s = %u\n",
                   used && settings[used - 1] != '\n' ? "\n" : "", setting_of(instance), port);
}
