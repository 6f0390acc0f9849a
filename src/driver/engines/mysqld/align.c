/*
 * align.c - gives a running replica the primary's configuration, for its next start.
 *
 * Normal sequence: a job leaves a request beside the socket. The replica's stream, which has a
 * session on the primary, takes it, saves and replaces my.cnf, installs the primary's plugins, and
 * leaves an answer. The settings check then lists my.cnf as a reason to restart.
 * Failure modes: the replica does not stream -> the job withdraws its request. The server
 * does not start with the new configuration -> the previous one is put back for the next start.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/match.h"
#include "base/theirs.h"
#include "driver/engines/mariadb/copy.h"
#include "driver/engines/mysqld/configuration.h"
#include "driver/engines/server/copy.h"
#include "driver/ship/ship.h"

#define REQUEST "align.request"
#define ANSWER "align.answer"
#define FALLBACK "holdfast.fallback." /* followed by the name of the original file */
#define WAIT_MS 30000U
#define POLL_MS 50U

static struct hf_ship_path directory_of(const char *instance)
{
    struct hf_ship_path directory = {""};
    (void)hf_server_directory(instance, directory.text, sizeof(directory.text));
    return directory;
}

static struct hf_ship_path path_of(const char *instance, const char *name)
{
    return hf_ship_path("%s/%s", directory_of(instance).text, name);
}

/* Consumes the message. */
static int leave(const char *instance, const char *user, const char *name, json_t *message)
{
    struct hf_process_user owner;
    char *text = json_dumps(message, 0);
    json_decref(message);
    int r = text ? hf_process_find_user(user, &owner) : -ENOMEM;
    if (r >= 0)
        r = hf_server_write_own(instance, &owner, name,
                                &(struct hf_strbuf){.data = text, .length = strlen(text)});
    free(text);
    return r;
}

static json_t *take(const char *instance, const char *user, const char *name)
{
    json_t *message = hf_ship_read(user, path_of(instance, name).text);
    (void)(message && hf_theirs_unlink(user, path_of(instance, name).text));
    return message;
}

int hf_mysqld_request_alignment(const char *instance, const char *user, bool force,
                                struct hf_error *ret_text)
{
    uint64_t until_ms = hf_monotonic_ms() + WAIT_MS;
    json_auto_t *answer = NULL;
    json_decref(take(instance, user, ANSWER));
    int r = leave(instance, user, REQUEST,
                  json_pack("{s:b, s:I}", "force", force, "until_ms", (json_int_t)until_ms));
    while (r == 0 && (answer = take(instance, user, ANSWER)) == NULL && hf_left_ms(until_ms))
        hf_process_sleep(hf_monotonic_ms() + POLL_MS);
    json_decref(take(instance, user, REQUEST));
    if (answer)
        hf_error_set(ret_text, "%s", hf_json_text(answer, "text"));
    else
        hf_error_set(ret_text, "%s",
                     r < 0 ? strerror(-r) : "the replica is not replicating from the primary");
    return hf_json_bool(answer, "done") ? 0 : -EIO;
}

static bool exists(const struct hf_driver_request *request, const char *name)
{
    return hf_theirs_access(request->engine.user, path_of(request->instance, name).text, F_OK) == 0;
}

bool hf_mysqld_must_align(const struct hf_driver_request *request)
{
    return exists(request, REQUEST);
}

bool hf_mysqld_is_aligned(const struct hf_driver_request *request)
{
    return exists(request, HF_MYSQLD_ALIGNED);
}

struct alignment {
    struct hf_mariadb *own;
    const struct hf_driver_request *request;
    MYSQL *source;
    struct hf_strbuf left_out;
    struct hf_error error;
};

static bool is_local(const char *statement)
{
    char name[128];
    return sscanf(statement, "SET PERSIST_ONLY %127s", name) == 1 &&
           !hf_mysqld_is_carried(name, NULL);
}

