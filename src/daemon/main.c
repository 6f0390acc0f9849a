/* holdfastd - the daemon of a node. See docs/reference/services.md. */
#include <getopt.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>

#include "base/environment.h"
#include "daemon/arguments.h"
#include "daemon/daemon.h"
#include "daemon/join/join.h"
#include "driver/disk/paths_keep.h"

#ifndef HF_VERSION
#define HF_VERSION "0"
#endif

#define LARGE (128 << 10) /* freed blocks of this size are returned to the kernel */

static void print_usage(FILE *out)
{
    (void)fputs("usage: holdfastd [OPTIONS]\n"
                "The Holdfast cluster daemon. systemd starts it on every node.\n",
                out);
#define USAGE_LINE(letter, name, value, text, fallback)                                            \
    (void)fprintf(out, "  %-16s %s (%s)\n", "--" name " " value, text, fallback);
    HF_DAEMON_ARGUMENTS(USAGE_LINE)
#undef USAGE_LINE
    (void)fputs("  --help, --version\n", out);
}

/* udev calls this before multipathd sees the path. */
static int new_path(const char *name)
{
    int r = hf_path_new(name);
    if (r < 0)
        (void)fprintf(stderr, "holdfastd: cannot register the reservation key on path %s: %s\n",
                      name, strerror(-r));
    return r < 0;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
#define OPTION(letter, name, value, text, fallback) {name, required_argument, NULL, letter},
        HF_DAEMON_ARGUMENTS(OPTION)
#undef OPTION
            {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'v'},
        {NULL, 0, NULL, 0},
    };
    const char *state = HF_DAEMON_STATE, *socket = HF_CONTROL_SOCKET;
    const char *node = HF_NODE_FILE_PATH, *watchdog = HF_DAEMON_WATCHDOG;
    int option;
    if (argc == 3 && strcmp(argv[1], "--new-path") == 0)
        return new_path(argv[2]);
    hf_join_child_main(argv[0]);
    hf_environment_clean();
    /* Workers connect as a database's user, who cannot read root's files. */
    (void)unsetenv("HOME");
    while ((option = getopt_long(argc, argv, "hv", options, NULL)) != -1) {
        switch (option) {
        case 's':
            state = optarg;
            break;
        case 'c':
            socket = optarg;
            break;
        case 'n':
            node = optarg;
            break;
        case 'w':
            watchdog = optarg;
            break;
        case 'h':
            print_usage(stdout);
            return 0;
        case 'v':
            (void)puts("holdfastd " HF_VERSION);
            return 0;
        default:
            print_usage(stderr);
            return 2;
        }
    }
    if (optind != argc) {
        print_usage(stderr);
        return 2;
    }
    /* The daemon must not be swapped out when memory is low. */
    (void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
    /* Otherwise malloc would retain large freed blocks. */
    (void)mallopt(M_MMAP_THRESHOLD, LARGE);
    int rc = hf_daemon_run(state, socket, node, watchdog);
    return rc < 0 ? 1 : rc;
}
