#include "driver/worker_child.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/child.h"
#include "base/pages.h"
#include "driver/process/renewal.h"
#include "driver/shared.h"

/* Less than the 1 MiB that the kernel keeps unmapped below the main thread's stack. */
#define DEAD_STACK_BYTES (768u << 10)

/* Releases stack pages that the daemon or an earlier operation left below this frame. */
__attribute__((noinline)) static void release_stack(void)
{
    uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
    uintptr_t end = ((uintptr_t)__builtin_frame_address(0) & ~(page - 1)) - 2 * page;
    (void)madvise((void *)(end - DEAD_STACK_BYTES), DEAD_STACK_BYTES, MADV_DONTNEED);
}

static void set_name(const char *what)
{
    char name[16];
    (void)snprintf(name, sizeof(name), "hf:%s", what);
    (void)prctl(PR_SET_NAME, name);
}

/* hf_driver_reply_fn: blocks while the daemon does not read. */
static int send_reply(void *user, const struct hf_driver_reply *reply)
{
    (void)user;
    while (send(HF_CHILD_FD, reply, sizeof(*reply), MSG_NOSIGNAL) < 0) {
        if (errno != EINTR)
            return -errno;
    }
    return 0;
}

static _Noreturn void share(const void *message, hf_pool_runner_fn runner)
{
    uint32_t kind;
    memcpy(&kind, message, sizeof(kind));
    set_name(hf_driver_op_name((enum hf_driver_op)kind));
    hf_shared_main((enum hf_driver_op)kind, runner);
}

_Noreturn void hf_worker_main(hf_pool_runner_fn runner, hf_pool_warm_fn warm)
{
    static struct hf_driver_request request;
    HF_ASSERT(runner);
    set_name(warm ? "warms up" : "spare");
    if (warm) {
        warm();
        if (send_reply(NULL, &(struct hf_driver_reply){0}) < 0)
            _exit(0);
        set_name("spare");
    }
    hf_pages_trim_process();
    hf_renewal_listen(HF_CHILD_FD, &request);
    for (;;) {
        release_stack();
        ssize_t n = recv(HF_CHILD_FD, &request, sizeof(request), 0);
        if (n < 0 && errno == EINTR)
            continue;
        if (n == (ssize_t)sizeof(uint32_t))
            share(&request, runner);
        if (n != (ssize_t)sizeof(request))
            _exit(0);
        set_name(hf_driver_op_name((enum hf_driver_op)request.op));
        /* A request is mostly zeros. Release them before a stream, or after an urgent step. */
        if (!request.deadline_ms)
            hf_pages_trim(&request, sizeof(request));
        runner(&request, send_reply, NULL);
        hf_pages_trim(&request, sizeof(request));
        set_name("spare");
    }
}
