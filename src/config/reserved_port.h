/* reserved_port.h - keeps an instance's reserved port off the client ports of other instances. */
#ifndef HF_CONFIG_RESERVED_PORT_H
#define HF_CONFIG_RESERVED_PORT_H

#include "core/spec.h"

/* The port from engine.settings, or else the first from the default on that is no instance's
 * engine.port. 0 = none. */
unsigned hf_reserved_port(const struct hf_spec *spec, const struct hf_instance_spec *instance);

/* Adds that port to the server's "key = value" lines, unless the driver would choose it anyway. */
void hf_reserved_port_add(const struct hf_spec *spec, const struct hf_instance_spec *instance,
                          char settings[HF_SETTINGS_MAX]);

#endif
