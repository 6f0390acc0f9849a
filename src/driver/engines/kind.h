/*
 * kind.h - what the driver of a kind of engine does: hf_WORD_driver, in the folder engines/WORD of
 * each row of base/engines.def.
 *
 * start: one reply or more (driver.h); the last one says whether it serves. stop: the ladder up to
 * the kill; a planned one that had to use force replies with HF_FINDING_FORCED_STOP. probe:
 * a stream. resize: NULL = it has one size; HF_DRV_OK: text = what waits for the next start and
 * why, "" = nothing; it never restarts the engine. inspect: sets inspect.engine_running, and
 * engine_pid when there is a main process whose end is the engine's. examine: as hf_engine_examine;
 * NULL = nothing can be. is_installed: whether its program is on this node, without running it;
 * NULL = nobody can tell. data_version: the major version whose program alone takes the data, which
 * is mounted here; 0 = it cannot be read, NULL = any takes it. pace: answers with log_bytes and
 * pace, and leaves nothing that outlives the server; remember and warm: answer with warm; each NULL
 * = there is nothing to do.
 */
#ifndef HF_DRIVER_ENGINE_KIND_H
#define HF_DRIVER_ENGINE_KIND_H

#include "base/error.h"
#include "driver/driver.h"
#include "driver/engines/examine.h"

struct hf_provisioner;
struct hf_shipper;

struct hf_engine_driver {
    void (*start)(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
    void (*stop)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    void (*probe)(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
    void (*resize)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    void (*pace)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    void (*remember)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    void (*warm)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    void (*reload)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    /* In maintenance mode, after inspect: sets inspect.needs_restart and explains it in the text.
     */
    void (*check_manual)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    const char *const *programs; /* process names of the server, for server/manual.h */
    /* Of a kind that is HF_CAN_COPY; its start goes by request->copy, too (server/copy.h). */
    void (*copies)(const struct hf_driver_request *request, hf_driver_reply_fn send, void *user);
    void (*watch_site)(const struct hf_driver_request *request, hf_driver_reply_fn send,
                       void *user);
    void (*promote)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    /* Why a stopped replica could not start as the primary, or NULL. Only reads its files. */
    const char *(*promotion_obstacle)(const struct hf_driver_request *request);
    /* Of a kind that is pooled: what a planned stop does while clients are served. The text has
     * "PROCESS:SECONDS " for each of the oldest transactions that are open for a second or more. */
    void (*settle)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    void (*inspect)(const struct hf_driver_request *request, struct hf_driver_reply *reply);
    int (*examine)(const struct hf_driver_request *request, enum hf_examination what,
                   uint64_t until_ms, struct hf_strbuf *out);
    /* Connects as a client without a password; optional. It blocks, so the caller runs it in a
     * child with a deadline and an empty environment. ret_text gets the cause of a failure, or the
     * user that has logged in. */
    enum hf_connect_result (*connect)(const struct hf_connect_target *target,
                                      struct hf_error *ret_text);
    void (*together)(bool on); /* as hf_engine_examine_together; NULL = it saves nothing */
    bool (*is_installed)(const struct hf_driver_request *request);
    uint16_t (*data_version)(const struct hf_driver_request *request);
    /* For a rolling upgrade; NULL if the engine has none. `series` reads the release series of the
     * running server, such as "8.0". `check_series` fails unless the server in engine.bindir has
     * the wanted series and can take over. Both return 0, or a negative errno with an error. */
    int (*series)(const struct hf_driver_request *request, char *ret, size_t size,
                  struct hf_error *error);
    int (*check_series)(const struct hf_driver_request *request, const char *running,
                        const char *wanted, struct hf_error *error);
    /* Gives the replica that runs here its primary's configuration, for its next start. NULL if
     * replicas copy that anyway. The text has the reason of a failure, or what was left out. */
    int (*align)(const char *instance, const char *user, bool force, struct hf_error *ret_text);
    const struct hf_shipper *shipper;    /* of a kind that is HF_IS_SHIPPED: driver/ship/ship.h */
    const struct hf_data_layout *layout; /* set together with shipper */
    const struct hf_provisioner *provisioner; /* driver/provision/provision.h, or NULL */
};

/* The driver of the request's engine; NULL: this version has none of that name. */
const struct hf_engine_driver *hf_engine_driver_find(const char *type);

#define HF_ENGINE(NAME, word, ...) extern const struct hf_engine_driver hf_##word##_driver;
#include "base/engines.def"

#endif
