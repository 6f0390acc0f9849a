/*
 * slips.c - what a start of MariaDB ends at after it has read its settings
 * (engines/server/slips.h).
 *
 * Happy path: the help of its program ends with a table of all values as a start would have them.
 * Failure modes: one is not in that table -> nothing is said of it.
 */
#include "driver/engines/server/slips.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/size.h"
#include "driver/engines/mariadb/mariadb.h"
#include "driver/engines/server/needs.h"

struct next {
    struct hf_slips slips;
    const char *table;
    char value[PATH_MAX];
};

/* It lasts until the next call; "" = it has none. */
static char *value(struct next *next, const char *name)
{
    char begin[64];
    (void)snprintf(begin, sizeof(begin), "\n%s ", name);
    const char *at = strstr(next->table, begin);
    at = at ? at + strlen(begin) : "";
    at += strspn(at, " ");
    (void)snprintf(next->value, sizeof(next->value), "%.*s",
                   *at == '(' ? 0 : (int)strcspn(at, "\n"), at); /* (No default value) */
    return next->value;
}

static void rights(struct next *next)
{
    static const char *const files[][2] = {{"ibdata1", "innodb-data-home-dir"},
                                           {"ib_logfile0", "innodb-log-group-home-dir"}};
    if (!hf_slips_own(&next->slips, ""))
        return;
    for (size_t f = 0; f < sizeof(files) / sizeof(files[0]); f++)
        if (!value(next, files[f][1])[0])
            (void)hf_slips_own(&next->slips, files[f][0]);
    (void)hf_slips_own(&next->slips, "aria_log_control");
    (void)hf_slips_need(&next->slips, "the database", "mysql", X_OK);
}

static bool need(struct next *next, const char *name)
{
    return hf_slips_need(&next->slips, name, value(next, name), R_OK);
}

static void keys(struct next *next)
{
    char key[PATH_MAX];
    if (strcmp(value(next, "ssl"), "TRUE") != 0 || !need(next, "ssl-cert") ||
        !need(next, "ssl-key") || !need(next, "ssl-ca"))
        return;
    (void)snprintf(key, sizeof(key), "%s", value(next, "ssl-key"));
    hf_slips_certificate(&next->slips, "ssl-cert", value(next, "ssl-cert"), key);
}

static void folders(struct next *next)
{
    if (!strchr(value(next, "tmpdir"), ':')) /* of several, a start may not come by each */
        (void)hf_slips_need(&next->slips, "tmpdir", next->value, W_OK | X_OK);
    char *name = strrchr(value(next, "log-bin"), '/');
    if (!name)
        return;
    *name = '\0';
    (void)hf_slips_need(&next->slips, "log-bin", next->value, W_OK | X_OK);
}

void hf_mariadb_slips(const struct hf_driver_request *request, const char *help,
                      struct hf_strbuf *out)
{
    struct next next = {.table = strstr(help, "\nVariables (--variable-name=value)")};
    if (!hf_slips_begin(&next.slips, request, out))
        return;
    if (strstr(help, "Failed to normalize the argument for --secure-file-priv")) /* a "warning" */
        hf_strbuf_add(out, "the directory in secure-file-priv does not exist\n");
    if (!next.table)
        return;
    rights(&next);
    folders(&next);
    (void)need(&next, "init-file");
    keys(&next);
    if (value(&next, "innodb-buffer-pool-size-max")[0]) /* older ones ask for it in pieces */
        hf_server_need_memory("innodb-buffer-pool-size",
                              hf_size_parse(value(&next, "innodb-buffer-pool-size"), 1), out);
}
