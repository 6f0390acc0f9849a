/*
 * run.c - the programs of engines, and people's own commands.
 *
 * They stay in their starter's process group, so that whoever ends a job ends all of it; none but a
 * server that was asked to stay outlives its starter.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/child.h"
#include "base/environment.h"
#include "driver/ship/ship.h"

#define LAST_BYTES 600
#define LAST_LINES 4
#define SHELL "/bin/sh" /* runs only the commands from cluster.yaml */

struct hf_program hf_ship_tool(const struct hf_ship *ship, enum hf_engine_kind kind, unsigned major,
                               const char *name)
{
    struct hf_program recorded =
        hf_program_find(kind, hf_json_text(ship->order, "bindir"), major, name);
    if (recorded.installed)
        return recorded;
    struct hf_program current =
        hf_program_find(kind, hf_json_text(ship->order, "current_bindir"), major, name);
    return current.installed ? current : recorded;
}

static const char *ignore_login_file(void *unused)
{
    (void)unused;
    return setenv(HF_MYSQL_LOGIN_VARIABLE, HF_NO_FILE, 1) < 0 ? "cannot set its environment" : NULL;
}

pid_t hf_ship_start(struct hf_ship *ship, const struct hf_ship_program *program)
{
    size_t count = json_array_size(program->argv);
    const char **argv = calloc(count + 1, sizeof(*argv));
    for (size_t a = 0; argv && a < count; a++)
        argv[a] = json_string_value(json_array_get(program->argv, a));
    bool users_command = argv && argv[0] && strcmp(argv[0], SHELL) == 0;
    const struct hf_child_spec spec = {.argv = argv,
                                       .prepare = users_command ? NULL : ignore_login_file,
                                       .directory = program->folder ? program->folder : "/",
                                       .in = program->in ? program->in : HF_CHILD_NULL,
                                       .out = program->out ? program->out : program->errors,
                                       .err = program->errors,
                                       .flags = program->stays ? HF_CHILD_SESSION : HF_CHILD_TIED};
    struct hf_child child = {0};
    int r = argv && count && program->errors > 0 ? hf_child_spawn(&spec, &child) : -errno;
    pid_t pid = child.pid;
    if (!pid)
        pid = hf_ship_fail(ship, "cannot start a backup or restore command: %s", strerror(-r));
    free(argv);
    json_decref(program->argv);
    return pid;
}

int hf_ship_wait(pid_t pid)
{
    int status = hf_child_wait(&(struct hf_child){.pid = pid}, HF_CHILD_FOREVER);
    return status < 0 ? HF_CHILD_NOT_RUN : status;
}

void hf_ship_last_words(int fd, char *ret, size_t size)
{
    char text[LAST_BYTES + 1];
    off_t end = lseek(fd, 0, SEEK_END);
    ssize_t n = pread(fd, text, LAST_BYTES, end > LAST_BYTES ? end - LAST_BYTES : 0);
    while (n > 0 && text[n - 1] == '\n')
        n--;
    text[n > 0 ? n : 0] = '\0';
    const char *from = text;
    for (int lines = 0; n > 0 && lines < LAST_LINES; n--)
        if (text[n - 1] == '\n') {
            text[n - 1] = '|';
            from = ++lines == LAST_LINES || end > LAST_BYTES ? text + n : from;
        }
    (void)snprintf(ret, size, "%s", from[0] ? from : "no output");
}

static int run_as(struct hf_ship *ship, const char *what, const char *folder, json_t *argv)
{
    char words[LAST_BYTES + 1];
    int said = memfd_create("said", MFD_CLOEXEC);
    pid_t pid = hf_ship_start(
        ship, &(struct hf_ship_program){.argv = argv, .folder = folder, .errors = said});
    int r = pid < 0 ? pid : hf_ship_wait(pid);
    if (r > 0) {
        hf_ship_last_words(said, words, sizeof(words));
        r = hf_ship_fail(ship, "%s exited with status %d: %s", what, r, words);
    }
    if (said >= 0)
        (void)close(said);
    return r;
}

int hf_ship_run(struct hf_ship *ship, const char *folder, json_t *argv)
{
    const char *program = json_string_value(json_array_get(argv, 0));
    return run_as(ship, hf_ship_path("%s", program ? program : "").text, folder, argv);
}

int hf_ship_shell(struct hf_ship *ship, const char *key, const char *folder,
                  const char *const *values)
{
    struct hf_strbuf HF_STRBUF_CLEANUP line;
    hf_strbuf_init(&line);
    for (const char *c = hf_json_text(ship->order, key); *c; c++) {
        const char *const *value = values;
        bool sign = c[0] == '%' && c[1];
        c += sign;
        while (sign && *value && value[0][0] != *c)
            value += 2;
        if (sign && *value)
            hf_strbuf_add(&line, value[1]);
        else
            hf_strbuf_add_bytes(&line, c, 1);
    }
    if (!line.length || !hf_strbuf_ok(&line))
        return hf_ship_fail(ship, "backup.%s is not set in cluster.yaml", key);
    return run_as(ship, hf_ship_path("backup.%s", key).text, folder,
                  json_pack("[s, s, s]", SHELL, "-c", line.data));
}

void hf_ship_quote(const char *text, struct hf_strbuf *out)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-=+:,";
    if (text[0] && !text[strspn(text, plain)]) {
        hf_strbuf_add(out, text);
        return;
    }
    hf_strbuf_add(out, "'");
    for (; *text; text++)
        hf_strbuf_addf(out, "%s%c", *text == '\'' ? "'\\'" : "", *text);
    hf_strbuf_add(out, "'");
}

int hf_ship_start_server(struct hf_ship *ship, json_t *argv, bool stays)
{
    int log = open(hf_ship_path("%s/log", ship->into).text,
                   O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    pid_t pid =
        hf_ship_start(ship, &(struct hf_ship_program){.argv = argv, .errors = log, .stays = stays});
    if (log >= 0)
        (void)close(log);
    ship->server = pid > 0 ? pid : 0;
    return pid < 0 ? pid : 0;
}

bool hf_ship_server_ended(struct hf_ship *ship)
{
    if (hf_child_wait(&(struct hf_child){.pid = ship->server}, 0) != -ETIMEDOUT)
        ship->server = 0;
    return !ship->server;
}

int hf_ship_server_failed(struct hf_ship *ship)
{
    char words[LAST_BYTES + 1];
    int log = open(hf_ship_path("%s/log", ship->into).text, O_RDONLY | O_CLOEXEC);
    hf_ship_last_words(log, words, sizeof(words));
    if (log >= 0)
        (void)close(log);
    return hf_ship_fail(ship, "the restored server exited (see %s/log): %s", ship->into, words);
}
