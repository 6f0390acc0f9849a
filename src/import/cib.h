/*
 * cib.h - what is in a CIB, as a plain JSON document. Only this knows XML.
 *
 *     "properties", "defaults", "op_defaults"   names and values
 *     "nodes"        name, line, attributes, utilization; without those of pacemaker_remote
 *     "resources"    id, line, class, provider, type, params, inherited (those of params that are
 *                    its group's or clone's), meta, utilization, ops (name -> timeout), operations
 *                    (name, line, interval, on-fail, enabled), unit (id of its group, or its own),
 *                    unit_line, unit_meta, clone ("" or "clone", "promotable", "bundle"), names
 *                    (ids by which constraints may mean it)
 *     "constraints"  kind (location, colocation, order), id, line, score, and
 *                    location: rsc, node, or rule ("simple", "network", "other"), one entry for
 *                    each rule; the others: members, a list of ids in their order, action, loose
 *     "unread"       id, line, what, do: what is there and is not in the rest
 */
#ifndef HF_IMPORT_CIB_H
#define HF_IMPORT_CIB_H

#include <jansson.h>

#include "base/error.h"
#include "base/json.h"

/* NULL: it is no CIB, and error says why; or memory ran out, and error is empty. */
json_t *hf_cib_read(const char *xml, size_t length, struct hf_error *error);

#endif
