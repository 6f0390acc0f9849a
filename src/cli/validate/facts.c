/* Facts of this node, as validate takes them and as `inspect facts` prints them. */
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/diagnose/diagnose.h"
#include "cli/exits.h"
#include "cli/host_name.h"
#include "cli/read_file.h"
#include "cli/spec_text.h"
#include "cli/validate/source.h"
#include "driver/disk/filesystem_check.h"
#include "driver/disk/filesystem_options.h"
#include "driver/disk/nvme.h"
#include "driver/disk/reservation_device.h"
#include "driver/disk/scsi.h"
#include "driver/engines/examine.h"
#include "driver/measure/machine.h"
#include "driver/power/fence_agent.h"
#include "group/corosync_judge.h"
#include "validate/facts.h"

/* Reading the keys asks the disk and changes nothing. */
static const char *reservations(void *user, const char *device)
{
    struct hf_reservation_state state;
    (void)user;
    int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return NULL;
    int r = hf_pr_read_keys(fd, &state);
    close(fd);
    if (r == 0)
        return "yes";
    return r == -EOPNOTSUPP || r == -ENOTTY || r == -EINVAL ? "no" : NULL;
}

/* Until it has told what happened to it before. 0 when it answered. */
static int ask(const char *device, const struct hf_scsi_request *request,
               struct hf_scsi_answer *said)
{
    int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    int r = fd < 0 ? -errno : 0;
    *said = (struct hf_scsi_answer){.sense = HF_SENSE_UNIT_ATTENTION};
    for (int i = 0; i < 4 && r == 0 && said->sense == HF_SENSE_UNIT_ATTENTION; i++)
        r = hf_scsi_command(fd, request, said);
    if (fd >= 0)
        close(fd);
    return r;
}

/* Whether it is NVMe; then what hf_nvme_caches says. */
static bool ask_nvme(const char *device, int *ret)
{
    int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return false;
    bool is = hf_nvme_is(fd);
    *ret = is ? hf_nvme_caches(fd) : 0;
    close(fd);
    return is;
}

/* The caching page of MODE SENSE. */
static int caches(void *user, const char *device)
{
    uint8_t answer[64] = {0};
    const uint8_t command[6] = {0x1a, 0x08, 0x08, 0, sizeof(answer), 0};
    struct hf_scsi_request request = {
        .command = command, .length = sizeof(command), .data = answer, .size = sizeof(answer)};
    struct hf_scsi_answer said;
    (void)user;
    int r;
    if (ask_nvme(device, &r))
        return r < 0 ? -1 : r;
    r = ask(device, &request, &said);
    size_t page = 4u + answer[3]; /* behind the header and the block descriptors */
    if (r < 0 || said.status != 0 || page + 2 >= sizeof(answer) || (answer[page] & 0x3f) != 0x08)
        return -1;
    return answer[page + 2] >> 2 & 1;
}

/* TEST UNIT READY. A read would wait for as long as the kernel has patience. */
static int is_ready(void *user, const char *device)
{
    const uint8_t command[6] = {0};
    struct hf_scsi_request request = {.command = command, .length = sizeof(command)};
    struct hf_scsi_answer said;
    (void)user;
    int r;
    if (ask_nvme(device, &r))
        return r >= 0 ? 1 : r == -EAGAIN || r == -EIO || r == -ENXIO || r == -ENODEV ? 0 : -1;
    r = ask(device, &request, &said);
    if (r < 0)
        return r == -EIO || r == -ENXIO || r == -ENODEV ? 0 : -1;
    return said.status == 0 || said.status == HF_SCSI_RESERVATION_CONFLICT;
}

static bool impatient(void *user, const char *device)
{
    struct hf_paths paths;
    struct stat found;
    (void)user;
    return stat(device, &found) == 0 && hf_paths_read(found.st_rdev, &paths) == 0 && paths.map &&
           !paths.queues;
}

static bool content(void *user, const char *device, char *ret, size_t size)
{
    (void)user;
    return hf_filesystem_find(device, ret, size) == 0;
}

static const char *power(void *user, const struct hf_agent_spec *spec, const char *node,
                         uint64_t until_ms, char *said, size_t room)
{
    struct hf_agent agent = {.program = spec->program};
    struct hf_error error;
    (void)user;
    if (hf_fence_options_read(spec->options_file, node, &agent.options, &error) < 0) {
        (void)snprintf(said, room, "%s", error.text);
        return "unknown";
    }
    enum hf_agent_answer answer = hf_agent_ask(&agent, "status", until_ms);
    (void)snprintf(said, room, "%s",
                   answer == HF_AGENT_LATE ? "the fence agent timed out" : agent.said);
    return answer == HF_AGENT_DONE ? "on" : answer == HF_AGENT_OFF ? "off" : "unknown";
}

