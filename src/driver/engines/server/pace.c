#include "driver/engines/server/pace.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int hf_pace_read(const struct hf_driver_request *request, char ret[HF_PACE_TEXT_MAX])
{
    char folder[HF_DRIVER_PATH_MAX];
    int r = hf_server_directory(request->instance, folder, sizeof(folder));
    if (r == 0)
        r = hf_server_read_file(request->engine.user, folder, HF_PACE_FILE, ret, HF_PACE_TEXT_MAX);
    if (r < 0)
        ret[0] = '\0';
    return r;
}

int hf_pace_write(const struct hf_driver_request *request, const char *text)
{
    struct hf_process_user user;
    struct hf_strbuf HF_STRBUF_CLEANUP file;
    hf_strbuf_init(&file);
    hf_strbuf_add(&file, text);
    int r = hf_strbuf_ok(&file) ? hf_process_find_user(request->engine.user, &user) : -ENOMEM;
    return r < 0 ? r : hf_server_write_own(request->instance, &user, HF_PACE_FILE, &file);
}

bool hf_pace_note(const struct hf_driver_request *request, const char *text,
                  struct hf_driver_reply *reply)
{
    int r = hf_pace_write(request, text);
    if (r == 0)
        return true;
    hf_reply_fail(reply, HF_DRV_FAILED, -r, "%s/%s/" HF_PACE_FILE ": %s", HF_SERVER_RUN,
                  request->instance, strerror(-r));
    reply->pace.at_file = true;
    return false;
}

/* Without the user database, which a kill must not wait for. */
bool hf_pace_is_answered(const struct hf_driver_request *request, const char *text,
                         struct hf_driver_reply *reply)
{
    if (request->pace.only_tell && text[0])
        reply->pace.means = HF_PACE_SETTINGS;
    return request->pace.only_tell || (!request->pace.limit && !text[0]);
}

void hf_pace_forget(const char *instance)
{
    char path[HF_DRIVER_PATH_MAX];
    if (hf_server_directory(instance, path, sizeof(path)) < 0)
        return;
    int folder = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0)
        return;
    (void)unlinkat(folder, HF_PACE_FILE, 0);
    (void)close(folder);
}

bool hf_pace_numbers(const char *text, uint64_t *ret, size_t count)
{
    for (size_t n = 0; n < count; n++) {
        char *end;
        text += n > 0 && *text == ' ';
        if (!isdigit((unsigned char)*text))
            return false;
        ret[n] = strtoull(text, &end, 10);
        text = end;
    }
    return *text == '\0';
}
