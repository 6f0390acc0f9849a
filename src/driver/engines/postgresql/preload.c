/*
 * preload.c - loads the module holdfast_commit beside the user's libraries.
 *
 * Normal sequence: `postgres -C` prints the user's shared_preload_libraries, wherever they are set.
 * The command line gets that list and the module, so no file that a replica or a backup copies
 * names the module.
 * Failure modes: the module is not installed, or the list cannot be read -> the server starts
 * without it, which copy_audit.c reports; the server rejects the module -> start.c unloads it.
 */
#include "driver/engines/postgresql/preload.h"

#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/cut.h"
#include "base/theirs.h"

/* engine.settings use the form `-c NAME=VALUE`, which reload.c compares. */
#define OPTION "--shared_preload_libraries="
#define ASK_MS 10000U
#define TEXT_MAX 8192U

const char *hf_postgresql_module_directory = "/usr/local/lib/holdfast";

bool hf_postgresql_find_module(const struct hf_driver_engine *engine, unsigned version,
                               char ret[PATH_MAX])
{
    hf_postgresql_library(engine, version, HF_MODULE ".so", ret, PATH_MAX);
    if (hf_theirs_access(engine->user, ret, R_OK) == 0)
        return true;
    hf_cut(ret, PATH_MAX, "%s/postgresql-%u/" HF_MODULE ".so", hf_postgresql_module_directory,
           version);
    return hf_theirs_access(engine->user, ret, R_OK) == 0;
}

/* Returns the list within text, or NULL. It is the last line, because warnings come first. */
static const char *ask_libraries(const struct hf_server_command *server, const char *user,
                                 char text[TEXT_MAX])
{
    struct hf_server_command command = {0};
    bool fits = true;
    for (size_t a = 0; a < server->count; a++)
        fits = fits && hf_server_add(&command, "%s", server->argv[a]);
    if (!fits || !hf_server_add(&command, "-Cshared_preload_libraries") ||
        hf_server_ask_program(&command, user, hf_monotonic_ms() + ASK_MS, text, TEXT_MAX) != 0)
        return NULL;
    size_t length = strlen(text);
    if (!length || length + 1 >= TEXT_MAX)
        return NULL;
    do
        text[--length] = '\0';
    while (length && text[length - 1] == ' ');
    const char *line = strrchr(text, '\n');
    line = line ? line + 1 : text;
    return line + strspn(line, " ");
}

/* Otherwise each reload would log that the list in postgresql.conf needs a restart. */
static void repeat_in_options(const struct hf_driver_request *request,
                              const struct hf_process_user *user, const char *list)
{
    struct hf_strbuf HF_STRBUF_CLEANUP text;
    struct hf_error error;
    char directory[HF_DRIVER_PATH_MAX], options[TEXT_MAX];
    hf_strbuf_init(&text);
    if (!request->engine.reloads ||
        hf_server_directory(request->instance, directory, sizeof(directory)) < 0 ||
        hf_server_read_file(user->name, directory, HF_OPTIONS_FILE, options, sizeof(options)) < 0)
        return;
    hf_strbuf_addf(&text, "%sshared_preload_libraries = ", options);
    if (hf_postgresql_add_quoted(&text, list, &error) == 0 && hf_strbuf_ok(&text))
        (void)hf_server_write_own(request->instance, user, HF_OPTIONS_FILE, &text);
}

void hf_postgresql_preload(const struct hf_driver_request *request,
                           const struct hf_process_user *user, struct hf_server_command *command)
{
    char module[PATH_MAX], text[TEXT_MAX];
    (void)hf_postgresql_unload(command);
    unsigned version = 0;
    if (request->copy.role == HF_COPY_NONE ||
        hf_postgresql_read_version(&request->engine, &version) < 0 ||
        !hf_postgresql_find_module(&request->engine, version, module))
        return;
    const char *libraries = ask_libraries(command, user->name, text);
    if (libraries &&
        hf_server_add(command, OPTION "%s%s\"%s\"", libraries, libraries[0] ? "," : "", module))
        repeat_in_options(request, user, command->argv[command->count - 1] + strlen(OPTION));
}

bool hf_postgresql_unload(struct hf_server_command *command)
{
    size_t count = command->count;
    command->count = 0;
    for (size_t a = 0; a < count; a++) {
        if (strncmp(command->argv[a], OPTION, strlen(OPTION)) != 0)
            command->argv[command->count++] = command->argv[a];
    }
    command->argv[command->count] = NULL;
    return command->count < count;
}
