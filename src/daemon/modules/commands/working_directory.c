/*
 * working_directory.c - who stops an instance from a folder on its disk would be killed for the
 * unmount, with the shell. Only names are compared, for no disk may be touched here.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/control/copy_verbs.h"
#include "daemon/modules/commands/internal.h"
#include "daemon/words/reply.h"

static bool is_on(const struct hf_instance_spec *spec, const char *folder)
{
    for (unsigned d = 0; d < spec->disk_count; d++) {
        size_t length = strlen(spec->disks[d].mount);
        if (length && strncmp(folder, spec->disks[d].mount, length) == 0 &&
            (!folder[length] || folder[length] == '/'))
            return true;
    }
    return false;
}

static bool stops(const struct hf_control_request *request, const char *instance, const char *owner)
{
    bool named = strcmp(request->instance, instance) == 0,
         there = strcmp(request->node, owner) == 0;
    return (request->verb == HF_CONTROL_DRAIN && there) ||
           (hf_control_verbs[request->verb].stops_instance && named) ||
           (request->verb == HF_CONTROL_MOVE && named && !there);
}

static bool stops_member(const struct hf_state *state, const struct hf_control_request *request,
                         uint16_t i)
{
    if (!hf_control_verbs[request->verb].changes_primary)
        return false;
    uint16_t named = hf_spec_find_instance(&state->spec, request->instance);

    return i == hf_copy_leader(state, named) && (request->verb == HF_CONTROL_DEMOTE || i != named);
}

json_t *hf_standing_refuse(const struct hf_state *state, uint8_t self, pid_t giver,
                           const struct hf_control_request *request)
{
    char link[64], folder[PATH_MAX] = "";
    (void)snprintf(link, sizeof(link), "/proc/%d/cwd", (int)giver);
    if (request->force || readlink(link, folder, sizeof(folder) - 1) <= 0)
        return NULL;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        if (state->instances[i].owner == self && is_on(spec, folder) &&
            (stops(request, spec->name, state->spec.nodes[self].name) ||
             stops_member(state, request, i)))
            return hf_control_errorf("disk-in-use", "Leave that directory first: cd /",
                                     "cannot stop %s: your working directory %s is on its disk, so "
                                     "stopping it would kill your shell",
                                     spec->name, folder);
    }
    return NULL;
}
