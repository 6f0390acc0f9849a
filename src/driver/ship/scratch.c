/* scratch.c - HF_REPO_RUN/UID holds a user's cached listings, settings and files in transit. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "driver/process/process.h"
#include "driver/ship/repository.h"

#define PROCESS "process."

static struct hf_ship_path directory_of(uid_t uid)
{
    return hf_ship_path(HF_REPO_RUN "/%u", (unsigned)uid);
}

static void make(uid_t uid, gid_t gid)
{
    mode_t mask = umask(0022);
    (void)mkdir(
        hf_ship_path("%.*s", (int)(strrchr(HF_REPO_RUN, '/') - HF_REPO_RUN), HF_REPO_RUN).text,
        0755);
    (void)mkdir(HF_REPO_RUN, 0755);
    (void)mkdir(directory_of(uid).text, 0700);
    if (lchown(directory_of(uid).text, uid, gid) < 0)
        (void)rmdir(directory_of(uid).text);
    (void)umask(mask);
}

void hf_scratch_prepare(const char *user)
{
    struct hf_process_user found;
    if (geteuid() == 0 && hf_process_find_user(user, &found) == 0)
        make(found.uid, found.gid);
}

static struct hf_ship_path own_directory(void)
{
    struct hf_ship_path directory = directory_of(geteuid());
    if (geteuid() == 0 && access(directory.text, F_OK) < 0)
        make(0, 0);
    return directory;
}

struct hf_ship_path hf_scratch_path(const char *about, const char *suffix)
{
    return hf_ship_path("%s/%.16s.%s", own_directory().text,
                        hf_ship_digest_of(about, strlen(about)).hex, suffix);
}

struct hf_ship_path hf_scratch_directory(const char *purpose)
{
    struct hf_ship_path own = own_directory();
    json_auto_t *names = hf_ship_names(NULL, own.text);
    for (size_t n = 0; n < json_array_size(names); n++) {
        const char *name = json_string_value(json_array_get(names, n));
        if (strncmp(name, PROCESS, strlen(PROCESS)) == 0 &&
            kill((pid_t)strtol(name + strlen(PROCESS), NULL, 10), 0) < 0 && errno == ESRCH)
            (void)hf_ship_remove(hf_ship_path("%s/%s", own.text, name).text);
    }
    struct hf_ship_path path =
        hf_ship_path("%s/" PROCESS "%d.%s", own.text, (int)getpid(), purpose);
    (void)hf_ship_remove(path.text);
    return mkdir(path.text, 0700) == 0 ? path : (struct hf_ship_path){""};
}
