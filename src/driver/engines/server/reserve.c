/*
 * reserve.c - the reserve consists of several files, so that it holds inodes as well as blocks, and
 * so that another program can take only a small part that was just released.
 */
#include "driver/engines/server/reserve.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "driver/engines/server/server.h"

#define DIRECTORY HF_SERVER_RUN "/.reserve"
#define FILES 32U
#define FILE_BYTES 16384

struct path {
    char text[sizeof(DIRECTORY) + 12];
};

static struct path path_of(unsigned number)
{
    struct path path;
    (void)snprintf(path.text, sizeof(path.text), DIRECTORY "/%u", number);
    return path;
}

static bool provide(unsigned number)
{
    int fd = open(path_of(number).text, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return errno == EEXIST;
    bool allocated = posix_fallocate(fd, 0, FILE_BYTES) == 0;
    (void)close(fd);
    if (!allocated)
        (void)unlink(path_of(number).text);
    return allocated;
}

void hf_reserve_fill(void)
{
    (void)mkdir(DIRECTORY, 0700);
    for (unsigned number = 0; number < FILES && provide(number);)
        number++;
}

int hf_reserve_write(int (*attempt)(void *argument), void *argument)
{
    int r = attempt(argument);
    for (unsigned left = FILES; r == -ENOSPC && left > 0; left--) {
        if (unlink(path_of(left - 1).text) == 0)
            r = attempt(argument);
    }
    hf_reserve_fill(); /* a replaced file has returned its space */
    return r;
}
