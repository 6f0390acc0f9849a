/* hold.c - both ends of the socket that pauses a start. */
#include "driver/engines/server/hold.h"

#include <errno.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/cut.h"
#include "base/family.h"
#include "base/theirs.h"
#include "driver/engines/server/copy.h"

#define REPORT_MS 500U

static struct sockaddr_un address_of(const char *instance)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    hf_cut(address.sun_path, sizeof(address.sun_path), HF_SERVER_RUN "/%s.hold", instance);
    return address;
}

int hf_hold_listen(const char *instance)
{
    struct sockaddr_un address = address_of(instance);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -errno;
    (void)unlink(address.sun_path);
    if (bind(fd, (struct sockaddr *)&address, sizeof(address)) == 0 &&
        chmod(address.sun_path, 0600) == 0 && listen(fd, 1) == 0)
        return fd;
    int r = -errno;
    (void)close(fd);
    return r;
}

/* A rebuild deletes the journal with the rest of the data. */
static bool is_partly_replaced(const struct hf_driver_request *request)
{
    char path[HF_DRIVER_PATH_MAX + sizeof("/" HF_HOLD_JOURNAL)];
    hf_cut(path, sizeof(path), "%s/" HF_HOLD_JOURNAL, request->engine.data);
    bool rebuilds = request->copy.role != HF_COPY_PRIMARY && request->copy.data == HF_DATA_DISCARD;
    return request->engine.data[0] && !rebuilds &&
           hf_theirs_access(request->engine.user, path, F_OK) == 0;
}

bool hf_hold_wait(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user)
{
    struct sockaddr_un address = address_of(request->instance);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool held = fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0;
    while (held && hf_copy_tell(send, user, "a restore or upgrade is replacing the data") >= 0 &&
           hf_child_poll(fd, hf_monotonic_ms() + REPORT_MS) == -ETIMEDOUT)
        continue;
    if (fd >= 0)
        (void)close(fd);
    held = held || is_partly_replaced(request);
    if (held) {
        struct hf_driver_reply reply = {0};
        hf_reply_fail(&reply, HF_DRV_FAILED, 0,
                      "a restore or upgrade was interrupted; repeat the command");
        (void)send(user, &reply);
    }
    return !held;
}
