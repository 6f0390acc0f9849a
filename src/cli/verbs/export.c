/* export.c - holdfast export: prints the running configuration, or the one in a repository. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "cli/answer.h"
#include "cli/backup/backup.h"
#include "cli/options.h"
#include "cli/verbs.h"
#include "config/translate.h"
#include "driver/ship/access.h"
#include "ship/configuration.h"

#define VERB "export"

struct repository {
    const char *location, *key, *credentials, *endpoint;
};

/* As in backup.repository, but a directory may be relative. */
static struct hf_ship_path folder_of(const char *location)
{
    char real[PATH_MAX];
    location += strspn(location, " \t");
    struct hf_ship_path folder = hf_ship_path("%s", location);
    for (size_t n = strlen(folder.text); n > 1 && strchr("/ \t\r\n", folder.text[n - 1]); n--)
        folder.text[n - 1] = '\0';
    if (folder.text[0] == '/' || folder.text[strcspn(folder.text, ":/")] == ':')
        return folder;
    return hf_ship_path("%s/%s", realpath(".", real) ? real : "", folder.text);
}

static int print(const char *text, bool manual_names)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    if (manual_names)
        hf_config_translate(text, HF_NAMES_MANUAL, &out);
    else
        hf_strbuf_add(&out, text);
    return hf_answer_print(&out);
}

static int print_saved(const struct repository *from, bool manual_names)
{
    struct hf_ship ship;
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    json_auto_t *order =
        json_pack("{s:s, s:s*, s:s*, s:s*}", "folder", folder_of(from->location).text, "key",
                  from->key, "credentials", from->credentials, "endpoint", from->endpoint);
    if (!order || !from->location[0] || strpbrk(hf_json_text(order, "endpoint"), " \t\r\n"))
        return hf_answer_usage(VERB, "an option value is empty or invalid");
    hf_access_load(order);
    hf_ship_init(&ship, order);
    int r = hf_configuration_fetch(&ship, &out);
    if (r == -ENODATA)
        (void)fprintf(stderr, "holdfast " VERB ": warning: %s. Read it before you apply it\n",
                      ship.error.text);
    else if (r < 0)
        return hf_backup_fail(VERB, "%s", ship.error.text);
    return manual_names && hf_strbuf_ok(&out) ? print(out.data, true) : hf_answer_print(&out);
}

int verb_export(int argc, char **argv)
{
    struct hf_options options;
    struct repository from = {0};
    bool manual_names = false;
    const struct hf_own_option own[] = {{"manual-names", &manual_names, NULL},
                                        {"from", NULL, &from.location},
                                        {"key", NULL, &from.key},
                                        {"credentials", NULL, &from.credentials},
                                        {"endpoint", NULL, &from.endpoint},
                                        {0}};
    json_t *reply = NULL;
    int code = hf_options_parse_own(argc, argv, 0, own, 0, 0, "", &options);
    if (code == HF_EXIT_OK && from.location)
        return print_saved(&from, manual_names);
    if (code == HF_EXIT_OK && (from.key || from.credentials || from.endpoint))
        return hf_answer_usage(VERB, "--key, --credentials and --endpoint require --from");
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &reply);
    if (code != HF_EXIT_OK)
        return code;
    code = print(hf_json_text(json_object_get(reply, "data"), "text"), manual_names);
    json_decref(reply);
    return code;
}
