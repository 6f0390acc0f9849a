/*
 * server.h - what the drivers of database servers share.
 *
 * Each instance has a folder of its own in /run/holdfast, for its sockets and what else lives no
 * longer than its server; a log; and a control group that all its processes are in.
 */
#ifndef HF_DRIVER_SERVER_H
#define HF_DRIVER_SERVER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

#include "base/error.h"
#include "base/strbuf.h"
#include "driver/driver.h"
#include "driver/process/process.h"

#define HF_SERVER_RUN "/run/holdfast"
#define HF_SERVER_LOGS "/var/log/holdfast"
#define HF_SERVER_KILL_MS 5000u
#define HF_SERVER_OOM_SCORE (-900)

/* Folder of the instance's sockets. Returns 0 or -ENAMETOOLONG. */
int hf_server_directory(const char *instance, char *ret, size_t size);

/* Log of an instance's server of that kind. The same. */
int hf_server_log(const char *instance, const char *kind, char *ret, size_t size);

/* Opens that folder, made when missing, owned by that user. A descriptor or a negative errno. */
int hf_server_open_directory(const char *instance, const struct hf_process_user *user);

/* The same in another folder of root's. */
int hf_server_open_below(const char *folder, const char *instance,
                         const struct hf_process_user *user);

/* Replaces a file there as a whole; only that user reads it. 0 or a negative errno. */
int hf_server_write_own(const char *instance, const struct hf_process_user *user, const char *name,
                        const struct hf_strbuf *text);

/* Ends what an earlier start left, and makes the cgroup anew. 0, or a negative errno with an error;
 * -ETIMEDOUT: processes are still there. */
int hf_server_clear(const char *instance, struct hf_error *error);

/* Whether a program that is not of the instance has the port where its clients come; ret says who,
 * and what to do. */
bool hf_server_port_taken(const struct hf_driver_request *request, char *ret, size_t size);

/* Whether a socket on this node listens on that address and port. */
bool hf_server_is_bound(const char *text, uint16_t port);

/* Returns the length of *ret, or 0 if the text is not an IP address. */
socklen_t hf_server_socket_address(const char *text, uint16_t port, struct sockaddr_storage *ret);

/* So that a server can listen before its address is up. Best effort: when it is not allowed, the
 * server ends with a text that names the address. */
void hf_server_allow_early_bind(const char *address);

/* A small file as text, as that user reads it. 0 or a negative errno; -EIO: it cannot be read, or
 * is no file. */
int hf_server_read_file(const char *user, const char *folder, const char *name, char *ret,
                        size_t size);

/* The end of a log, from offset on, at most HF_SERVER_LOG_MAX bytes; returns how many. */
#define HF_SERVER_LOG_MAX 16384
size_t hf_server_read_log(const char *path, off_t offset, char *ret);
size_t hf_server_read_end(int fd, off_t offset, char *ret);

/* What a line of a log says of why a server ended: the weightiest counts. Of several the last one,
 * but the first HF_LOG_CAUSE: what follows are its consequences. */
enum hf_log_weight {
    HF_LOG_NOTHING,
    HF_LOG_LINE,
    HF_LOG_ERROR,
    HF_LOG_REASON,
    HF_LOG_CAUSE,
};

/* Such a line's words for people. */
struct hf_log_words {
    enum hf_log_weight (*weigh)(const char *line);
    const char *(*begin)(const char *line); /* behind time, process id and the like */
};

/* Why a server ended, by its log from offset on, as one line; "" = it does not say. */
void hf_server_log_reason(const char *path, off_t offset, const struct hf_log_words *words,
                          char *ret, size_t size);

/* The same by the lines themselves, which it cuts apart. */
void hf_server_lines_reason(char *lines, const struct hf_log_words *words, char *ret, size_t size);

/* The processes in the instance's cgroup itself. Returns how many were stored, or a negative
 * errno. */
int hf_server_processes(const char *instance, pid_t *ret, size_t max);

/* The server of an instance on this node: the stated process, if it is in the instance's cgroup,
 * else the one whose parent is outside the group. 0 = none. */
pid_t hf_server_main_process(const char *instance, pid_t stated);

/* For an inspection: whether the instance has processes here. When that cannot be read, the reply's
 * text says so. */
