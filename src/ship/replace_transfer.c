/*
 * replace_transfer.c - sends the new data from the member that has built it to its replicas.
 *
 * A replica opens one connection for each thing that it asks for: "record", or a role, whose files
 * come as a tar archive. Before a conversion there are no files yet, so the record only tests the
 * connection and the layout. ROLE.files is the list of the files that a second pass has changed.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/durable_file.h"
#include "driver/disk/stamp.h"
#include "driver/engines/server/transfer.h"
#include "ship/replace.h"

#define RECORD "record"
#define CONNECT_MS 15000U
#define RETRY_MS 20U

static const char *source_address(const struct hf_replacement *job)
{
    return hf_json_text(job->ship->order, "source_address");
}

static int set_key(const struct hf_replacement *job)
{
    struct hf_ship_path label = hf_ship_path(
        "holdfast operation %s %s", hf_json_text(job->ship->order, "operation"), job->ship->name);
    return hf_transfer_key(label.text) ? 0 : hf_ship_fail(job->ship, "cannot read the cluster key");
}

static bool is_upgrade(const struct hf_replacement *job)
{
    return hf_json_is(job->record, "kind", "upgrade");
}

static bool sends_links(const struct hf_replacement *job)
{
    return is_upgrade(job) || hf_json_bool(job->record, "resumed");
}

/* ---- The source ---- */

static json_t *archiver(const struct hf_replacement *job, const struct hf_location *at)
{
    struct hf_ship_path files = hf_location_files(at, hf_json_text(job->record, "source"));
    json_t *argv = json_pack("[s, s, s, s]", "tar", "-cf", "-", "--hard-dereference");
    for (const char *const *name = HF_ARGV(HF_STAMP_FILE, "postmaster.pid", "pg_replslot/*"); *name;
         name++)
        hf_ship_add(argv, "--exclude=%s", *name);
    if (sends_links(job)) {
        hf_ship_add(argv, "--directory=%s", job->work.text);
        hf_ship_add(argv, "%s.links", at->role);
    }
    hf_ship_add(argv, "--directory=%s", files.text);
    if (!sends_links(job)) {
        hf_ship_add(argv, ".");
        return argv;
    }
    for (const char *const *option = HF_ARGV("--no-recursion", "--null", "--verbatim-files-from");
         *option; option++)
        hf_ship_add(argv, "%s", *option);
    hf_ship_add(argv, "--files-from=%s/%s.files", job->work.text, at->role);
    return argv;
}

/* Consumes argv. */
static bool send_output(struct hf_replacement *job, json_t *argv, gnutls_session_t session)
{
    char bytes[HF_TRANSFER_RECORD_BYTES];
    int ends[2];
    ssize_t length = 0;
    if (pipe2(ends, O_CLOEXEC) < 0)
        return false;
    pid_t pid = hf_ship_start(
        job->ship,
        &(struct hf_ship_program){.argv = argv, .out = ends[1], .errors = STDERR_FILENO});
    (void)close(ends[1]);
    while ((length = read(ends[0], bytes, sizeof(bytes))) > 0 &&
           hf_transfer_send(session, bytes, length))
        continue;
    return length == 0 && pid > 0 && hf_ship_wait(pid) == 0;
}

static int answer(void *argument, int fd)
{
    struct hf_replacement *job = argument;
    char wanted[HF_TRANSFER_RECORD_BYTES] = "";
    gnutls_session_t session = hf_transfer_accept(fd);
    (void)signal(SIGCHLD, SIG_DFL);
    if (!session || gnutls_record_recv(session, wanted, sizeof(wanted) - 1) <= 0)
        return 1;
    char *record = strcmp(wanted, RECORD) == 0 ? json_dumps(job->record, JSON_COMPACT) : NULL;
    bool sent = record && hf_transfer_send(session, record, (ssize_t)strlen(record));
    free(record);
    for (size_t n = 0; n < job->count; n++)
        if (strcmp(wanted, job->locations[n].role) == 0)
            sent = send_output(job, archiver(job, &job->locations[n]), session);
        else if (strcmp(wanted, hf_ship_path("%s.files", job->locations[n].role).text) == 0)
            sent = send_output(
                job, json_pack("[s, o]", "cat", json_sprintf("%s/%s", job->work.text, wanted)),
                session);
    return !sent || gnutls_bye(session, GNUTLS_SHUT_WR) < 0;
}

static int serve(struct hf_replacement *job)
{
    int listener = (int)hf_json_int(job->request, "listener");
    (void)signal(SIGCHLD, SIG_IGN);
    for (;;) {
        int fd = hf_child_poll(listener, HF_CHILD_FOREVER) < 0
                     ? -1
                     : accept4(listener, NULL, NULL, SOCK_CLOEXEC);
        const struct hf_child_spec spec = {
            .run = answer, .user = job, .fd = fd, .flags = HF_CHILD_INHERIT | HF_CHILD_TIED};
        if (fd < 0 && errno != ECONNABORTED && errno != EAGAIN)
            return hf_ship_fail(job->ship, "cannot accept a replica's connection: %s",
                                strerror(errno));
        if (fd >= 0) {
            (void)hf_child_spawn(&spec, &(struct hf_child){0});
            (void)close(fd);
        }
    }
}

