/* Who this node is, from the kernel's command line or, native, this program's: words hf.key=value.
 *
 * Failure: a missing name means that the lab and this program do not fit; pid 1 then gives up. */
#include "node.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void take_word(struct identity *self, const char *key, const char *value)
{
    if (strcmp(key, "hf.lab") == 0)
        snprintf(self->lab, sizeof self->lab, "%s", value);
    else if (strcmp(key, "hf.name") == 0)
        snprintf(self->name, sizeof self->name, "%s", value);
    else if (strcmp(key, "hf.modules") == 0)
        snprintf(self->modules, sizeof self->modules, "%s", value);
    else if (strcmp(key, "hf.install") == 0)
        snprintf(self->install, sizeof self->install, "%s", value);
    else if (strcmp(key, "hf.root") == 0)
        snprintf(self->root, sizeof self->root, "%s", value);
    else if (strcmp(key, "hf.folder") == 0)
        snprintf(self->folder, sizeof self->folder, "%s", value);
    else if (strcmp(key, "hf.loops") == 0)
        snprintf(self->loops, sizeof self->loops, "%s", value);
    else if (strcmp(key, "hf.host") == 0)
        self->host = (int)strtol(value, NULL, 10);
    else if (strcmp(key, "hf.nodes") == 0)
        self->nodes = (int)strtol(value, NULL, 10);
    else if (strcmp(key, "hf.paths") == 0)
        self->paths = (int)strtol(value, NULL, 10);
    else if (strcmp(key, "hf.first") == 0)
        self->first = (int)strtol(value, NULL, 10);
    else if (strcmp(key, "hf.arrays") == 0)
        self->arrays = (int)strtol(value, NULL, 10);
    else if (strcmp(key, "hf.luns") == 0)
        self->luns = (int)strtol(value, NULL, 10);
}

static void take(struct identity *self, char *word)
{
    char *equals = strchr(word, '=');

    if (!equals)
        return;
    *equals = 0;
    take_word(self, word, equals + 1);
}

static int complete(struct identity *self)
{
    self->array = strncmp(self->name, "array", strlen("array")) == 0;
    return self->name[0] && self->host > 0 ? 0 : -EINVAL;
}

int identity_read(struct identity *ret)
{
    char line[LAB_TEXT_MAX];
    char *rest = NULL;

    memset(ret, 0, sizeof *ret);
    if (file_read("/proc/cmdline", line, sizeof line) <= 0)
        return -EIO;
    for (char *w = strtok_r(line, " \n", &rest); w; w = strtok_r(NULL, " \n", &rest))
        take(ret, w);
    return complete(ret);
}

int identity_from(char *const *words, struct identity *ret)
{
    memset(ret, 0, sizeof *ret);
    for (; *words; words++)
        take(ret, *words);
    ret->native = true;
    return complete(ret);
}
