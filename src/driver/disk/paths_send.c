#include "driver/disk/paths_send.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"

#define STACK (256u << 10)
#define NEXT_MS 100u   /* so long one path is asked alone */
#define ABORT_MS 1000u /* and with a preempt */
#define RETURN_MS                                                                                  \
    250u /* so often paths that are down are looked at, while all others are silent                \
          */

struct job {
    struct job *next;
    struct hf_path path;
    struct hf_pr_command command;
    struct hf_pr_answer answer;
    int result;
    bool done, left; /* left: nobody waits for it, and it frees itself */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t came = PTHREAD_COND_INITIALIZER;
static struct job *under_way;

static int send_on(const struct job *job, struct hf_pr_answer *ret)
{
    char device[HF_PATH_NAME_MAX + 8];
    struct stat found;
    (void)snprintf(device, sizeof(device), "/dev/%s", job->path.name);
    int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    bool same = fstat(fd, &found) == 0 && found.st_rdev == job->path.number;
    int r = same ? hf_pr_send(fd, &job->command, ret) : -ENXIO;
    (void)close(fd);
    return r;
}

static void take_out(struct job *job)
{
    struct job **link = &under_way;
    while (*link != job)
        link = &(*link)->next;
    *link = job->next;
}

static void *run(void *user)
{
    struct job *job = user;
    int r = send_on(job, &job->answer);
    pthread_mutex_lock(&lock);
    take_out(job);
    job->result = r;
    job->done = true;
    if (job->left)
        free(job);
    pthread_cond_broadcast(&came);
    pthread_mutex_unlock(&lock);
    return NULL;
}

/* ---- With the lock ---- */

static bool is_taken(dev_t number)
{
    const struct job *job = under_way;
    while (job && job->path.number != number)
        job = job->next;
    return job != NULL;
}

/* NULL: the path gets none now. */
static struct job *begin(const struct hf_path *path, const struct hf_pr_command *command)
{
    pthread_attr_t how;
    pthread_t thread;
    struct job *job = path->down || is_taken(path->number) ? NULL : malloc(sizeof(*job));
    if (!job)
        return NULL;
    *job = (struct job){.next = under_way, .path = *path, .command = *command};
    pthread_attr_init(&how);
    pthread_attr_setdetachstate(&how, PTHREAD_CREATE_DETACHED);
    pthread_attr_setstacksize(&how, STACK);
    int r = pthread_create(&thread, &how, run, job);
    pthread_attr_destroy(&how);
    if (r == 0)
        return under_way = job;
    free(job);
    return NULL;
}

/* Until some job is done, or that time of hf_monotonic_ms. */
static void wait_until(uint64_t until_ms)
{
    struct timespec until = {(time_t)(until_ms / 1000), (long)(until_ms % 1000) * 1000000};
    (void)pthread_cond_clockwait(&came, &lock, CLOCK_MONOTONIC, &until);
}

static int end(struct job *job, struct hf_pr_answer *ret)
{
    if (!job || !job->done) {
        if (job)
            job->left = true;
        return HF_PATH_SILENT;
    }
    int r = job->result;
    if (ret && r == 0)
        *ret = job->answer;
    free(job);
    return r;
}

/* What the disk says counts more than what a path does. */
static int weight(int r)
{
    return r == 0                ? 5
           : r == HF_PR_CONFLICT ? 4
           : r == -EOPNOTSUPP    ? 3
           : r == -EAGAIN        ? 2
                                 : r != HF_PATH_SILENT;
}

static int weightier(int one, int other)
{
    return weight(other) > weight(one) ? other : one;
}

/* One command on its way over the paths of a disk. */
struct round {
    struct hf_paths paths;
    bool all;
    /* That another path finds a preempt done does not say that the first has ended its aborts. */
    bool aborts;
    struct job *jobs[HF_PATHS_MAX];
    unsigned waiting;     /* jobs that are not done */
    int best;             /* of those that are */
    uint64_t answered_ms; /* when the disk was seen to have answered; 0 = not yet */
};

static void count(struct round *round)
{
    round->waiting = 0;
    for (unsigned p = 0; p < round->paths.count; p++) {
        const struct job *job = round->jobs[p];
        round->waiting += job && !job->done;
        if (job && job->done)
            round->best = weightier(round->best, job->result);
    }
    bool answered = weight(round->best) >= weight(-EAGAIN) && !(round->aborts && round->waiting);
    if (answered && !round->answered_ms)
        round->answered_ms = hf_monotonic_ms();
}

/* On so many paths that have had none; those that carry data first, and each in its turn. */
static unsigned begin_more(struct round *round, const struct hf_pr_command *command, unsigned most)
{
    static unsigned turn;
    unsigned begun = 0, all = round->paths.count;
    turn++;
    for (unsigned k = 0; k < 2 * all && begun < most; k++) {
        unsigned p = (turn + k) % all;
        if (round->jobs[p] || round->paths.list[p].failed != (k >= all))
            continue;
        round->jobs[p] = begin(&round->paths.list[p], command);
        begun += round->jobs[p] != NULL;
    }
    return begun;
}

/* While one is silent, another that was down or has failed may come back. */
static void look_again(struct round *round)
{
    struct hf_paths now;
    if (!round->paths.map || hf_paths_read(round->paths.map, &now) < 0)
        return;
    for (unsigned p = 0; p < round->paths.count; p++) {
        for (unsigned k = 0; k < now.count; k++)
            if (now.list[k].number == round->paths.list[p].number)
                round->paths.list[p] = now.list[k];
        if (round->jobs[p] && round->jobs[p]->done &&
            weight(round->jobs[p]->result) < weight(-EAGAIN)) {
            (void)end(round->jobs[p], NULL);
            round->jobs[p] = NULL;
        }
    }
}

static bool any_taken(const struct round *round)
{
    for (unsigned p = 0; p < round->paths.count; p++)
        if (is_taken(round->paths.list[p].number))
            return true;
    return false;
}

static bool is_over(const struct round *round, uint64_t now_ms)
{
    if (round->aborts && round->waiting)
        return false;
    if (round->answered_ms)
        return !round->waiting || now_ms >= round->answered_ms + HF_PATH_PATIENCE_MS;
    return !any_taken(round);
}

static void go_round(struct round *round, const struct hf_pr_command *command)
{
    uint64_t next_ms = 0, again_ms = hf_monotonic_ms() + RETURN_MS;
    for (count(round); round->all || round->best != 0; count(round)) {
        uint64_t now_ms = hf_monotonic_ms();
        if (now_ms >= again_ms) {
            look_again(round);
            again_ms = now_ms + RETURN_MS;
        }
        if (!round->waiting || now_ms >= next_ms) {
            unsigned begun = begin_more(round, command, round->all ? HF_PATHS_MAX : 1);
            if (!begun && is_over(round, now_ms))
                return;
            next_ms = now_ms + (round->aborts && begun ? ABORT_MS : NEXT_MS);
        }
        wait_until(next_ms);
    }
}

/* ---- Without ---- */

static int send_round(const struct hf_paths *paths, const struct hf_pr_command *command,
                      int *results, struct hf_pr_answer *answer)
{
    struct round round = {.paths = *paths,
                          .all = results != NULL,
                          .aborts = command->action == HF_PR_PREEMPT_ABORT,
                          .best = HF_PATH_SILENT};
    pthread_mutex_lock(&lock);
    go_round(&round, command);
    for (unsigned p = 0; p < paths->count; p++) {
        int r = end(round.jobs[p], answer);
        if (results)
            results[p] = r;
    }
    pthread_mutex_unlock(&lock);
    return round.best == HF_PATH_SILENT ? -ENOLINK : round.best;
}

int hf_paths_send_any(const struct hf_paths *paths, const struct hf_pr_command *command,
                      struct hf_pr_answer *ret)
{
    return send_round(paths, command, NULL, ret);
}

int hf_paths_send_all(const struct hf_paths *paths, const struct hf_pr_command *command,
                      int results[HF_PATHS_MAX])
{
    return send_round(paths, command, results, NULL);
}

int hf_path_send(const struct hf_path *path, const struct hf_pr_command *command,
                 uint32_t patience_ms, struct hf_pr_answer *ret)
{
    uint64_t until_ms = hf_monotonic_ms() + patience_ms;
    pthread_mutex_lock(&lock);
    struct job *job = begin(path, command);
    while (job && !job->done && hf_monotonic_ms() < until_ms)
        wait_until(until_ms);
    int r = end(job, ret);
    pthread_mutex_unlock(&lock);
    return r;
}

bool hf_paths_left_behind(void)
{
    pthread_mutex_lock(&lock);
    bool some = under_way != NULL;
    pthread_mutex_unlock(&lock);
    return some;
}
