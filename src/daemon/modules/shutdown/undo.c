#include "daemon/modules/shutdown/undo.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"

static unsigned index_of(const struct hf_shutdown_undo *undo, const char *instance)
{
    unsigned s = 0;
    while (s < undo->stopped_count && strcmp(undo->stopped[s], instance) != 0)
        s++;
    return s;
}

bool hf_shutdown_undo_has(const struct hf_shutdown_undo *undo, const char *instance)
{
    return index_of(undo, instance) < undo->stopped_count;
}

void hf_shutdown_undo_add(struct hf_shutdown_undo *undo, const char *instance)
{
    if (!hf_shutdown_undo_has(undo, instance) && undo->stopped_count < HF_INSTANCES_MAX)
        (void)snprintf(undo->stopped[undo->stopped_count++], HF_NAME_MAX, "%s", instance);
}

void hf_shutdown_undo_drop(struct hf_shutdown_undo *undo, const char *instance)
{
    unsigned s = index_of(undo, instance);
    if (s == undo->stopped_count)
        return;
    undo->stopped_count--;
    memmove(undo->stopped[s], undo->stopped[s + 1], (undo->stopped_count - s) * HF_NAME_MAX);
}

int hf_shutdown_undo_read(const char *path, struct hf_shutdown_undo *ret)
{
    json_error_t error;
    memset(ret, 0, sizeof(*ret));
    json_t *json = json_load_file(path, 0, &error);
    if (!json)
        return json_error_code(&error) == json_error_cannot_open_file ? -ENOENT : -EINVAL;
    json_t *stopped = json_object_get(json, "stopped"), *one = NULL;
    size_t s = 0;
    ret->drained = hf_json_bool(json, "drained");
    ret->after = hf_json_uint(json, "after");
    (void)snprintf(ret->what, sizeof(ret->what), "%s", hf_json_text(json, "what"));
    json_array_foreach(stopped, s, one)
    {
        if (json_is_string(one))
            hf_shutdown_undo_add(ret, json_string_value(one));
    }
    int rc = json_is_object(json) ? 0 : -EINVAL;
    json_decref(json);
    return rc;
}

char *hf_shutdown_undo_text(const struct hf_shutdown_undo *undo)
{
    if (!undo->drained && !undo->stopped_count)
        return NULL;
    json_t *stopped = json_array();
    for (unsigned s = 0; s < undo->stopped_count; s++)
        (void)json_array_append_new(stopped, json_string(undo->stopped[s]));
    json_t *json = json_pack("{s:b, s:I, s:s, s:o}", "drained", undo->drained, "after",
                             (json_int_t)undo->after, "what", undo->what, "stopped", stopped);
    char *text = json ? json_dumps(json, JSON_INDENT(1)) : NULL;
    json_decref(json);
    return text;
}
