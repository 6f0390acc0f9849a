#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "test_driver_places_disk.h"

char disk[96], own[96];

void assert_contains(const char *text, const char *part)
{
    if (!strstr(text, part))
        fail_msg("\"%s\" is not in \"%s\"", part, text);
}

void shell(const char *format, ...)
{
    char text[1024];
    const char *const argv[] = {"sh", "-ec", text, NULL};
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    run(argv);
}

void add_disk(struct hf_driver_request *request, const char *mount)
{
    (void)snprintf(request->disks[request->disk_count++].mount, HF_DRIVER_PATH_MAX, "%s", mount);
}

void name_data(struct hf_driver_request *request, const char *folder, const char *name)
{
    (void)snprintf(request->engine.data, sizeof(request->engine.data), "%.90s/%s", folder, name);
}

int set_up(void **state)
{
    (void)state;
    (void)snprintf(disk, sizeof(disk), "%s/disk", servers_folder());
    (void)snprintf(own, sizeof(own), "%s/own", servers_folder());
    shell("mkdir %s", disk);
    for (size_t k = 0; k < 3; k++)
        shell("mount -t tmpfs -o mode=755 none %s", ((const char *[]){disk, "/mnt", "/boot"})[k]);
    return 0;
}
