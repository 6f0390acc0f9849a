#include "driver/engines/ocf/agent.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/roots.h"
#include "driver/process/process.h"

#define LOG_DIRECTORY "/var/log/holdfast"
#define METADATA_MAX 65536u
#define LOG_TAIL 8192
#define OF_CALL 5u /* variables */

const char *hf_ocf_root = "/usr/lib/ocf";

/* Adds "NAME=value". False: no room. */
__attribute__((format(printf, 2, 3))) static bool add(struct hf_ocf_agent *agent,
                                                      const char *format, ...)
{
    va_list args;
    size_t room = sizeof(agent->text) - agent->used;
    if (agent->count >= HF_OCF_ENVIRONMENT_MAX)
        return false;
    va_start(args, format);
    int n = vsnprintf(agent->text + agent->used, room, format, args);
    va_end(args);
    if (n < 0 || (size_t)n >= room)
        return false;
    agent->environment[agent->count++] = agent->text + agent->used;
    agent->environment[agent->count] = NULL;
    agent->used += (size_t)n + 1;
    return true;
}

static bool name_is_plain(const char *name, size_t length)
{
    for (size_t i = 0; i < length; i++) {
        if (!isalnum((unsigned char)name[i]) && name[i] != '_' && name[i] != '-')
            return false;
    }
    return length > 0;
}

/* One "name = value" line of the settings. */
static int add_setting(struct hf_ocf_agent *agent, const char *line, size_t length,
                       struct hf_error *error)
{
    size_t name = strcspn(line, " =\n");
    size_t value = name + strspn(line + name, " ");
    if (!name_is_plain(line, name) || value >= length || line[value] != '=') {
        hf_error_set(error, "invalid resource agent parameter \"%.*s\"; expected name = value",
                     (int)length, line);
        return -EINVAL;
    }
    value++;
    value += strspn(line + value, " ");
    if (name == strlen(HF_OCF_CHECK_LEVEL) && strncmp(line, HF_OCF_CHECK_LEVEL, name) == 0) {
        agent->check_level_stated = hf_ocf_parse_level(line + value, &agent->check_level);
        return 0;
    }
    if (add(agent, "OCF_RESKEY_%.*s=%.*s", (int)name, line,
            value < length ? (int)(length - value) : 0, line + value))
        return 0;
    hf_error_set(error, "too many resource agent parameters");
    return -E2BIG;
}

static int add_settings(struct hf_ocf_agent *agent, const char *settings, struct hf_error *error)
{
    int r = 0;
    for (const char *line = settings; *line && r == 0;) {
        size_t length = strcspn(line, "\n");
        if (length > 0)
            r = add_setting(agent, line, length, error);
        line += length + (line[length] != '\0');
    }
    return r;
}

static bool add_standard(struct hf_ocf_agent *agent, const struct hf_driver_request *request,
                         const char *provider, const char *type)
{
    return add(agent, "PATH=%s", HF_PROCESS_PATH) && add(agent, "LANG=C.UTF-8") &&
           add(agent, "HOME=/root") && add(agent, "USER=root") && add(agent, "LOGNAME=root") &&
           add(agent, "OCF_ROOT=%s", hf_ocf_root) && add(agent, "OCF_RA_VERSION_MAJOR=1") &&
           add(agent, "OCF_RA_VERSION_MINOR=1") &&
           add(agent, "OCF_RESOURCE_PROVIDER=%s", provider) &&
           add(agent, "OCF_RESOURCE_TYPE=%s", type) &&
           add(agent, "OCF_RESOURCE_INSTANCE=%s", request->instance);
}

int hf_ocf_agent_init(struct hf_ocf_agent *agent, const struct hf_driver_request *request,
                      struct hf_error *error)
{
    char provider[HF_DRIVER_PATH_MAX];
    (void)snprintf(provider, sizeof(provider), "%s", request->engine.unit);
    char *type = strchr(provider, '/');
    *agent = (struct hf_ocf_agent){.instance = request->instance};
    if (!type || type == provider || !type[1] || strstr(type, "..") || strchr(type + 1, '/')) {
        hf_error_set(error, "invalid resource agent name \"%s\"; expected provider/type",
                     request->engine.unit);
        return -EINVAL;
    }
    *type++ = '\0';
    (void)snprintf(agent->path, sizeof(agent->path), "%s/resource.d/%s/%s", hf_ocf_root, provider,
                   type);
    (void)snprintf(agent->log, sizeof(agent->log), LOG_DIRECTORY "/%s-ocf.log", request->instance);
    if (access(agent->path, X_OK) < 0) {
        hf_error_set(error, "resource agent %s is not installed on this node: %s: %s",
                     request->engine.unit, agent->path, strerror(errno));
        return -ENOENT;
    }
    struct hf_error whose;
    if (geteuid() == 0 && hf_roots_alone(agent->path, &whose) == -EPERM) {
        hf_error_set(error, "refusing to run resource agent %s as root: %.300s",
                     request->engine.unit, whose.text);
        return -EPERM;
    }
    if (!add_standard(agent, request, provider, type))
        return -E2BIG;
    return add_settings(agent, request->engine.settings, error);
}

/* The environment of one call. */
struct call {
    char own[OF_CALL][64];
    const char *environment[OF_CALL + HF_OCF_ENVIRONMENT_MAX + 1];
};

