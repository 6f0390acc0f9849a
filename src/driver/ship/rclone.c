/* rclone.c - runs rclone with the repository's configuration and with bounded retries. */
#include "driver/ship/rclone.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/process/process.h"
#include "driver/ship/access.h"

#define ARGUMENTS_MAX 40
#define NO_DIRECTORY 3 /* exit codes */
#define NO_FILE 4
#define RUN_MS 1200000U /* for anything but a stream */
#define MESSAGE_MAX 4096
#define PAUSE_MS 2000U
#define MINIMUM_MINOR 60U

static struct hf_error last_error;
static bool permanent; /* that error */
static bool waits;

bool hf_repo_wait_for_store(bool on)
{
    bool before = waits;
    waits = on;
    return before;
}

const char *hf_rclone_error(void)
{
    return last_error.text;
}

static bool is_s3(const char *path)
{
    return strncmp(path, HF_ACCESS_S3, strlen(HF_ACCESS_S3)) == 0;
}

struct hf_ship_path hf_rclone_path(const char *path)
{
    return is_s3(path) ? hf_ship_path(HF_ACCESS_S3_REMOTE ":%s", path + strlen(HF_ACCESS_S3))
                       : hf_ship_path("%s", path);
}

/* With the slash, rclone does not ask whether the path is a file. For other providers, that
 * question ends a batch early if the store is down. */
struct hf_ship_path hf_rclone_directory(const char *path)
{
    return hf_ship_path("%s%s", hf_rclone_path(path).text, is_s3(path) ? "/" : "");
}

int hf_rclone_start(const char *const *arguments, int in, int out, struct hf_transfer_file *ret)
{
    const char *argv[ARGUMENTS_MAX] = {"rclone",
                                       "--config",
                                       HF_ACCESS_PATH,
                                       "--log-format=",
                                       "--ask-password=false",
                                       "--contimeout=10s",
                                       "--timeout=60s",
                                       "--retries=1",
                                       "--low-level-retries=3",
                                       "--use-server-modtime",
                                       "--buffer-size=4M"};
    size_t count = 0;
    while (argv[count])
        count++;
    /* With KMS, an ETag is no MD5 sum. The store itself checks each upload's Content-MD5. */
    if (is_s3(hf_access_folder()))
        argv[count++] = "--ignore-checksum";
    if (is_s3(hf_access_folder()) && strcmp(arguments[0], "rcat") == 0)
        argv[count++] = "--size-only"; /* otherwise it compares the times instead */
    while (*arguments && count < ARGUMENTS_MAX - 1)
        argv[count++] = *arguments++;
    ret->child = (struct hf_child){0};
    ret->errors = -1;
    const char *config = hf_access_rclone_config(&last_error);
    permanent = !config;
    if (!config)
        return -EREMOTEIO;
    struct hf_ship_path http = hf_ship_path("http_proxy=%s", hf_access_proxy("http_proxy"));
    struct hf_ship_path https = hf_ship_path("https_proxy=%s", hf_access_proxy("https_proxy"));
    const char *environment[ARGUMENTS_MAX] = {http.text, https.text};
    for (size_t n = 0; HF_SHIP_ENVIRONMENT[n]; n++)
        environment[n + 2] = HF_SHIP_ENVIRONMENT[n];
    int fd = hf_access_descriptor(config, strlen(config));
    ret->errors = memfd_create("errors", MFD_CLOEXEC);
    const struct hf_child_spec spec = {.argv = argv,
                                       .environment = environment,
                                       .directory = "/",
                                       .in = in ? in : HF_CHILD_NULL,
                                       .out = out ? out : HF_CHILD_NULL,
                                       .err = ret->errors,
                                       .fd = fd,
                                       .flags = HF_CHILD_TIED};
    int r = fd < 0 || ret->errors < 0 ? -errno : hf_child_spawn(&spec, &ret->child);
    hf_ship_close(&fd);
    if (r < 0)
        hf_ship_close(&ret->errors);
    return r;
}

/* rclone's exit status does not tell these from an outage. */
static bool is_permanent(const char *message)
{
    static const char *const causes[] = {"code: 401",
                                         "code: 403",
                                         "code: 507",
                                         "401 Unauthorized",
                                         "403 Forbidden",
                                         "Error 401",
                                         "Error 403",
                                         "RESPONSE 403",
                                         "AccessDenied",
                                         "AuthenticationFailed",
                                         "AuthorizationHeaderMalformed",
                                         "ExpiredToken",
                                         "InvalidAccessKeyId",
                                         "InvalidToken",
                                         "SignatureDoesNotMatch",
                                         "InvalidArgument",
                                         "InvalidRequest",
                                         "InvalidBucketName",
                                         "NoSuchBucket",
                                         "ContainerNotFound",
                                         "QuotaExceeded",
                                         "Insufficient Storage",
                                         "Proxy Authentication",
                                         "no space left",
                                         "permission denied",
                                         "unable to authenticate",
                                         "x509:",
                                         "didn't find section",
                                         "unknown flag"};
    for (size_t n = 0; n < sizeof(causes) / sizeof(causes[0]); n++)
        if (strcasestr(message, causes[n]))
            return true;
    return false;
}

/* Without the identifiers of the request, the text stays the same while its cause does. They follow
 * the cause up to version 1.67, and precede it since then. */
