/*
 * elsewhere.c - verbs that need libraries for databases, encryption or XML. To load these takes
 * longer than all that `holdfast status` does, so these verbs are in a program of their own.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/exits.h"
#include "cli/result.h"
#include "cli/verbs.h"

#define NAME "holdfast-all"
#define PATH_ROOM 4096u

/* Side by side where they are built; where it is installed, as seen from bin/. The last is told. */
static const char *const places[] = {NAME, "../libexec/holdfast/" NAME};

static int elsewhere(int argc, char **argv)
{
    char own[PATH_ROOM], path[PATH_ROOM + 64];
    char **words = calloc((size_t)argc + 2, sizeof(*words));
    ssize_t length = readlink("/proc/self/exe", own, sizeof(own) - 1);
    if (length <= 0 || !words) {
        (void)fprintf(stderr, "holdfast: cannot run %s: %s\n", argv[0], strerror(errno));
        free(words);
        return HF_EXIT_REFUSED;
    }
    own[length] = '\0';
    *strrchr(own, '/') = '\0';
    words[0] = (char[]){"holdfast"};
    memcpy(words + 1, argv, (size_t)argc * sizeof(*words));
    hf_result_pass_through();
    for (size_t p = 0; p < sizeof(places) / sizeof(places[0]); p++) {
        (void)snprintf(path, sizeof(path), "%s/%s", own, places[p]);
        (void)execv(path, words);
    }
    (void)fprintf(stderr,
                  "holdfast: the %s command cannot execute %s: %s\n"
                  "  Reinstall Holdfast to restore this program.\n",
                  argv[0], path, strerror(errno));
    free(words);
    return HF_EXIT_REFUSED;
}

/* These definitions keep the linker from taking the real functions out of the library. */
#define IN_MAIN(function)
#define IN_ALL(function)                                                                           \
    int function(int argc, char **argv)                                                            \
    {                                                                                              \
        return elsewhere(argc, argv);                                                              \
    }
#define VERB(name, function, program, ...) IN_##program(function)
#include "cli/verbs.def"
