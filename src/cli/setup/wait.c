#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json.h"
#include "cli/setup/setup.h"

#define STEP_MS 200
#define LEFT_MS 60000u
#define ALONE_TIMES 15u /* in a row: three of the seconds at which its daemon would end */
#define SILENT_MS 3000u /* its daemon may have ended a moment ago */

static void pause_ms(long ms)
{
    struct timespec time = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    (void)nanosleep(&time, NULL);
}

/* One question; true when the node is up. Otherwise state says what it is. */
static bool is_up(hf_setup_call_fn call, char *state, size_t room)
{
    struct hf_error error = {""};
    json_t *reply = NULL;
    json_t *request = json_pack("{s:s}", "verb", "status");
    bool up = false;
    if (request && call(request, &reply, &error) == 0) {
        const json_t *self = json_object_get(reply, "self");
        const char *told = json_string_value(json_object_get(self, "state"));
        (void)snprintf(state, room, "%s", told ? told : "unknown");
        /* "up, passive" is up as well */
        up = told && strncmp(told, "up", 2) == 0 && (told[2] == '\0' || told[2] == ',');
    } else {
        (void)snprintf(state, room, "holdfastd is not responding yet");
    }
    json_decref(reply);
    json_decref(request);
    return up;
}

/* ---- Out of another cluster ---- */

enum place { PLACE_SILENT, PLACE_MEMBER, PLACE_REMOVED, PLACE_ALONE };

/* What this node's daemon says of it: one that was removed still knows the others. Where it sees
 * none of them it ends at once, or never: it cannot tell whether they know. */
static enum place ask_place(hf_setup_call_fn call, const char *node)
{
    struct hf_error error = {""};
    json_t *reply = NULL, *one = NULL;
    json_t *request = json_pack("{s:s}", "verb", "status");
    enum place place = PLACE_SILENT;
    size_t i = 0;
    if (request && call(request, &reply, &error) == 0) {
        const json_t *nodes = json_object_get(json_object_get(reply, "data"), "nodes");
        place = json_array_size(nodes) > 0 ? PLACE_ALONE : PLACE_MEMBER;
        json_array_foreach((json_t *)(uintptr_t)nodes, i, one)
        {
            if (hf_json_is(one, "name", node))
                place = PLACE_MEMBER;
            else if (place == PLACE_ALONE && hf_json_is(one, "state", "up"))
                place = PLACE_REMOVED;
        }
    }
    json_decref(reply);
    json_decref(request);
    return place;
}

void hf_setup_wait_left(hf_setup_call_fn call, const char *path)
{
    struct hf_node_file node;
    bool removed = false;
    unsigned alone = 0;
    enum place place;
    uint64_t began_ms = hf_monotonic_ms();
    if (hf_node_file_read(path, &node, NULL) < 0)
        return;
    while ((place = ask_place(call, node.name)) != PLACE_MEMBER && access(path, F_OK) == 0 &&
           hf_monotonic_ms() - began_ms < (removed ? LEFT_MS : SILENT_MS) && alone < ALONE_TIMES) {
        alone = place == PLACE_ALONE ? alone + 1 : 0;
        if (place != PLACE_SILENT && !removed)
            printf("this node was just removed from the cluster %s; waiting for the cleanup to "
                   "finish\n",
                   node.cluster);
        (void)fflush(stdout);
        removed |= place != PLACE_SILENT;
        pause_ms(STEP_MS);
    }
}

int hf_setup_wait_up(hf_setup_call_fn call, const char *node, unsigned timeout_s,
                     struct hf_error *error)
{
    uint64_t deadline = hf_monotonic_ms() + timeout_s * UINT64_C(1000);
    char told[128] = "";
    char state[128] = "";
    while (!is_up(call, state, sizeof(state))) {
        if (strcmp(state, told) != 0) {
            printf("waiting for %s to be up: %s\n", node, state);
            (void)fflush(stdout);
            (void)snprintf(told, sizeof(told), "%s", state);
        }
        if (hf_monotonic_ms() >= deadline) {
            hf_error_set(
                error,
                "%s was not up within %u s; last state: %s\n"
                "  To find the cause, run `journalctl -u holdfastd -u corosync` on this node.",
                node, timeout_s, state);
            return -ETIMEDOUT;
        }
        pause_ms(STEP_MS);
    }
    return 0;
}
