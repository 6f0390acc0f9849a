/* fence_check.c - reports errors in the option files of fence agents. A later edit could otherwise
 * power off the wrong node. */
#include <stdio.h>
#include <string.h>

#include "daemon/checks/fence_files.h"
#include "daemon/modules/node_report/node_report.h"
#include "daemon/words/reply.h"

#define CHECK_S 10U

struct fence_check {
    struct hf_host *host;
    unsigned seconds;
    char outlets[HF_DRIVER_TEXT_MAX]; /* the error, or "" */
};

static void on_tick(struct hf_host *host)
{
    struct fence_check *check = HF_STATE(host, fence_check);
    if (check->seconds++ % CHECK_S != 0)
        return;
    char found[HF_DRIVER_TEXT_MAX] = "";
    json_t *refusal = hf_fence_files_refuse(&hf_core_state(host->core)->spec);
    const char *text =
        json_string_value(json_object_get(json_object_get(refusal, "error"), "text"));
    if (text)
        (void)snprintf(found, sizeof(found), "%.*s", (int)strcspn(text, "\n"), text);
    json_decref(refusal);
    if (strcmp(found, check->outlets) == 0)
        return;
    memcpy(check->outlets, found, sizeof(found));
    hf_report_changed(host);
}

static void on_report(struct hf_host *host, json_t *report)
{
    struct fence_check *check = HF_STATE(host, fence_check);
    (void)json_object_set_new(report, "outlets", hf_control_text(check->outlets));
}

const struct hf_module hf_fence_check_module = {
    .size = sizeof(struct fence_check),
    .tick = on_tick,
    .report = on_report,
};
