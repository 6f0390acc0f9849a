/* rclone.c - runs rclone with the repository's configuration and with bounded retries. */
#include "driver/ship/rclone.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/clock.h"
#include "driver/ship/access.h"

#define ARGUMENTS_MAX 40
#define NO_DIRECTORY 3 /* exit codes */
#define NO_FILE 4
#define RUN_MS 1200000U /* for anything but a stream */
#define MESSAGE_MAX 4096

static struct hf_error last_error;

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

int hf_rclone_start(const char *const *arguments, int in, int out, struct hf_transfer_file *ret)
{
    const char *argv[ARGUMENTS_MAX] = {"rclone",
                                       "--config",
                                       HF_ACCESS_PATH,
                                       "--quiet",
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
    while (*arguments && count < ARGUMENTS_MAX - 1)
        argv[count++] = *arguments++;
    ret->child = (struct hf_child){0};
    ret->errors = -1;
    const char *config = hf_access_rclone_config(&last_error);
    if (!config)
        return -EREMOTEIO;
    int fd = hf_access_descriptor(config, strlen(config));
    ret->errors = memfd_create("errors", MFD_CLOEXEC);
    const struct hf_child_spec spec = {.argv = argv,
                                       .environment = HF_SHIP_ENVIRONMENT,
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

/* The last error without its prefix and the identifiers of the request, so that it stays the same
 * while its cause does. */
static void keep_message(int errors, int status)
{
    char text[MESSAGE_MAX + 1];
    off_t end = lseek(errors, 0, SEEK_END);
    ssize_t length = pread(errors, text, MESSAGE_MAX, end > MESSAGE_MAX ? end - MESSAGE_MAX : 0);
    text[length > 0 ? length : 0] = '\0';
    char *message = text;
    for (const char *const *prefix = HF_ARGV("Failed to ", "last error was: "); *prefix; prefix++)
        for (char *at = strstr(message, *prefix); at; at = strstr(message, *prefix))
            message = at + strlen(*prefix);
    for (const char *const *tail = HF_ARGV("\n\tstatus code", ", request id", ", RequestID"); *tail;
         tail++)
        if (strstr(message, *tail))
            *strstr(message, *tail) = '\0';
    for (size_t n = strlen(message); n > 0 && message[n - 1] == '\n'; n--)
        message[n - 1] = '\0';
    json_auto_t *line = hf_ship_string(message);
    if (message[0])
        hf_error_set(&last_error, "rclone: %s", json_string_value(line));
    else
        hf_error_set(&last_error, "rclone exited with status %d", status);
}

static int wait_until(struct hf_transfer_file *run, uint64_t until_ms)
{
    int status = hf_child_wait(&run->child, until_ms);
    int r = status == 0 ? 0 : -EREMOTEIO;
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

int hf_rclone_wait(struct hf_transfer_file *run)
{
    return wait_until(run, HF_CHILD_FOREVER);
}

int hf_rclone_run(const char *const *arguments, const json_t *names, struct hf_strbuf *out)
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
    hf_child_collect(&output, out);
    return r == 0 && out && !hf_strbuf_ok(out) ? -ENOMEM : r;
}
