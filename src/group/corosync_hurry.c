/*
 * corosync_hurry.c - shortens this node's corosync's wait for a silent node, and gives it back.
 *
 * corosync takes totem.consensus from its map at once, and reads it when the token is found lost.
 * The first node whose wait ends tells the others whom it has given up, so one is enough.
 *
 * Happy path: both values are put into a key of ours, then the short one in force. Whoever finds
 * that key puts the old one back, unless corosync has read its file meanwhile.
 * Failure modes: this process ends in between -> the next one finds the key; corosync takes no
 * request -> nothing is shortened, or it is given back later. The calls may wait for ever.
 */
#include <corosync/cmap.h>

#include "group/corosync_private.h"

#define CONSENSUS "totem.consensus"
#define NOTE "holdfast.consensus" /* the old one in its upper half, the short one in the lower */

static cs_error_t shorten(cmap_handle_t map, uint32_t consensus_ms)
{
    uint32_t old_ms = 0;
    cs_error_t error = cmap_get_uint32(map, CONSENSUS, &old_ms);
    if (error != CS_OK || old_ms <= consensus_ms)
        return error;
    error = cmap_set_uint64(map, NOTE, (uint64_t)old_ms << 32 | consensus_ms);
    return error == CS_OK ? cmap_set_uint32(map, CONSENSUS, consensus_ms) : error;
}

static cs_error_t give_back(cmap_handle_t map)
{
    uint64_t note = 0;
    uint32_t now_ms = 0;
    cs_error_t error = cmap_get_uint64(map, NOTE, &note);
    if (error != CS_OK)
        return error == CS_ERR_NOT_EXIST ? CS_OK : error;
    error = cmap_get_uint32(map, CONSENSUS, &now_ms);
    if (error == CS_OK && now_ms == (uint32_t)note)
        error = cmap_set_uint32(map, CONSENSUS, (uint32_t)(note >> 32));
    return error == CS_OK || error == CS_ERR_NOT_EXIST ? cmap_delete(map, NOTE) : error;
}

bool hf_group_consensus_set(uint32_t consensus_ms)
{
    cmap_handle_t map = 0;
    if (cmap_initialize(&map) != CS_OK)
        return false;
    cs_error_t error = consensus_ms ? shorten(map, consensus_ms) : give_back(map);
    (void)cmap_finalize(map);
    return error == CS_OK;
}
