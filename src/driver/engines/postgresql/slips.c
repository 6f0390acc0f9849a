/*
 * slips.c - what a start of PostgreSQL ends at after it has read its settings, where `postgres -C`
 * has ended already (engines/server/slips.h).
 *
 * Happy path: the running server reads its files anew and tells what they say; the instance's
 * settings win over that. Failure modes: it tells nothing -> only its data's rights are looked at.
 */
#include "driver/engines/server/slips.h"
#include "base/theirs.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "driver/engines/postgresql/postgresql.h"
#include "driver/engines/server/needs.h"

const char hf_postgresql_next_values[] =
    "SELECT pg_catalog.concat('=', s.name, ' ', coalesce(f.setting, s.boot_val, s.setting)) FROM "
    "pg_catalog.pg_settings s LEFT JOIN (SELECT DISTINCT ON (1) pg_catalog.lower(name) AS name, "
    "setting FROM pg_catalog.pg_file_settings WHERE sourcefile NOT LIKE '%/" HF_SETTINGS_FILE "' "
    "AND sourcefile NOT LIKE '%/" HF_OPTIONS_FILE "' "
    "ORDER BY 1, seqno DESC) f USING (name) WHERE s.name "
    "IN ('shared_preload_libraries', 'dynamic_library_path', 'ssl', 'ssl_cert_file', "
    "'ssl_key_file', 'ssl_ca_file', 'hba_file', 'wal_level', 'max_wal_senders', 'archive_mode', "
    "'max_connections', 'superuser_reserved_connections', 'shared_buffers', 'block_size', "
    "'huge_pages', 'reserved_connections') UNION "
    "ALL SELECT pg_catalog.concat('=', slot_type, '_slot ', slot_name) FROM "
    "pg_catalog.pg_replication_slots WHERE NOT temporary";

struct next {
    struct hf_slips slips;
    const char *said;
    unsigned version;
    char value[HF_DRIVER_SETTINGS_MAX];
};

/* It lasts until the next call. What a profile states as well is not on the command line. */
static char *value(struct next *next, const char *name)
{
    const struct hf_driver_engine *engine = next->slips.engine;
    char begin[64];
    (void)snprintf(begin, sizeof(begin), "=%s ", name);
    const char *at = strstr(next->said, begin);
    at = at ? at + strlen(begin) : "";
    (void)snprintf(next->value, sizeof(next->value), "%.*s", (int)strcspn(at, "\n"), at);
    if (hf_postgresql_find_setting(engine->degraded, name, NULL, 0) == 0)
        (void)hf_postgresql_find_setting(engine->settings, name, next->value, sizeof(next->value));
    return next->value;
}

static long number(struct next *next, const char *name)
{
    return strtol(value(next, name), NULL, 0);
}

/* on, true, yes, 1, always, or how they begin. */
static bool is_on(struct next *next, const char *name)
{
    const char *text = value(next, name);
    return strcasecmp(text, "on") == 0 || (text[0] && strchr("tTyY1aA", text[0]));
}

/* ---- Files ---- */

static void rights(const struct hf_slips *slips)
{
    static const char *const written[] = {"", "PG_VERSION", "global/pg_control", "pg_wal"};
    const char *data = slips->engine->data;
    struct stat found;
    if (hf_theirs_stat(slips->user.name, data, &found) < 0)
        return;
    if (found.st_uid != slips->user.uid) {
        hf_strbuf_addf(slips->out, "the data directory %s has the wrong owner (chown -R %s)\n",
                       data, slips->user.name);
        return;
    }
    if (found.st_mode & (S_IWGRP | S_IRWXO))
        hf_strbuf_addf(slips->out,
                       "the data directory %s is accessible to other users (chmod 700)\n", data);
    for (size_t w = 0; w < sizeof(written) / sizeof(written[0]); w++)
        (void)hf_slips_own(slips, written[w]);
}

static void library(const struct next *next, const char *name)
{
    char path[PATH_MAX + 4];
    bool own = strncmp(name, "$libdir/", 8) == 0;
    hf_slips_path(&next->slips, name, path);
    const char *user = next->slips.user.name;
    if (hf_theirs_access(user, path, F_OK) < 0 && (own || !strchr(name, '/')))
        hf_postgresql_library(next->slips.engine, next->version, own ? name + 8 : name, path,
                              PATH_MAX);
    struct stat found;
    if (hf_theirs_stat(user, path, &found) < 0 || S_ISDIR(found.st_mode))
        memcpy(path + strlen(path), ".so", 4);
    (void)hf_slips_need(&next->slips, "shared_preload_libraries", path, R_OK);
}