/* Runs the keys or the values of `these` that `those` lacks. */
static void run_missing(struct alignment *a, json_t *these, const json_t *those, bool installs)
{
    for (void *at = json_object_iter(these); at; at = json_object_iter_next(these, at)) {
        const char *install = json_object_iter_key(at);
        const char *statement = installs ? install : json_string_value(json_object_iter_value(at));
        if (json_object_get(those, install) || !statement || is_local(install))
            continue;
        const struct hf_strbuf line = {.data = (char *)statement, .length = strlen(statement)};
        if (!hf_dialect(a->request)->write(a->own, &line))
            hf_mysqld_mention(&a->left_out, statement);
    }
}

/* INSTALL PLUGIN, INSTALL COMPONENT and SET PERSIST are not replicated. Some persisted variables
 * have no option. */
static void copy_installed(struct alignment *a)
{
    const char *query = hf_dialect(a->request)->installed;
    json_auto_t *wanted = hf_mariadb_source_pairs(a->source, query);
    json_auto_t *present = hf_mysqld_own_pairs(a->own, a->request, query);
    if (!wanted || !present)
        return;
    run_missing(a, present, wanted, false);
    run_missing(a, wanted, present, true);
}

void hf_mysqld_install_plugins(struct hf_mariadb *own, const struct hf_driver_request *request,
                               MYSQL *source)
{
    struct alignment a = {.own = own, .request = request, .source = source};
    hf_strbuf_init(&a.left_out);
    copy_installed(&a);
    hf_strbuf_release(&a.left_out);
}

/* The replica's files may have been created with other values than the primary's. */
static bool keep_format(struct alignment *a, json_t *list)
{
    return hf_mysqld_override(
        list, hf_mysqld_own_pairs(a->own, a->request, hf_dialect(a->request)->file_options));
}

static bool is_usable(const struct alignment *a, const json_t *list, const char *name)
{
    const struct hf_driver_engine *engine = &a->request->engine;
    return hf_mysqld_is_usable(engine->user, engine->data, name, hf_mysqld_value(list, name));
}

/* The replica keeps its binary log and other local options. It also keeps its own certificate and
 * other files if its node lacks the primary's. */
static bool keep_local(struct alignment *a, json_t *list)
{
    const char *const *tls = HF_ARGV("ssl_ca", "ssl_cert", "ssl_key");
    struct hf_mysqld_reader reader = hf_mysqld_reader(&a->request->engine);
    json_auto_t *present = hf_mysqld_read_data(&reader, a->request->engine.data);
    bool keeps_tls =
        hf_mysqld_value(present, "ssl_cert") &&
        !(is_usable(a, list, tls[0]) && is_usable(a, list, tls[1]) && is_usable(a, list, tls[2]));
    hf_mysqld_remove(list, "log_bin");
    for (const char *const *name = tls; keeps_tls && *name; name++)
        hf_mysqld_remove(list, *name);
    for (size_t n = 0; n < json_array_size(present); n++) {
        const char *name = hf_mysqld_name_at(present, n);
        bool replaces = !is_usable(a, list, name);
        if (replaces)
            hf_mysqld_remove(list, name);
        if (replaces || (keeps_tls && hf_word_in(strcmp, name, tls)) ||
            strcmp(name, "log_bin") == 0 ||
            !hf_mysqld_is_carried(name, hf_mysqld_value_at(present, n)))
            (void)json_array_append(list, json_array_get(present, n));
    }
    return present != NULL;
}

static bool would_lose_original(const struct alignment *a, const json_t *profile)
{
    return hf_json_bool(profile, "incomplete") && !hf_mysqld_is_incomplete(a->request) &&
           hf_mariadb_has_file(&a->request->engine, "my.cnf");
}

/* A second alignment before a restart keeps the files with which the server has started. An empty
 * file stands for a missing one. */