static void prepare(const struct hf_ocf_agent *agent, const char *action, uint32_t interval_ms,
                    uint64_t until_ms, struct call *ret)
{
    const size_t size = sizeof(ret->own[0]);
    uint64_t now_ms = hf_monotonic_ms();
    unsigned count = 0;
    (void)snprintf(ret->own[count++], size, "OCF_RESKEY_CRM_meta_name=%s", action);
    (void)snprintf(ret->own[count++], size, "OCF_RESKEY_CRM_meta_interval=%u", interval_ms);
    (void)snprintf(ret->own[count++], size, "OCF_RESKEY_CRM_meta_timeout=%" PRIu64,
                   until_ms > now_ms ? until_ms - now_ms : 1);
    if (interval_ms && agent->check_level_stated) {
        (void)snprintf(ret->own[count++], size, HF_OCF_CHECK_LEVEL "=%u", agent->check_level);
        (void)snprintf(ret->own[count++], size, "OCF_RESKEY_" HF_OCF_CHECK_LEVEL "=%u",
                       agent->check_level);
    }
    for (unsigned i = 0; i < count; i++)
        ret->environment[i] = ret->own[i];
    for (unsigned i = 0; i <= agent->count; i++)
        ret->environment[count + i] = agent->environment[i];
}

int hf_ocf_begin(struct hf_ocf_agent *agent, const char *action, uint32_t interval_ms,
                 uint64_t until_ms, struct hf_child *ret)
{
    struct call call;
    static const struct hf_process_user root = {.name = "root"};
    const char *const argv[] = {agent->path, action, NULL};
    int log = hf_process_open_log(agent->log, &root);
    if (log < 0)
        return log;
    agent->log_offset = lseek(log, 0, SEEK_END);
    prepare(agent, action, interval_ms, until_ms, &call);
    const struct hf_command command = {
        .argv = argv, .environment = call.environment, .instance = agent->instance, .output = log};
    int r = hf_command_begin(&command, ret);
    (void)close(log);
    return r;
}

int hf_ocf_call(struct hf_ocf_agent *agent, const char *action, uint64_t until_ms)
{
    struct hf_child child;
    int r = hf_ocf_begin(agent, action, 0, until_ms, &child);
    return r < 0 ? r : hf_child_finish(&child, until_ms, NULL);
}

const char *hf_ocf_code_text(int code)
{
    static const char *const texts[] = {
        "success",       "failed",         "bad arguments", "unimplemented", "not permitted",
        "not installed", "not configured", "not running",   "running",       "failed"};
    if (code == -ETIMEDOUT)
        return "timed out";
    if (code == HF_OCF_DEGRADED || code == HF_OCF_DEGRADED_PROMOTED)
        return "degraded";
    if (code < 0)
        return strerror(-code);
    return code < (int)(sizeof(texts) / sizeof(texts[0])) ? texts[code] : "exited unexpectedly";
}

/* What an agent prints for people: the last "ocf-exit-reason:", else its last line. */
static void last_words(const struct hf_ocf_agent *agent, char *ret, size_t size)
{
    static const char mark[] = "ocf-exit-reason:";
    char text[LOG_TAIL];
    char *line = NULL;
    char *reason = NULL;
    int fd = open(agent->log, O_RDONLY | O_CLOEXEC);
    ssize_t n = fd < 0 ? -1 : pread(fd, text, sizeof(text) - 1, agent->log_offset);
    if (fd >= 0)
        (void)close(fd);
    text[n > 0 ? n : 0] = '\0';
    for (char *rest = text, *at; (at = strsep(&rest, "\n")) != NULL;) {
        if (strncmp(at, mark, sizeof(mark) - 1) == 0)
            reason = at + sizeof(mark) - 1;
        if (*at)
            line = at;
    }
    (void)snprintf(ret, size, "%s", reason ? reason : line ? line : "");
}

void hf_ocf_explain(const struct hf_ocf_agent *agent, const char *action, int code, char *text,
                    size_t size)
{
    char words[HF_DRIVER_TEXT_MAX];
    last_words(agent, words, sizeof(words));
    const char *separator = words[0] ? ": " : "";
    if (code < 0)
        (void)snprintf(text, size, "%s: %s%s%s", action, hf_ocf_code_text(code), separator, words);
    else
        (void)snprintf(text, size, "%s: %s (%d)%s%s", action, hf_ocf_code_text(code), code,
                       separator, words);
}

static int read_metadata(struct hf_ocf_agent *agent, uint64_t until_ms, char ret[METADATA_MAX])
{
    const char *const argv[] = {agent->path, "meta-data", NULL};
    struct call call;
    prepare(agent, "meta-data", 0, until_ms, &call);
    const struct hf_command command = {.argv = argv, .environment = call.environment, .output = -1};
    return hf_command_read(&command, until_ms, ret, METADATA_MAX);
}

bool hf_ocf_advised_ms(struct hf_ocf_agent *agent, const char *action, uint64_t until_ms,
                       uint32_t *ret)
{
    char metadata[METADATA_MAX];
    int r = read_metadata(agent, until_ms, metadata);
    *ret = r == 0 ? hf_ocf_metadata_timeout_ms(metadata, action, agent->check_level) : 0;
    return r != -ETIMEDOUT;
}

int hf_ocf_try_settings(struct hf_ocf_agent *agent, const char *settings, uint64_t until_ms,
                        struct hf_strbuf *out)
{
    char metadata[METADATA_MAX];
    int r = read_metadata(agent, until_ms, metadata);
    if (r == 0)
        hf_ocf_metadata_settings(metadata, settings, out);
    return r > 0 ? -EIO : r;
}
