/*
 * postgresql.h - what the PostgreSQL driver's files share, and the one question others ask it.
 *
 * The driver is split by idea: start (prepare, launch, wait until it serves), stop (the ladder),
 * probe (the stream), and under them files (what stands in the data directory), places (what a link
 * has led out of it), tablespaces (whether that may be), control (where a recovery begins),
 * settings (the command line), profile (settings that change while it runs), resize (makes it take
 * them), log (why it ended). What other servers need as well is in engines/server/server.h.
 */
#ifndef HF_DRIVER_POSTGRESQL_H
#define HF_DRIVER_POSTGRESQL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/error.h"
#include "base/program.h"
#include "base/strbuf.h"
#include "driver/driver.h"
#include "driver/engines/examine.h"
#include "driver/engines/server/places.h"
#include "driver/engines/server/server.h"
#include "driver/process/process.h"

/* The operations (engines/kind.h). */
void hf_postgresql_start(const struct hf_driver_request *request, hf_driver_reply_fn send,
                         void *user);
void hf_postgresql_stop(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_postgresql_settle(const struct hf_driver_request *request, struct hf_driver_reply *reply);
int hf_postgresql_try_checks(const struct hf_driver_request *request, uint64_t until_ms,
                             struct hf_strbuf *out); /* HF_EXAMINE_CHECKS */
void hf_postgresql_probe(const struct hf_driver_request *request, hf_driver_reply_fn send,
                         void *user);
void hf_postgresql_resize(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_postgresql_reload(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_postgresql_check_manual(const struct hf_driver_request *request,
                                struct hf_driver_reply *reply);
void hf_postgresql_pace(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_postgresql_remember(const struct hf_driver_request *request, struct hf_driver_reply *reply);
void hf_postgresql_warm(const struct hf_driver_request *request, struct hf_driver_reply *reply);
bool hf_postgresql_is_installed(const struct hf_driver_request *request);
uint16_t hf_postgresql_data_version(const struct hf_driver_request *request);
void hf_postgresql_together(bool on);
int hf_postgresql_examine(const struct hf_driver_request *request, enum hf_examination what,
                          uint64_t until_ms, struct hf_strbuf *out);

/* The postmaster of an instance on this node: the process of the instance's cgroup that
 * data/postmaster.pid names, else the one whose parent is outside the group. 0 = none. Data may be
 * "" or a folder that is not there. Changes nothing. */
pid_t hf_postgresql_find_pid(const struct hf_driver_engine *engine, const char *instance);

/* What data/postmaster.pid says. */
struct hf_postgresql_pidfile {
    pid_t pid;
    bool serving; /* it accepts connections (a hot standby: read-only ones) */
};

/* Returns 0, -ENOENT without such a file, -EAGAIN while it is half written. */
int hf_postgresql_read_pidfile(const struct hf_driver_engine *engine,
                               struct hf_postgresql_pidfile *ret);

/* For a file of the data directory. */
bool hf_postgresql_has_file(const struct hf_driver_engine *engine, const char *name);
int hf_postgresql_remove_file(const struct hf_driver_engine *engine, const char *name);

/* Like hf_program_find. A version of 0 means engine.version, or else the newest. */
struct hf_program hf_postgresql_program(const struct hf_driver_engine *engine, unsigned version,
                                        const char *name);

/* The path of a file in that version's $libdir. */
void hf_postgresql_library(const struct hf_driver_engine *engine, unsigned version,
                           const char *name, char *ret, size_t size);

/* Major version that made the data directory. */
int hf_postgresql_read_version(const struct hf_driver_engine *engine, unsigned *ret);

/* Adds a line for each thing that its next start would end at, though its settings can be read.
 * said: the running server's rows for hf_postgresql_next_values; "" = it did not answer. */
extern const char hf_postgresql_next_values[];
void hf_postgresql_slips(const struct hf_driver_request *request, const char *said,
                         struct hf_strbuf *out);

/* Looks at the places where the server keeps things for good. */
void hf_postgresql_places(struct hf_server_places *places);

/* Calls each for the entries of a folder until one says no; false then. */
bool hf_postgresql_each_entry(const char *as, const char *folder,
                              bool (*each)(void *user, const char *name), void *user);

/* Whether the tablespace (the name of a link in pg_tblspc) has temporary files only: as the last
 * owner told (request->needs), else by its folder. */
bool hf_postgresql_is_temporary(const struct hf_driver_request *request, const char *tablespace);

/* Adds for the next owner what the running server says of each that is on no disk of the instance.
 * As hf_server_files. */
int hf_postgresql_tablespaces(const struct hf_driver_request *request, hf_server_ask_fn ask,
                              uint64_t until_ms, struct hf_strbuf *out);

/* Settings as they are written; "" = not known. */
struct hf_postgresql_memory {
    char buffers[32], connections[32], huge_pages[32];
    double block; /* bytes of a buffer */
};

/* Adds a line where this node has too little for them. */
void hf_postgresql_need_memory(const struct hf_postgresql_memory *asked, struct hf_strbuf *out);

/* Adds to what the server reads of this node a sum of the rules by which it lets clients in. */
void hf_postgresql_tell_rules(const char *user, struct hf_strbuf *needs);

/* Adds a line for each of those files that has other rules here than the owner told. */
void hf_postgresql_compare_rules(const struct hf_driver_request *request, struct hf_strbuf *out);

/* Creates a symbolic link and its parent directories as root, following no link on the way.
 * Replaces a link or an empty directory. */
bool hf_postgresql_link_as_root(const char *target, const char *path);

/* Makes the folders of those for temporary files that the last owner told of. */
void hf_postgresql_make_temporary(const struct hf_driver_request *request,
                                  const struct hf_process_user *user);

/* What global/pg_control says. Neither stopped nor crashed: a standby, or never used. */
struct hf_postgresql_control {
    bool stopped;       /* by a shutdown with its checkpoint: there is nothing to recover */
    bool crashed;       /* it runs, or ended without one: a start recovers from redo on */
    bool running;       /* it has not begun a shutdown checkpoint */
    uint64_t redo;      /* position in the log, in bytes */
    uint32_t timeline;  /* of that; 0 = not known */
    uint32_t catalogue; /* its version */
    uint64_t system;    /* the same in all its copies */
};

/* Returns 0; -EPROTONOSUPPORT: of a version whose layout is not known; or another negative errno.
 */
int hf_postgresql_read_control(const struct hf_driver_engine *engine,
                               struct hf_postgresql_control *ret);

/* The same, but pg_controldata reads an unknown layout. Use this one. */
int hf_postgresql_ask_control(const struct hf_driver_engine *engine,
                              struct hf_postgresql_control *ret);

/* Returns why the safety checks cannot work on data of an unknown newer version, or NULL. */
const char *hf_postgresql_unknown_format(const struct hf_driver_engine *engine);

/* The output of pg_controldata; false if it failed. */
bool hf_postgresql_controldata(const struct hf_driver_engine *engine, char *ret, size_t size);

/* The server's whole command line. Returns 0 or -EINVAL with the reason in error. */
int hf_postgresql_command(const struct hf_driver_request *request, unsigned version,
                          struct hf_server_command *ret, struct hf_error *error);

/* Cuts the next one out of *rest, whose text it changes. 1; 0 at the end; -EINVAL with an error. */
int hf_postgresql_next_setting(char **rest, struct hf_server_setting *ret, struct hf_error *error);

/* The value of key among such lines; ret may be NULL. 1 found, 0 not, -EINVAL. */
int hf_postgresql_find_setting(const char *settings, const char *key, char *ret, size_t size);

/* reload.c: the file with engine.settings, next to the sockets. */
#define HF_SETTINGS_FILE "holdfast-settings.conf"
#define HF_OPTIONS_FILE "holdfast-options.conf" /* written by profile.c */
int hf_postgresql_settings_write(const struct hf_driver_request *request,
                                 const struct hf_process_user *user);

/* Whether that file replaces the command line option, given the text of postgresql.auto.conf. */
bool hf_postgresql_is_reloadable(const struct hf_driver_engine *engine, const char *auto_conf,
                                 const struct hf_server_setting *setting);

/* Appends a quoted value and a newline. Returns -EINVAL for a control character. */
int hf_postgresql_add_quoted(struct hf_strbuf *out, const char *value, struct hf_error *error);

/* The configuration file of an instance with a degraded profile; beside its sockets. */
int hf_postgresql_profile_path(const char *instance, char *ret, size_t size);

/* Writes it, as request->degraded says. Nothing without such a profile. 0 or a negative errno with
 * an error. */
int hf_postgresql_profile_write(const struct hf_driver_request *request,
                                const struct hf_process_user *user, struct hf_error *error);

/* Its text. -EINVAL: a setting that has no place there, or a value that cannot be written. */
int hf_postgresql_profile_render(const struct hf_driver_request *request, struct hf_strbuf *out,
                                 struct hf_error *error);

/* Why the server ended: the last FATAL or PANIC of the log from offset on, or what was said before
 * it and led to it; else its last line. "" when there is none. */
void hf_postgresql_log_reason(const char *path, off_t offset, char *ret, size_t size);

/* Adds what a program of PostgreSQL said, as one line. */
void hf_postgresql_add_lines(const char *text, struct hf_strbuf *out);

/* The log that the server writes by itself (logging_collector), and its size now; "" = none. */
struct hf_postgresql_collected {
    char path[512];
    off_t size;
};

void hf_postgresql_find_collected(const struct hf_driver_engine *engine,
                                  struct hf_postgresql_collected *ret);

/* The reason in that log, of a server that has ended; before: as the log was when it was started.
 */
void hf_postgresql_collected_reason(const struct hf_driver_request *request,
                                    const struct hf_postgresql_collected *before,
                                    const struct hf_process_user *user, char *ret, size_t size);

/* Whether it is started with that file; whether a setting stands there. */
bool hf_postgresql_has_profile(const struct hf_driver_engine *engine);
bool hf_postgresql_is_in_profile(const struct hf_driver_engine *engine,
                                 const struct hf_server_setting *setting);

#endif
