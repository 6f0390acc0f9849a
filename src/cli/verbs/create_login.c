/*
 * create_login.c - creates the application's database and login once the instance is online.
 *
 * The work is a job of holdfast-ship on the primary's node, which receives only a hash of the
 * password. A generated password is printed before the login is created, so that an interrupted
 * command leaves no login with an unknown password.
 */
#include "cli/verbs/create_login.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/cut.h"
#include "cli/backup/backup.h"
#include "cli/endpoint/endpoint.h"
#include "cli/read_file.h"
#include "cli/result.h"

#define VERB "create"
#define GENERATED_LENGTH 26U /* 130 bits */

static bool is_text(const char *text, size_t length, size_t most)
{
    json_auto_t *utf8 = json_stringn(text, length);
    for (size_t n = 0; n < length; n++)
        if (iscntrl((unsigned char)text[n]))
            return false;
    return utf8 && length > 0 && length <= most;
}

static int check_name(const char *option, const char *name)
{
    if (is_text(name, strlen(name), HF_NAME_MAX - 1) && name[0] != ' ' &&
        name[strlen(name) - 1] != ' ')
        return HF_EXIT_OK;
    return hf_answer_usage(VERB,
                           "%s must be 1 to %u bytes of UTF-8, without control characters or "
                           "surrounding spaces",
                           option, HF_NAME_MAX - 1);
}

static int read_password(struct hf_create_login *login)
{
    size_t size = 0;
    char *text = hf_read_file(VERB, login->password_file, &size, "nothing was changed.\n");
    if (!text)
        return HF_EXIT_FILE;
    size_t length = size;
    while (length > 0 && (text[length - 1] == '\n' || text[length - 1] == '\r'))
        length--;
    bool good = is_text(text, length, HF_LOGIN_PASSWORD_MAX);
    if (good)
        memcpy(login->password, text, length);
    else
        (void)hf_backup_fail(VERB,
                             "%s must contain only the password: one line of 1 to %u bytes of "
                             "UTF-8, without control characters",
                             hf_read_file_name(login->password_file), HF_LOGIN_PASSWORD_MAX);
    explicit_bzero(text, size);
    free(text);
    return good ? HF_EXIT_OK : HF_EXIT_FILE;
}

/* The characters need no quoting in a URL, a shell or a configuration file. */
static int generate_password(struct hf_create_login *login)
{
    static const char letters[] = "abcdefghijkmnpqrstuvwxyz23456789";
    if (getrandom(login->password, GENERATED_LENGTH, 0) != GENERATED_LENGTH)
        return hf_backup_fail(VERB, "cannot generate a password: %s", strerror(errno));
    for (unsigned n = 0; n < GENERATED_LENGTH; n++)
        login->password[n] = letters[(unsigned char)login->password[n] % (sizeof(letters) - 1)];
    return HF_EXIT_OK;
}

int hf_create_login_prepare(struct hf_create_login *login, const struct hf_options *options)
{
    const char *file = login->password_file;
    if (!login->database)
        return login->user || file
                   ? hf_answer_usage(VERB, "--user and --password-file require --database")
                   : HF_EXIT_OK;
    if (options->no_wait)
        return hf_answer_usage(VERB, "--database needs a running server; omit --no-wait");
    if (file && strcmp(file, "-") == 0 && strcmp(options->arguments[1], "-") == 0)
        return hf_answer_usage(VERB, "FILE and --password-file cannot both be standard input");
    if (!login->user)
        login->user = login->database;
    int code = check_name("--database", login->database);
    if (code == HF_EXIT_OK)
        code = check_name("--user", login->user);
    if (code != HF_EXIT_OK)
        return code;
    if (strncmp(login->user, "holdfast_", strlen("holdfast_")) == 0 ||
        strncmp(login->user, "pg_", strlen("pg_")) == 0 || strcmp(login->user, "public") == 0)
        return hf_answer_usage(VERB, "public and logins that begin with holdfast_ or pg_ are "
                                     "reserved; choose another name with --user");
    login->result = json_pack("{s:s, s:s, s:n, s:n}", "database", login->database, "user",
                              login->user, "password", "connection");
    return file ? read_password(login) : generate_password(login);
}

