/*
 * copy.h - what servers share in being a copy: whose data is on the disk, and making it anew.
 *
 * A note in the data directory says that it is a copy, of which edition, and whether that is whole.
 * A promotion takes it away. Without one nothing is ever removed, unless a person has said so.
 * Happy path: hf_copy_data_begin; the kind has its program write into HF_COPY_MAKING, by
 * hf_copy_run_task; hf_copy_data_end moves that up, and notes that it is whole.
 * Failure modes: a negative errno with an error; the note says "making", and the next start begins
 * again.
 */
#ifndef HF_DRIVER_SERVER_COPY_H
#define HF_DRIVER_SERVER_COPY_H

#include "core/replication/gate.h"
#include "driver/engines/server/server.h"

#define HF_COPY_NOTE "holdfast.copy"
#define HF_COPY_NOT_THERE "the replica's data is missing from its disk"
#define HF_COPY_MAKING "holdfast.making" /* a folder of the data directory */

enum hf_copy_found {
    HF_FOUND_NOTHING, /* no data directory, or an empty one */
    HF_FOUND_OWN,     /* data that is no copy; or it cannot be read */
    HF_FOUND_HALF,
    HF_FOUND_OTHER, /* a copy of another edition */
    HF_FOUND_COPY,
};

enum hf_copy_found hf_copy_data_look(const struct hf_driver_request *request);

/* The gate's input for data with these contents, before it is compared or the space is measured. */
struct hf_data_case hf_copy_data_case(const struct hf_driver_request *request,
                                      enum hf_data_contents contents);

/* The verdict for a directory in which a database is to be created. */
struct hf_data_verdict hf_copy_judge_unused(const struct hf_driver_request *request);

/* Notes that it is a whole copy of this edition; that it is none any more. Synced. */
int hf_copy_data_note(const struct hf_driver_request *request, struct hf_error *error);
int hf_copy_data_promoted(const struct hf_driver_request *request);

/* Removes or renames a file at the top of the data directory, synced. */
int hf_copy_data_remove(const struct hf_driver_request *request, const char *name);
int hf_copy_data_rename(const struct hf_driver_request *request, const char *from, const char *to);

/* Makes an empty file of the data directory, synced. */
int hf_copy_data_touch(const struct hf_driver_request *request, const char *name);

/* Replaces a file of the data directory atomically, synced. */
int hf_copy_data_write(const struct hf_driver_request *request, const char *name, const char *text);

/* The same for a file anywhere that the engine's user can write. */
int hf_copy_file_write(const struct hf_driver_request *request, const char *path, const char *text);

/* Appends to a file of the data directory, or creates it. Not synced. */
int hf_copy_data_append(const struct hf_driver_request *request, const char *name,
                        const char *text);

/* Replaces `out` with a file's contents. name is absolute, or relative to the data directory. */
int hf_copy_data_read(const struct hf_driver_request *request, const char *name,
                      struct hf_strbuf *out);

/* Removes an empty lost+found from a data directory that is a mount point. Only root can read it,
 * so it would make every backup of the directory fail. fsck creates it again when needed. */
void hf_copy_remove_lost_found(const struct hf_driver_request *request);

/* mkdir -p as that user. Sets errno if it fails. */
bool hf_copy_make_directory(const char *user, const char *path);

/* Marks the data as incomplete, until hf_copy_data_note. Removes nothing. */
int hf_copy_data_invalidate(const struct hf_driver_request *request, struct hf_error *error);

/* The total length of the files below a subdirectory of the data directory; "" = all of it. */
int64_t hf_copy_data_bytes(const struct hf_driver_engine *engine, const char *name);

/* Empties the data directory as the verdict says (copy_previous.h). `cause` is shown with data that
 * is set aside. */
int hf_copy_data_begin(const struct hf_driver_request *request, struct hf_data_verdict verdict,
                       const char *cause, const struct hf_process_user *user,
                       struct hf_error *error);

/* Runs a program as the engine's user until it ends, or has reported, read and written nothing for
 * ten times the request's deadline. progress finds how far it is in a line of its output: false =
 * it is no such line, and may be the reason of a failure. An empty result means that the primary is
 * working, and only the loss of the connection ends that wait. */
struct hf_copy_task {
    const char *doing, *verb; /* for messages: "rewinding", and "rewind" after "cannot" */
    bool (*progress)(const char *line, char *ret, size_t size);
};
int hf_copy_run_task(const struct hf_driver_request *request,
                     const struct hf_server_command *command, const struct hf_copy_task *task,
                     hf_driver_reply_fn send, void *user, struct hf_error *error);

/* The same with two programs, of which the second reads what the first writes. Without a writer,
 * the reader gets the descriptor `input` (0 = none). */
int hf_copy_data_pipe(const struct hf_driver_request *request,
                      const struct hf_server_command *writer, int input,
                      const struct hf_server_command *reader, hf_driver_reply_fn send, void *user,
                      struct hf_error *error);

int hf_copy_data_end(const struct hf_driver_request *request, struct hf_error *error);

/* All that is written to its file system is on the disk. */
int hf_copy_data_sync(const struct hf_driver_request *request, struct hf_error *error);

/* Whether so many bytes of log, kept for one that does not fetch them, endanger the disk. */
bool hf_copy_keeps_too_much(const struct hf_driver_request *request, const char *folder,
                            uint64_t kept);

/* For people, while a start goes on. Returns what send does. */
__attribute__((format(printf, 3, 4))) int hf_copy_tell(hf_driver_reply_fn send, void *user,
                                                       const char *format, ...);

#endif