bool hf_server_runs(const char *instance, struct hf_driver_reply *reply);

/* Stopped (SIGSTOP, a debugger), or not there: what others do is no sign of its life. */
bool hf_server_is_stopped(pid_t pid);

/* What the processes of a running engine have done so far. */
#define HF_SERVER_WORK_MAX 1024
struct hf_server_work {
    uint64_t at_ms;
    unsigned count;
    struct hf_process_work {
        pid_t pid;
        uint64_t io_bytes;          /* read and written */
        uint64_t ran_us, waited_us; /* on a processor, and for one */
        bool ready;                 /* waits for one now, or runs */
        bool in_kernel;             /* waits there, as for a disk */
    } of[HF_SERVER_WORK_MAX];
};

void hf_server_work_look(const char *instance, struct hf_server_work *ret);
void hf_server_process_look(pid_t pid, struct hf_process_work *ret);

/* What ps shows of a process; "" = it is gone. */
void hf_server_title(pid_t pid, char *ret, size_t size);

/* Passed to write(2) and its variants. io_bytes omits writes to pages that are already dirty. */
uint64_t hf_server_call_bytes(pid_t pid);

/* Read and written by anyone on the disk of the data directory; 0 = not known. */
uint64_t hf_server_disk_bytes(const struct hf_driver_engine *engine);

/* Whether one of them read or wrote between two looks, or they waited for a processor, together,
 * for half of the time. */
bool hf_server_works(const struct hf_server_work *before, const struct hf_server_work *now);

/* A look at what a starting server has done so far. */
struct hf_server_progress {
    uint64_t cpu_ms;     /* of the instance's processes */
    uint64_t io_bytes;   /* read and written by them */
    uint64_t disk_bytes; /* read and written by anyone on the disk of the data directory */
    char title[96];      /* what the server says: how far it is */
};

void hf_server_progress_look(const struct hf_driver_request *request,
                             struct hf_server_progress *ret);

/* Whether recovery went on between two looks that are so far apart. */
bool hf_server_progress_made(const struct hf_server_progress *before,
                             const struct hf_server_progress *after, uint32_t elapsed_ms);

/* The "full avg60" of a pressure file of the kernel, in per cent; 0 when it does not say. */
double hf_pressure_full(const char *text);

/* Whether the instance, or the computer, stands still for want of memory; text says which. */
bool hf_server_lacks_memory(const char *instance, char *text, size_t size);

/* A command line: argv points into text. */
#define HF_SERVER_ARGS_MAX (2 * HF_DRIVER_SETTINGS_COUNT_MAX + 96u)
struct hf_server_command {
    char *argv[HF_SERVER_ARGS_MAX + 1];
    size_t count;
    char text[HF_DRIVER_SETTINGS_MAX + HF_DRIVER_DEGRADED_MAX + 6144];
    size_t used;
};

/* Adds one argument. False: no room. */
__attribute__((format(printf, 2, 3))) bool hf_server_add(struct hf_server_command *command,
                                                         const char *format, ...);

/* Runs it as that user until it ends, as hf_command_read does. */
int hf_server_ask_program(const struct hf_server_command *command, const char *user,
                          uint64_t until_ms, char *text, size_t size);

/* Adds a line of those lines of text that words weigh as much or more: "first; second". */
void hf_server_add_lines(const char *text, const struct hf_log_words *words,
                         enum hf_log_weight least, struct hf_strbuf *out);

/* One of "key = value" lines. */
struct hf_server_setting {
    char *key;
    char *value; /* without its quotes */
};

/* Cuts the next one out of *rest, whose text it changes. 1; 0 at the end; -EINVAL with an error. */
int hf_server_next_setting(char **rest, struct hf_server_setting *ret, struct hf_error *error);

/* Adds a name to the text of a reply to HF_OP_ENGINE_RELOAD, if it is new and fits. */
void hf_server_add_pending(const char *name, struct hf_driver_reply *reply);

bool hf_server_key_in(const char *key, const char *const *keys, size_t count);

/* Reports whether the server runs here, and its main process. Reads only the cgroup, because the
 * instance's disk may hang. */
void hf_server_inspect(const struct hf_driver_request *request, struct hf_driver_reply *reply);

#endif