int hf_replace_serve(struct hf_replacement *job)
{
    json_auto_t *record = hf_replace_read(job, job->work.text);
    json_auto_t *locations = json_deep_copy(json_object_get(record, "locations"));
    json_auto_t *request = json_pack("{s:s}", "action", "replace");
    if (!record)
        return hf_ship_fail(job->ship, "the new data in %s has gone", job->work.text);
    (void)json_object_update(job->record, record);
    if (set_key(job) < 0 || hf_replace_locate(job, request, locations) < 0)
        return -EIO;
    int listener = hf_transfer_socket(source_address(job), HF_TRANSFER_SHARES);
    if (listener < 0)
        return hf_ship_fail(job->ship, "cannot listen on port %u: %s", HF_BACKUP_PORT,
                            strerror(errno));
    hf_ship_set_number(job->request, "listener", (uint64_t)listener);
    return hf_replace_as_user(job, serve);
}

/* ---- A replica ---- */

static int fetch(const struct hf_replacement *job, const char *wanted, int out)
{
    for (uint64_t until_ms = hf_monotonic_ms() + CONNECT_MS;;) {
        int fd = hf_transfer_socket(source_address(job), HF_TRANSFER_CONNECTS);
        const char *problem = fd < 0 ? strerror(errno) : "the TLS handshake failed";
        gnutls_session_t session = fd < 0 ? NULL : hf_transfer_open(fd);
        bool received = session && hf_transfer_send(session, wanted, (ssize_t)strlen(wanted)) &&
                        hf_transfer_receive(session, out);
        if (fd >= 0)
            (void)close(fd);
        if (session) {
            gnutls_deinit(session);
            return received ? 0
                            : hf_ship_fail(job->ship, "the transfer from %s was incomplete",
                                           source_address(job));
        }
        if (!hf_left_ms(until_ms))
            return hf_ship_fail(job->ship, "cannot connect to port %u of %s: %s", HF_BACKUP_PORT,
                                source_address(job), problem);
        hf_process_sleep(hf_monotonic_ms() + RETRY_MS);
    }
}

static int fetch_record(struct hf_replacement *job)
{
    int fd = memfd_create(RECORD, MFD_CLOEXEC);
    int r = fetch(job, RECORD, fd);
    if (r == 0 && (lseek(fd, 0, SEEK_SET) < 0 ||
                   json_object_update_new(job->record, json_loadfd(fd, 0, NULL)) < 0))
        r = hf_ship_fail(job->ship, "%s has sent an unreadable record", source_address(job));
    (void)close(fd);
    return r;
}

static int fetch_files(struct hf_replacement *job, const struct hf_location *at)
{
    char words[HF_ERROR_TEXT_MAX];
    int ends[2];
    int errors = memfd_create("errors", MFD_CLOEXEC);
    if (pipe2(ends, O_CLOEXEC) < 0)
        return hf_ship_fail(job->ship, "cannot create a pipe: %s", strerror(errno));
    struct hf_ship_path to = hf_location_files(at, HF_REPLACE_NEW);
    hf_ship_stage("receiving the files",
                  sends_links(job)
                      ? 0
                      : hf_json_uint(at == job->locations ? job->request : at->about, "bytes"),
                  to.text);
    pid_t pid = hf_ship_start(
        job->ship, &(struct hf_ship_program){
                       .argv = json_pack("[s, s, s, s]", "tar", "--ignore-zeros", "-xpf", "-"),
                       .folder = to.text,
                       .in = ends[0],
                       .errors = errors});
    (void)close(ends[0]);
    int r = pid < 0 ? pid : fetch(job, at->role, ends[1]);
    (void)close(ends[1]);
    if (pid > 0 && hf_ship_wait(pid) != 0) {
        hf_ship_last_words(errors, words, sizeof(words));
        r = hf_ship_fail(job->ship, "cannot receive %s: %s", to.text,
                         r < 0 && strstr(words, "EOF") ? job->ship->error.text : words);
    }
    (void)close(errors);
    return r == 0 && sends_links(job) ? hf_links_make(job, at) : r;
}

