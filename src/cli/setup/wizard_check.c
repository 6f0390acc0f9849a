#include "cli/setup/wizard_check.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/name.h"
#include "base/pages.h"
#include "cli/setup/ask.h"
#include "config/config.h"

/* "setup:7:3: instance pg1: disks.mount ... is wrong.\n  Write it so." without its place, in one
 * line. */
static void copy_fault(const char *text, char *why, size_t room)
{
    const char *at = strstr(text, ": ");
    const char *what = at ? strstr(at + 2, ": ") : NULL;
    at = at && strncmp(at + 2, "instance ", 9) == 0 && what ? what + 2 : at ? at + 2 : text;
    size_t length = 0;
    for (; *at && length + 1 < room; at++)
        if (*at != '\n' && !(*at == ' ' && at[1] == ' '))
            why[length++] = *at;
    why[length] = '\0';
}

static bool is_about(const char *text, const char *name)
{
    char instance[HF_NAME_MAX + 16];
    (void)snprintf(instance, sizeof(instance), "instance %.63s", name);
    const char *at = strstr(text, instance);
    if (at && !strchr("abcdefghijklmnopqrstuvwxyz0123456789_-", at[strlen(instance)]))
        return true;
    return strcmp(name, "witness") == 0 && strstr(text, "witness");
}

bool hf_wizard_fits(const struct hf_spec *spec, const char *name, char *why, size_t room)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_spec *read = hf_pages_calloc(sizeof(*read));
    struct hf_config_errors *errors = calloc(1, sizeof(*errors));
    bool fits = true;
    hf_strbuf_init(&text);
    if (read && errors && hf_config_write(spec, &text) == 0)
        (void)hf_config_parse("setup", text.data, text.length, NULL, read, errors);
    /* The last one: a data directory stands before the mount point that makes it wrong. */
    for (unsigned e = errors ? errors->count : 0; e-- > 0 && fits;) {
        fits = !is_about(errors->items[e].text, name);
        if (!fits)
            copy_fault(errors->items[e].text, why, room);
    }
    free(errors);
    free(read);
    return fits;
}

bool hf_wizard_are_names(void *user, const char *value, char *why, size_t room)
{
    char words[HF_ASK_VALUE_MAX], *rest = NULL;
    struct hf_error error = {""};
    int rc = 0;
    (void)user;
    (void)snprintf(words, sizeof(words), "%s", value);
    for (char *at = strtok_r(words, " ,", &rest); at && rc == 0; at = strtok_r(NULL, " ,", &rest))
        rc = hf_name_check("name", at, HF_NAME_MAX, &error);
    (void)snprintf(why, room, "%s", error.text);
    return rc == 0;
}