/* In double quotes a comma is part of the name: ALTER SYSTEM makes that of 'a,b'. */
static void libraries(struct next *next)
{
    bool usual = strcmp(value(next, "dynamic_library_path"), "$libdir") == 0;
    char *rest = value(next, "shared_preload_libraries");
    while (rest && *(rest += strspn(rest, ", \t"))) {
        bool quoted = *rest == '"';
        rest += quoted;
        char *name = strsep(&rest, quoted ? "\"" : ",");
        for (size_t n = strlen(name); !quoted && n > 0 && strchr(" \t", name[n - 1]);)
            name[--n] = '\0';
        if (!name[0])
            hf_strbuf_add(next->slips.out, "shared_preload_libraries has an empty name, \"\"\n");
        else if (usual || strchr(name, '/'))
            library(next, name);
    }
}

static bool need(struct next *next, const char *name)
{
    return hf_slips_need(&next->slips, name, value(next, name), R_OK);
}

static void keys(struct next *next)
{
    char path[PATH_MAX];
    if (!is_on(next, "ssl") || !need(next, "ssl_cert_file") || !need(next, "ssl_ca_file") ||
        !need(next, "ssl_key_file"))
        return;
    hf_slips_path(&next->slips, value(next, "ssl_key_file"), path);
    if (hf_server_is_open_key("ssl_key_file", path, &next->slips.user))
        hf_strbuf_addf(next->slips.out,
                       "ssl_key_file %s is accessible to other users (chmod 600)\n", path);
    hf_slips_certificate(&next->slips, "ssl_cert_file", value(next, "ssl_cert_file"), path);
}

/* ---- Values ---- */

static void contradictions(struct next *next)
{
    struct hf_strbuf *out = next->slips.out;
    bool minimal = strcasecmp(value(next, "wal_level"), "minimal") == 0;
    bool logical = strcasecmp(value(next, "wal_level"), "logical") == 0;
    if (minimal && number(next, "max_wal_senders") > 0)
        hf_strbuf_add(out, "wal_level = minimal needs max_wal_senders = 0\n");
    if (minimal && is_on(next, "archive_mode"))
        hf_strbuf_add(out, "wal_level = minimal needs archive_mode = off\n");
    if ((!logical && value(next, "logical_slot")[0]) ||
        (minimal && value(next, "physical_slot")[0]))
        hf_strbuf_addf(out, "wal_level is too low for the replication slot %s\n", next->value);
    long reserved = number(next, "superuser_reserved_connections");
    long more = number(next, "reserved_connections"); /* from version 16 on */
    if ((double)reserved + (double)more >= strtod(value(next, "max_connections"), NULL))
        hf_strbuf_addf(out, "superuser_reserved_connections%s must be less than max_connections\n",
                       more ? " plus reserved_connections" : "");
}

static void memory(struct next *next)
{
    struct hf_postgresql_memory asked = {.block = (double)number(next, "block_size")};
    (void)snprintf(asked.buffers, sizeof(asked.buffers), "%.31s", value(next, "shared_buffers"));
    (void)snprintf(asked.connections, sizeof(asked.connections), "%.31s",
                   value(next, "max_connections"));
    (void)snprintf(asked.huge_pages, sizeof(asked.huge_pages), "%.31s", value(next, "huge_pages"));
    hf_postgresql_need_memory(&asked, next->slips.out);
}

void hf_postgresql_slips(const struct hf_driver_request *request, const char *said,
                         struct hf_strbuf *out)
{
    struct next next = {.said = said};
    if (!hf_slips_begin(&next.slips, request, out))
        return;
    int r = hf_postgresql_read_version(&request->engine, &next.version);
    if (r == 0 || r == -EACCES)
        rights(&next.slips);
    if (r < 0 || !said[0])
        return;
    (void)need(&next, "hba_file");
    libraries(&next);
    keys(&next);
    contradictions(&next);
    memory(&next);
}
