/* common.c - the configuration, errors and output of the backup commands. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/cut.h"
#include "cli/backup/backup.h"
#include "cli/host_name.h"
#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "daemon/words/orders.h"
#include "daemon/words/reply.h"

int hf_backup_cluster_order(const char *verb, const char *file, json_t **ret)
{
    struct hf_spec *spec = NULL;
    json_auto_t *reply = NULL;
    size_t length = 0;
    char *text = file ? hf_read_cluster_file(verb, file, &length, "") : NULL;
    int code = text ? HF_EXIT_OK : HF_EXIT_FILE;
    if (!file)
        code = hf_answer_get(json_pack("{s:s}", "verb", "export"), &reply);
    const char *exported = hf_json_text(json_object_get(reply, "data"), "text");
    if (code == HF_EXIT_UNREACHABLE)
        (void)fprintf(
            stderr, "  If the cluster is not running: holdfast %s --file cluster.yaml ...\n", verb);
    if (code == HF_EXIT_OK)
        code = hf_spec_as_it_is(verb, file ? hf_read_file_name(file) : HF_SPEC_IN_FORCE,
                                file ? text : exported, file ? length : strlen(exported), &spec);
    if (code == HF_EXIT_OK && !spec->cluster.shipping.folder[0]) {
        (void)fprintf(stderr,
                      "holdfast %s: backups require a repository; set backup.repository "
                      "in cluster.yaml\n",
                      verb);
        code = HF_EXIT_REFUSED;
    }
    if (code == HF_EXIT_OK) {
        *ret = hf_order_cluster(spec);
        hf_access_load(*ret);
    }
    free(spec);
    free(text);
    return code;
}

int hf_backup_need_root(const char *verb)
{
    if (geteuid() == 0)
        return HF_EXIT_OK;
    (void)fprintf(stderr, "holdfast %s: only root can read the backups; use sudo\n", verb);
    return HF_EXIT_NOT_PERMITTED;
}

int hf_backup_fail(const char *verb, const char *format, ...)
{
    char line[2 * HF_ERROR_TEXT_MAX];
    va_list args;
    va_start(args, format);
    hf_vcut(line, sizeof(line), format, args);
    va_end(args);
    json_auto_t *text = hf_ship_string(line);
    (void)fprintf(stderr, "holdfast %s: %s\n", verb, json_string_value(text));
    return HF_EXIT_REFUSED;
}

int hf_backup_confirm(const struct hf_backup_cluster *cluster, const char *text)
{
    char answer[16] = "";
    if (!cluster->options->yes || !cluster->options->json)
        (void)fputs(text, stderr);
    if (cluster->options->yes)
        return HF_EXIT_OK;
    if (!cluster->options->json && isatty(STDIN_FILENO)) {
        (void)fputs("Continue? [y/N] ", stderr);
        if (fgets(answer, sizeof(answer), stdin))
            answer[strcspn(answer, " \r\n")] = '\0';
    }
    if (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0)
        return HF_EXIT_OK;
    (void)hf_backup_fail(cluster->verb, "nothing was changed. To confirm, add --yes");
    return HF_EXIT_NOT_CONFIRMED;
}

int hf_backup_print(const struct hf_options *options, bool changes, json_t *data,
                    const struct hf_strbuf *text)
{
    (void)json_object_set(data, "changed", json_boolean(changes && !options->dry_run));
    if (options->dry_run)
        (void)json_object_set(data, "would_change", json_boolean(changes));
    json_auto_t *reply = hf_control_ok(json_incref(data));
    return options->json ? hf_answer_print_json(reply) : hf_answer_print(text);
}

json_t *hf_backup_names(const json_t *order)
{
    json_t *archived = json_object_get(order, "archived");
    json_t *names = json_array();
    for (void *at = json_object_iter(archived); at; at = json_object_iter_next(archived, at))
        hf_ship_add(names, "%s", json_object_iter_key(at));
    return names;
}
