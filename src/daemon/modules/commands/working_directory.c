/*
 * working_directory.c - refuses to stop an instance from a directory on its disk, because the
 * unmount would kill the user's shell. Only paths are compared: disk access could block.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/control/copy_verbs.h"
#include "daemon/modules/commands/internal.h"
#include "daemon/words/reply.h"

static bool is_on(const struct hf_instance_spec *spec, const char *directory)
{
    for (unsigned d = 0; d < spec->disk_count; d++) {
        size_t length = strlen(spec->disks[d].mount);
        if (length && strncmp(directory, spec->disks[d].mount, length) == 0 &&
            (!directory[length] || directory[length] == '/'))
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

json_t *hf_working_directory_refuse(const struct hf_state *state, uint8_t self, pid_t client,
                                    const struct hf_control_request *request)
{
    char link[64], directory[PATH_MAX] = "";
    (void)snprintf(link, sizeof(link), "/proc/%d/cwd", (int)client);
    if (request->force || readlink(link, directory, sizeof(directory) - 1) <= 0)
        return NULL;
    for (uint16_t i = 0; i < state->instance_end; i++) {
        const struct hf_instance_spec *spec = &state->spec.instances[i];
        if (state->instances[i].owner == self && is_on(spec, directory) &&
            (stops(request, spec->name, state->spec.nodes[self].name) ||
             stops_member(state, request, i)))
            return hf_control_errorf("disk-in-use", "Leave that directory first: cd /",
                                     "cannot stop %s: your working directory %s is on its disk, so "
                                     "stopping it would kill your shell",
                                     spec->name, directory);
    }
    return NULL;
}
