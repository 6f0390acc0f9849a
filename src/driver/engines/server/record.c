#include "driver/engines/server/record.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/durable_file.h"
#include "base/theirs.h"

void hf_server_record_read(const struct hf_driver_request *request, const char *name,
                           char ret[static HF_SERVER_RECORD_MAX])
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s", request->engine.data, name);
    if (hf_theirs_text(request->engine.user, path, ret, HF_SERVER_RECORD_MAX) <= 0)
        ret[0] = '\0';
    ret[strcspn(ret, "\r\n")] = '\0';
}

struct writing {
    const char *data, *name, *line;
};

/* As the engine's user. 0, or a positive errno. */
static int write_as_user(void *argument)
{
    const struct writing *writing = argument;
    int folder = open(writing->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (folder < 0)
        return errno;
    char text[HF_SERVER_RECORD_MAX + 1];
    (void)snprintf(text, sizeof(text), "%s\n", writing->line);
    const struct hf_durable_file file = {.data = text, .length = strlen(text)};
    int error = -hf_durable_file_write_at(folder, writing->name, &file);
    (void)close(folder);
    return error;
}

int hf_server_record_write(const struct hf_driver_request *request, const char *name,
                           const char *line)
{
    char has[HF_SERVER_RECORD_MAX];
    hf_server_record_read(request, name, has);
    if (strcmp(has, line) == 0)
        return 0;
    int r = hf_theirs_do(request->engine.user, write_as_user,
                         &(struct writing){request->engine.data, name, line});
    return r < 0 ? -errno : -r;
}