static bool keep_fallback(struct alignment *a)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    hf_strbuf_init(&text);
    for (const char *const *name = HF_ARGV("my.cnf", hf_dialect(a->request)->persisted_file); *name;
         name++) {
        struct hf_ship_path fallback = hf_ship_path(FALLBACK "%s", *name);
        if (hf_mariadb_has_file(&a->request->engine, fallback.text))
            continue;
        int r = hf_copy_data_read(a->request, *name, &text);
        if (r == 0 || r == -ENOENT)
            r = hf_copy_data_write(a->request, fallback.text, text.length ? text.data : "");
        if (r < 0) {
            hf_error_set(&a->error, "cannot write %s: %s", fallback.text, strerror(-r));
            return false;
        }
    }
    return true;
}

bool hf_mysqld_end_alignment(const struct hf_driver_request *request, bool started)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_error error;
    bool undone = false;
    hf_strbuf_init(&text);
    /* The files may have been edited since, and the start may have failed for another reason. */
    if (!started && (!hf_mariadb_has_file(&request->engine, FALLBACK "my.cnf") ||
                     !hf_mysqld_save_config(request, hf_wall_ms() / 1000, &error)))
        return false;
    for (const char *const *name = HF_ARGV("my.cnf", hf_dialect(request)->persisted_file); *name;
         name++) {
        struct hf_ship_path fallback = hf_ship_path(FALLBACK "%s", *name);
        if (hf_copy_data_read(request, fallback.text, &text) < 0)
            continue;
        if (!started && text.length)
            undone |= hf_copy_data_rename(request, fallback.text, *name) == 0;
        else if (!started)
            undone |= hf_copy_data_remove(request, *name) == 0;
        if (started || !text.length)
            (void)hf_copy_data_remove(request, fallback.text);
    }
    return undone;
}

static bool replace_config(struct alignment *a)
{
    const struct hf_driver_request *request = a->request;
    json_auto_t *list = hf_mysqld_inherit(request, a->source, &a->error);
    if (!list)
        return false;
    hf_error_set(&a->error, "cannot read the replica's settings");
    if (!keep_format(a, list) || !keep_local(a, list) || !keep_fallback(a) ||
        !hf_mysqld_save_config(request, hf_wall_ms() / 1000, &a->error) ||
        !hf_mysqld_write_config(request, list, &a->left_out, &a->error))
        return false;
    (void)leave(request->instance, request->engine.user, HF_MYSQLD_ALIGNED, json_object());
    return true;
}

static bool align(struct alignment *a, bool force)
{
    json_auto_t *profile = hf_mysqld_profile(a->source);
    if (!profile) {
        hf_error_set(&a->error, "the primary has not published its options. Upgrade Holdfast on "
                                "its node first");
        return false;
    }
    if (!force && would_lose_original(a, profile)) {
        hf_error_set(&a->error,
                     "the primary was built by an earlier version of Holdfast, which copied only "
                     "some options, and this replica has a complete my.cnf. Move the instance to "
                     "this replica first, or use --force to keep the primary's settings");
        return false;
    }
    if (!replace_config(a))
        return false;
    copy_installed(a);
    hf_error_set(&a->error, "%s%s",
                 a->left_out.length ? "left out, because this node lacks a file or plugin: " : "",
                 a->left_out.length ? a->left_out.data : "");
    return true;
}

void hf_mysqld_align(struct hf_mariadb *own, const struct hf_driver_request *request, MYSQL *source)
{
    json_auto_t *asked = take(request->instance, request->engine.user, REQUEST);
    if (!hf_left_ms(hf_json_uint(asked, "until_ms"))) /* its job has been killed */
        return;
    struct alignment a = {.own = own, .request = request, .source = source};
    hf_strbuf_init(&a.left_out);
    bool done = align(&a, hf_json_bool(asked, "force"));
    (void)leave(request->instance, request->engine.user, ANSWER,
                json_pack("{s:b, s:o}", "done", done, "text", hf_ship_string(a.error.text)));
    hf_strbuf_release(&a.left_out);
}
