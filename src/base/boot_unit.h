/* boot_unit.h - the units with which an engine's packages start a server at boot. */
#ifndef HF_BASE_BOOT_UNIT_H
#define HF_BASE_BOOT_UNIT_H

#include <stddef.h>

#include "base/engine.h"

/* Returns name number n, or NULL after the last. MySQL's RPMs differ from its Debian packages. */
static inline const char *hf_engine_boot_unit(unsigned kind, unsigned n)
{
    if (n == 0)
        return hf_engine(kind)->boot_unit;
    return n == 1 && kind == HF_ENGINE_MYSQL ? "mysqld.service" : NULL;
}

#endif