static json_t *agent_is(void *user, const struct hf_agent_spec *spec, uint64_t until_ms)
{
    struct hf_agent agent = {.program = spec->program};
    struct hf_agent_traits traits;
    (void)user;
    if (!hf_agent_meet(&agent, until_ms, &traits, NULL) && !hf_agent_refusal(&traits))
        return NULL;
    return json_pack("{s:s, s:b, s:s*}", "kind", hf_agent_kind_word(traits.kind), "status",
                     traits.status, "refusal", hf_agent_refusal(&traits));
}

static bool outlet(void *user, const struct hf_agent_spec *spec, const char *node,
                   uint64_t until_ms, char *ret, size_t size)
{
    struct hf_agent agent = {.program = spec->program};
    struct hf_error error;
    (void)user;
    return hf_fence_options_read(spec->options_file, node, &agent.options, &error) == 0 &&
           hf_agent_outlet(&agent, until_ms, ret, size);
}

static bool answers(const struct addrinfo *address, int patience_ms)
{
    struct pollfd wait = {.events = POLLOUT};
    int error = 0;
    socklen_t size = sizeof(error);
    wait.fd = socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (wait.fd < 0)
        return false;
    bool there = connect(wait.fd, address->ai_addr, address->ai_addrlen) == 0 ||
                 (errno == EINPROGRESS && poll(&wait, 1, patience_ms) == 1 &&
                  getsockopt(wait.fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0);
    close(wait.fd);
    return there;
}

static bool reaches(void *user, const char *host, unsigned port, int patience_ms)
{
    const struct addrinfo wanted = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all = NULL;
    char service[16];
    bool there = false;
    (void)user;
    (void)snprintf(service, sizeof(service), "%u", port);
    if (getaddrinfo(host, service, &wanted, &all) != 0)
        return false;
    for (const struct addrinfo *one = all; one && !there; one = one->ai_next)
        there = answers(one, patience_ms);
    freeaddrinfo(all);
    return there;
}

static int mounts(void *user, const char *type, const char *options, char *why, size_t size)
{
    (void)user;
    return hf_mount_options_try(type, options, why, size);
}

static int timings(void *user, const struct hf_cluster_spec *cluster, char *why, size_t size)
{
    struct hf_error refusal, words;
    (void)user;
    enum hf_corosync_verdict verdict =
        hf_corosync_judge(cluster->token_ms, cluster->consensus_ms, &words);
    if (verdict == HF_COROSYNC_TAKES || verdict == HF_COROSYNC_NOT_ASKED)
        return verdict == HF_COROSYNC_TAKES ? 0 : -EIO;
    hf_corosync_refusal(verdict, cluster->token_ms, cluster->consensus_ms, &refusal);
    (void)snprintf(why, size, "%.80s: %.160s", refusal.text, words.text);
    return 1;
}

bool hf_facts_in_force(const struct hf_facts_request *request)
{
    return request->text && strstr(request->text, HF_EXAMINE_IN_FORCE);
}

json_t *hf_facts_here(const struct hf_spec *spec, const char *text)
{
    struct hf_facts_source source = {.root = "",
                                     .reservations = reservations,
                                     .caches = caches,
                                     .impatient = impatient,
                                     .answers = is_ready,
                                     .content = content,
                                     .volume = hf_volume_here,
                                     .power = power,
                                     .agent = agent_is,
                                     .outlet = outlet,
                                     .engine = hf_engine_here,
                                     .connections = hf_connections_here,
                                     .mounts = mounts,
                                     .timings = timings,
                                     .others = hf_others_here,
                                     .poolers = hf_poolers_here,
                                     .repository = hf_repository_here,
                                     .reaches = reaches,
                                     .is_virtual = hf_machine_is_virtual(),
                                     .storage_only =
                                         text && strstr(text, HF_EXAMINE_STORAGE) == text,
                                     .user = &(struct hf_facts_request){spec, text}};
    return hf_facts_collect(&source, spec);
}

int hf_inspect_facts(const char *file)
{
    struct hf_spec *spec = NULL;
    size_t length = 0;
    int code = HF_EXIT_OK;
    char *text = NULL;
    if (file) {
        text = hf_read_cluster_file("inspect", file, &length, "");
        code = !text ? HF_EXIT_FILE : HF_EXIT_OK;
        if (text && length > 0) /* nothing: as without a file */
            code = hf_spec_as_it_is("inspect", hf_read_file_name(file), text, length, &spec);
    }
    if (code != HF_EXIT_OK) {
        free(text);
        return code;
    }
    bool logs = text && strncmp(text, HF_EXAMINE_LOGS, strlen(HF_EXAMINE_LOGS)) == 0;
    json_t *facts = logs ? hf_logs_requested(spec, text) : hf_facts_here(spec, text);
    bool good = facts && json_dumpf(facts, stdout, JSON_INDENT(1)) == 0 && printf("\n") > 0 &&
                fflush(stdout) == 0;
    json_decref(facts);
    free(spec);
    free(text);
    if (!good)
        (void)fprintf(
            stderr,
            "holdfast inspect: cannot write the system information; the output is incomplete\n");
    return good ? HF_EXIT_OK : HF_EXIT_REFUSED;
}
