/*
 * copy_member.c - the replication login, and the survey of a member's data directory.
 *
 * Nothing here changes the data. A directory that cannot be classified is reported with the reason
 * and examined again, so an administrator's correction takes effect without a further command.
 */
#include "driver/engines/server/copy_member.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <gnutls/crypto.h>

#include "base/clock.h"
#include "base/theirs.h"
#include "driver/process/cgroup.h"

#define SURVEY_MS 250U
#define PASSWORD_BYTES 16U /* 32 characters, the most that every engine accepts */

const char *hf_cluster_key_path = "/etc/corosync/authkey";

bool hf_copy_derive_key(const char *label, unsigned char ret[HF_COPY_KEY_BYTES])
{
    char secret[4097];
    int length = hf_file_text(hf_cluster_key_path, secret, sizeof(secret));
    bool derived = length > 0 && gnutls_hmac_fast(GNUTLS_MAC_SHA256, secret, (size_t)length, label,
                                                  strlen(label), ret) == 0;
    explicit_bzero(secret, sizeof(secret));
    return derived;
}

int hf_copy_login(const struct hf_driver_request *request, struct hf_credentials *ret,
                  struct hf_error *error)
{
    unsigned char key[HF_COPY_KEY_BYTES];
    char label[96];
    (void)snprintf(label, sizeof(label), "holdfast login %s", request->copy.group);
    if (request->copy.credentials[0]) {
        struct hf_driver_engine file = request->engine;
        (void)snprintf(file.unit, sizeof(file.unit), "%s", request->copy.credentials);
        return hf_credentials_read(&file, ret, error);
    }
    if (!hf_copy_derive_key(label, key)) {
        hf_error_set(error, "cannot derive the replication password: cannot read %s",
                     hf_cluster_key_path);
        return -ENOKEY;
    }
    *ret = (struct hf_credentials){.login = HF_MEMBER_LOGIN};
    for (size_t n = 0; n < PASSWORD_BYTES; n++)
        (void)snprintf(ret->password + 2 * n, 3, "%02x", key[n]);
    explicit_bzero(key, sizeof(key));
    return 0;
}

bool hf_member_has_foreign_server(const struct hf_driver_request *request, pid_t pid,
                                  struct hf_error *error)
{
    struct stat data, directory;
    char link[32];
    bool ours = false;
    (void)snprintf(link, sizeof(link), "/proc/%d/cwd", pid);
    if (hf_theirs_stat(request->engine.user, request->engine.data, &data) < 0 ||
        stat(link, &directory) < 0 || data.st_dev != directory.st_dev ||
        data.st_ino != directory.st_ino ||
        (hf_cgroup_contains(request->instance, pid, &ours) == 0 && ours))
        return false;
    hf_error_set(error, "another server (pid %d) is running in %s; stop it and disable its service",
                 pid, request->engine.data);
    return true;
}

static const char *describe(uint64_t said)
{
    if (said == HF_SAID_HOLDS_NOTHING)
        return "the data directory is empty";
    return said == HF_SAID_HOLDS_PRIMARY ? "the data directory contains a primary"
                                         : "the data directory contains a replica";
}

void hf_member_survey(const struct hf_driver_request *request, hf_member_classify_fn classify,
                      hf_driver_reply_fn send, void *user)
{
    char sent[HF_DRIVER_TEXT_MAX] = "";
    for (;; hf_process_sleep(hf_monotonic_ms() + SURVEY_MS)) {
        struct hf_driver_reply reply = {.more = true};
        struct hf_error error = {""};
        enum hf_copy_found found = hf_copy_data_look(request);
        uint64_t said = found == HF_FOUND_NOTHING || found == HF_FOUND_HALF
                            ? HF_SAID_HOLDS_NOTHING
                            : classify(request, &error);
        hf_reply_fail(&reply, HF_DRV_RECOVERS, 0, "%s", said ? describe(said) : error.text);
        reply.copies.said = said;
        reply.finding = said ? HF_FINDING_OTHER : HF_FINDING_START_BLOCKED;
        if (strcmp(reply.text, sent) != 0 && send(user, &reply) < 0)
            return;
        memcpy(sent, reply.text, sizeof(sent));
    }
}