/* Without a hash, the job only reports what is missing. */
static int ask_primary(const struct hf_create_login *login, struct hf_backup_cluster *cluster,
                       const char *instance, const char *hash, json_t *ret)
{
    json_auto_t *request = json_pack("{s:s, s:s, s:s*}", "database", login->database, "user",
                                     login->user, "hash", hash);
    return hf_backup_on_primary(
        cluster, (struct hf_backup_step){.word = "login", .instance = instance, .request = request},
        ret);
}

static void announce(struct hf_create_login *login, const struct hf_provision *job,
                     const json_t *missing)
{
    bool user = hf_json_bool(missing, "user"), database = hf_json_bool(missing, "database");
    bool grant = hf_json_bool(missing, "grant");
    if (user)
        (void)hf_provision_step(job, "login", "create the login %s", login->user);
    if (database || grant)
        (void)hf_provision_step(job, "database", "%s the database %s %s %s",
                                database ? "create" : "grant", login->database,
                                database ? "for" : "to", login->user);
    if (!user && login->changes)
        (void)hf_provision_step(job, "warning", "warning: the login %s keeps its password",
                                login->user);
}

static int add_missing(struct hf_create_login *login, struct hf_backup_cluster *cluster,
                       const struct hf_provision *job, bool new_user)
{
    struct hf_strbuf HF_STRBUF_CLEANUP hash;
    json_auto_t *added = json_object();
    bool shown = new_user && !login->password_file;
    hf_strbuf_init(&hash);
    job->engine->hash_password(login->password, &hash);
    if (!hash.length || !hf_strbuf_ok(&hash))
        return hf_backup_fail(VERB, "cannot compute the hash of the password");
    if (shown) {
        (void)json_object_set_new(login->result, "password", json_string(login->password));
        if (!cluster->options->json)
            (void)printf("Password of %s (shown only once): %s\n", login->user, login->password);
        (void)fflush(stdout);
    }
    int code = ask_primary(login, cluster, job->target.instance, hash.data, added);
    if (code == HF_EXIT_OK && new_user && !hf_json_bool(added, "user"))
        return hf_backup_fail(VERB, "another session has just created %s, with its own password",
                              login->user);
    if (code == HF_EXIT_OK) {
        hf_result_changed();
    } else if (shown) {
        (void)fputs("  Keep the password. It is valid unless a repeated command shows a new one.\n",
                    stderr);
        if (cluster->options->json)
            (void)json_dumpf(login->result, stdout, JSON_INDENT(2));
    }
    return code;
}

static void describe_connection(struct hf_create_login *login, const struct hf_spec *spec,
                                const char *instance)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_database_spec database = {0};
    size_t count = 0;
    struct hf_endpoint *list = hf_endpoints(spec, instance, &count);
    hf_strbuf_init(&text);
    if (!list)
        return;
    hf_cut(database.name, sizeof(database.name), "%s", login->database);
    list->database = &database;
    if (!hf_endpoint_string(list, hf_driver_first(list->instance), &text))
        (void)json_object_set_new(login->result, "connection", json_string(text.data));
    free(list);
}

int hf_create_login_run(struct hf_create_login *login, const struct hf_options *options,
                        const struct hf_provision *job, bool exists)
{
    struct hf_backup_cluster HF_BACKUP_CLEANUP cluster = {.verb = VERB, .options = options};
    json_auto_t *missing = json_pack("{s:b, s:b}", "user", true, "database", true);
    if (!login->database)
        return HF_EXIT_OK;
    int code = exists ? hf_backup_open(&cluster) : HF_EXIT_OK;
    if (code == HF_EXIT_OK && exists)
        code = ask_primary(login, &cluster, job->target.instance, NULL, missing);
    if (code != HF_EXIT_OK)
        return code;
    login->changes = hf_json_bool(missing, "user") || hf_json_bool(missing, "database") ||
                     hf_json_bool(missing, "grant");
    announce(login, job, missing);
    if (options->dry_run)
        return HF_EXIT_OK;
    describe_connection(login, cluster.spec, job->target.instance);
    return login->changes ? add_missing(login, &cluster, job, hf_json_bool(missing, "user"))
                          : HF_EXIT_OK;
}

void hf_create_login_release(struct hf_create_login *login)
{
    explicit_bzero(login->password, sizeof(login->password));
    json_decref(login->result);
}