bool hf_rclone_explain(char *output, struct hf_error *ret)
{
    char *message = output;
    for (const char *const *prefix = HF_ARGV("Failed to ", "last error was: "); *prefix; prefix++)
        for (char *at = strstr(message, *prefix); at; at = strstr(message, *prefix))
            message = at + strlen(*prefix);
    bool lasts = is_permanent(message);
    for (const char *const *tail = HF_ARGV("\n\tstatus code", ", request id"); *tail; tail++)
        if (strstr(message, *tail))
            *strstr(message, *tail) = '\0';
    for (const char *const *field = HF_ARGV(", RequestID:", ", HostID:"); *field; field++)
        for (char *at = strstr(message, *field); at; at = strstr(at, *field)) {
            const char *next = strchrnul(at + 1, ',');
            memmove(at, next, strlen(next) + 1);
        }
    for (size_t n = strlen(message); n > 0 && message[n - 1] == '\n'; n--)
        message[n - 1] = '\0';
    json_auto_t *line = hf_ship_string(message);
    if (message[0])
        hf_error_set(ret, "rclone: %s", json_string_value(line));
    return lasts;
}

static void keep_message(int errors, int status)
{
    char text[MESSAGE_MAX + 1];
    off_t end = lseek(errors, 0, SEEK_END);
    ssize_t length = pread(errors, text, MESSAGE_MAX, end > MESSAGE_MAX ? end - MESSAGE_MAX : 0);
    text[length > 0 ? length : 0] = '\0';
    hf_error_set(&last_error, "rclone exited with status %d", status);
    bool plain =
        strstr(text, "not look like a TLS handshake") || strstr(text, "HTTP response to HTTPS");
    bool secure =
        strstr(text, "HTTP request to an HTTPS server") || strstr(text, "sent to HTTPS port");
    permanent = hf_rclone_explain(text, &last_error);
    if (plain || secure)
        hf_error_set(&last_error, "the endpoint expects %s; correct the scheme or port of its URL",
                     plain ? "http://" : "https://");
}

bool hf_rclone_is_outage(int error)
{
    return error == EREMOTEIO && !permanent;
}

bool hf_rclone_retry(int r, struct hf_advance *advance, uint64_t done)
{
    if (!hf_rclone_is_outage(-r))
        return false;
    hf_advance_note(advance, done, 0, hf_monotonic_ms());
    if (!hf_left_ms(hf_advance_due_ms(advance, HF_REPO_OUTAGE_MS)))
        return false;
    hf_process_sleep(hf_monotonic_ms() + PAUSE_MS);
    return true;
}

static int wait_until(struct hf_transfer_file *run, uint64_t until_ms)
{
    int status = hf_child_wait(&run->child, until_ms);
    int r = status == 0 ? 0 : -EREMOTEIO;
    permanent = true;
    if (status == -ETIMEDOUT) {
        (void)hf_child_stop(&run->child);
        hf_error_set(&last_error, "rclone did not finish within %u minutes", RUN_MS / 60000);
    } else if (status == HF_CHILD_NOT_RUN)
        hf_error_set(&last_error, "object storage requires rclone; install the package");
    else if (status == NO_DIRECTORY && is_s3(hf_access_folder())) /* any prefix exists */
        hf_error_set(&last_error, "the bucket does not exist; create it, or correct the URL");
    else if (status == NO_DIRECTORY || status == NO_FILE)
        r = -ENOENT;
    else if (status != 0)
        keep_message(run->errors, status);
    hf_ship_close(&run->errors);
    return r;
}

int hf_rclone_wait(struct hf_transfer_file *run, bool killed)
{
    struct hf_error before = last_error;
    int r = wait_until(run, HF_CHILD_FOREVER);
    if (!killed || !run->child.signal)
        return r;
    last_error = before;
    return 0;
}

static int run_once(const char *const *arguments, const json_t *names, struct hf_strbuf *out)
{
    struct hf_transfer_file run;
    struct hf_strbuf HF_STRBUF_CLEANUP list;
    hf_strbuf_init(&list);
    for (size_t n = 0; n < json_array_size(names); n++)
        hf_strbuf_addf(&list, "%s\n", json_string_value(json_array_get(names, n)));
    int in = hf_strbuf_ok(&list) ? hf_access_descriptor(list.data, list.length) : -1;
    struct hf_child output = {.fd = memfd_create("output", MFD_CLOEXEC), .memory = true};
    int r = in < 0 || output.fd < 0 ? -ENOMEM : hf_rclone_start(arguments, in, output.fd, &run);
    if (r == 0)
        r = wait_until(&run, hf_monotonic_ms() + RUN_MS);
    hf_ship_close(&in);
    hf_child_collect(&output, r == -EREMOTEIO ? NULL : out);
    return r == 0 && out && !hf_strbuf_ok(out) ? -ENOMEM : r;
}

int hf_rclone_run(const char *const *arguments, const json_t *names, struct hf_strbuf *out)
{
    struct hf_advance advance = {0};
    int r = run_once(arguments, names, out);
    while (waits && hf_rclone_retry(r, &advance, 0))
        r = run_once(arguments, names, out);
    return r;
}

int hf_repo_check_rclone(void)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    int r = run_once(HF_ARGV("version"), NULL, &out);
    const char *version = r == 0 ? strstr(out.data, "v1.") : NULL;
    unsigned long minor = version ? strtoul(version + strlen("v1."), NULL, 10) : MINIMUM_MINOR;
    if (minor >= MINIMUM_MINOR)
        return r;
    hf_error_set(&last_error, "rclone 1.%lu is too old; install version 1.%u or later", minor,
                 MINIMUM_MINOR);
    return -EREMOTEIO;
}