/* Only a tablespace that is newer than the new data may exist on one side alone. */
static int compare_layouts(struct hf_replacement *job)
{
    json_t *theirs = json_object_get(job->record, "locations");
    size_t common = 0;
    size_t needed = 0;
    for (void *at = json_object_iter(theirs); at; at = json_object_iter_next(theirs, at))
        needed += !hf_json_bool(json_object_iter_value(at), "abandoned");
    for (size_t n = 1; n < job->count; n++) {
        const json_t *about = json_object_get(theirs, job->locations[n].role);
        json_t *own = json_object_get(job->described, job->locations[n].role);
        if (about && !hf_json_bool(about, "abandoned"))
            common++;
        else if (hf_json_bool(own, "logged"))
            (void)json_object_set(own, "abandoned", json_true());
        else
            needed = SIZE_MAX;
    }
    return common == needed
               ? 0
               : hf_ship_fail(
                     job->ship,
                     "its directories differ from those of the member that built the new data");
}

static int check_caught_up(struct hf_replacement *job)
{
    json_auto_t *own = json_object();
    if (job->shipper->fingerprint(job->ship, job->ship->data, own) < 0)
        return -EIO;
    return json_equal(own, json_object_get(job->record, "before"))
               ? 0
               : hf_ship_fail(job->ship, "the replica has not replayed the primary's last record");
}

/* Makes space for the new versions of the staged files. */
static int remove_changed(struct hf_replacement *job, const struct hf_location *at)
{
    char *name = NULL;
    size_t size = 0;
    FILE *list = fdopen(memfd_create("files", MFD_CLOEXEC), "r");
    if (!list)
        return hf_ship_fail(job->ship, "cannot create a temporary file: %s", strerror(errno));
    int r = fetch(job, hf_ship_path("%s.files", at->role).text, fileno(list));
    bool readable = r == 0 && lseek(fileno(list), 0, SEEK_SET) == 0;
    while (readable && getdelim(&name, &size, '\0', list) > 0)
        (void)unlink(hf_ship_path("%s/%s", hf_links_staged(at).text, name).text);
    free(name);
    (void)fclose(list);
    return r;
}

/* An interrupted attempt may have moved them already. */
static int set_staged_aside(struct hf_replacement *job)
{
    for (const struct hf_location *at = job->locations; at < job->locations + job->count; at++) {
        struct hf_ship_path files = hf_location_files(at, HF_REPLACE_NEW);
        if (access(hf_links_staged(at).text, F_OK) == 0)
            (void)hf_ship_remove(files.text);
        else
            (void)hf_durable_file_rename(files.text, hf_links_staged(at).text);
        if (mkdir(files.text, 0700) < 0)
            return hf_ship_fail(job->ship, "cannot create %s: %s", files.text, strerror(errno));
        if (!hf_json_bool(at->about, "abandoned") && remove_changed(job, at) < 0)
            return -EIO;
    }
    return 0;
}

static int receive(struct hf_replacement *job)
{
    bool keeper = hf_json_is(job->ship->order, "role", "keeper");
    bool staged = hf_json_is(job->record, "state", "staged");
    bool resumed = hf_json_bool(job->record, "resumed");
    bool built = staged || hf_json_is(job->record, "state", "built");
    if (built && is_upgrade(job) && check_caught_up(job) < 0)
        return -EIO;
    if (!built && (job->shipper->connect(job->ship) < 0 ||
                   job->shipper->upgrade->catch_up(job->ship, true) < 0))
        return -EIO;
    if (keeper)
        return 0;
    if (compare_layouts(job) < 0 ||
        (resumed ? set_staged_aside(job) : hf_replace_begin_work(job)) < 0)
        return -EIO;
    for (size_t n = 0; built && n < job->count; n++)
        if (!hf_json_bool(job->locations[n].about, "abandoned") &&
            fetch_files(job, &job->locations[n]) < 0)
            return -EIO;
    hf_ship_set_text(job->record, "source", HF_REPLACE_NEW);
    (void)json_object_update(job->result, json_object_get(job->record, "result"));
    int r = built ? hf_replace_save(job, staged ? "staged" : "built") : 0;
    for (size_t n = 0; resumed && n < job->count; n++)
        (void)hf_ship_remove(hf_links_staged(&job->locations[n]).text);
    return r;
}

int hf_replace_receive(struct hf_replacement *job)
{
    json_auto_t *saved = hf_replace_read(job, job->work.text);
    if (saved && !hf_stage_is_outdated(job, saved))
        return 0;
    if (set_key(job) < 0 || hf_replace_as_user(job, fetch_record) < 0)
        return -EIO;
    const json_t *theirs = json_object_get(job->record, "request");
    for (const char *const *key = HF_ARGV("action", "base", "bytes", "layout"); *key; key++)
        (void)json_object_set(job->request, *key, json_object_get(theirs, *key));
    if (is_upgrade(job))
        hf_ship_set_number(job->request, "bytes", 0);
    if (hf_replace_locate(job, job->request, NULL) < 0 ||
        hf_replace_prepare(job, HF_REPLACE_NEW) < 0)
        return -EIO;
    return hf_replace_as_user(job, receive);
}
