/* reserved_port.h - the port on which a server admits replicas when its client port is full. */
#ifndef HF_BASE_RESERVED_PORT_H
#define HF_BASE_RESERVED_PORT_H

#include "base/engine.h"

/* Administrators tend to space their instances' ports by 1, 10, 100, 1000 or 10000. */
#define HF_RESERVED_PORT_OFFSET 22000U

/* Returns the default for that client port, or 0 if the engine needs no such port. */
static inline unsigned hf_engine_reserved_port(unsigned type, unsigned port)
{
    if (!hf_engine(type)->reserved_port)
        return 0;
    return port + HF_RESERVED_PORT_OFFSET <= UINT16_MAX ? port + HF_RESERVED_PORT_OFFSET
                                                        : port - HF_RESERVED_PORT_OFFSET;
}

#endif
