#include "group/links.h"

#include <errno.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "base/assert.h"
#include "base/clock.h"
#include "group/talk.h"

#define RECORD_MARK UINT64_C(0x736b6e696c666801)
#define DELAY_MAX_MS 60000u
#define READ_MAX 2048 /* records; a socket holds fewer: more at once is not what it should be */

struct record {
    uint64_t mark;
    uint64_t looked_ms;
    struct hf_group_links links;
};

struct hf_links {
    uv_loop_t *loop;
    struct hf_links_options options;
    struct hf_talk talk;
    uv_timer_t timer; /* without a child: start the next; with one: its last picture is too old */
    bool wanted;
    bool spoke; /* the child said something */
    uint64_t delay_ms, looked_ms;
    struct hf_group_links last; /* as told */
    const char *why;            /* as told */
};

static const struct hf_group_links unknown;
static const char ended[] = "the process that monitors the corosync links exited";

static void start_due(uv_timer_t *timer);
static void silent_due(uv_timer_t *timer);

int hf_links_say(int output, const struct hf_group_links *links, uint64_t looked_ms)
{
    struct record record = {.mark = RECORD_MARK, .looked_ms = looked_ms, .links = *links};
    ssize_t wrote = send(output, &record, sizeof(record), MSG_DONTWAIT | MSG_NOSIGNAL);
    return wrote < 0 && errno != EAGAIN && errno != EINTR ? -errno : 0;
}

/* ---- telling ---- */

static void tell(struct hf_links *links, const struct hf_group_links *now, const char *why)
{
    if (memcmp(&links->last, now, sizeof(*now)) == 0 && links->why == why)
        return;
    links->last = *now;
    links->why = why;
    links->options.told(links->options.user, now, why);
}

static void lose(struct hf_links *links, const char *why)
{
    hf_talk_kill(&links->talk);
    (void)uv_timer_stop(&links->timer);
    tell(links, &unknown, why);
}

/* ---- reading ---- */

static bool is_sound(const struct record *record, uint64_t now_ms)
{
    bool sound = record->mark == RECORD_MARK && record->looked_ms <= now_ms;
    for (unsigned link = 0; link < HF_GROUP_LINKS_MAX; link++)
        sound = sound && (record->links.up[link] & ~record->links.known[link]) == 0;
    return sound;
}

/* A record may be old news, when this process stood still and the socket kept it. */
static void take(struct hf_links *links, const struct record *record, uint64_t now_ms)
{
    HF_ASSERT(record->looked_ms <= now_ms);
    uint64_t age_ms = now_ms - record->looked_ms;
    if (age_ms >= links->options.silent_ms)
        return;
    links->spoke = true;
    links->looked_ms = record->looked_ms;
    (void)uv_timer_start(&links->timer, silent_due, links->options.silent_ms - age_ms, 0);
    tell(links, &record->links, NULL);
}

/* Takes what is there; false: this child is of no use, why says why. */
static bool read_all(struct hf_links *links, const char **why)
{
    *why = "the process that monitors the corosync links sent invalid data";
    for (int i = 0; i < READ_MAX; i++) {
        struct record record;
        enum hf_talk_heard heard = hf_talk_take(&links->talk, &record, sizeof(record));
        if (heard == HF_TALK_NOTHING)
            return true;
        if (heard == HF_TALK_END)
            *why = ended;
        uint64_t now_ms = hf_boottime_ms();
        if (heard != HF_TALK_RECORD || !is_sound(&record, now_ms))
            return false;
        take(links, &record, now_ms);
    }
    return false;
}

static void heard(void *user)
{
    struct hf_links *links = user;
    const char *why;
    if (!read_all(links, &why))
        lose(links, why);
}

static void silent_due(uv_timer_t *timer)
{
    struct hf_links *links = timer->data;
    const char *why;
    if (!read_all(links, &why))
        lose(links, why);
    else if (!uv_is_active((uv_handle_t *)timer))
        lose(links, "the process that monitors the corosync links timed out");
}

/* ---- the child's life ---- */

static void gone(void *user, int result)
{
    struct hf_links *links = user;
    (void)result;
    if (links->talk.ear)
        lose(links, ended);
    if (links->spoke)
        links->delay_ms = links->options.start_ms;
    else if (links->delay_ms * 2 <= DELAY_MAX_MS)
        links->delay_ms *= 2;
    if (links->wanted)
        (void)uv_timer_start(&links->timer, start_due, links->delay_ms, 0);
}

static int child_run(void *user, int output)
{
    const struct hf_links *links = user;
    return links->options.run(links->options.user, output);
}

static int start_child(struct hf_links *links)
{
    const struct hf_talk_options options = {
        .run = child_run, .done = gone, .heard = heard, .user = links, .name = "holdfast-links"};
    links->spoke = false;
    return hf_talk_begin(&links->talk, links->loop, &options);
}

static void start_due(uv_timer_t *timer)
{
    struct hf_links *links = timer->data;
    if (start_child(links) == 0) {
        (void)uv_timer_start(timer, silent_due, links->options.silent_ms, 0);
        return;
    }
    lose(links, "cannot start the process that monitors the corosync links");
    if (!links->talk.child)
        (void)uv_timer_start(timer, start_due, DELAY_MAX_MS, 0);
}

void hf_links_start(struct hf_links *links)
{
    if (links->wanted)
        return;
    links->wanted = true;
    links->delay_ms = links->options.start_ms;
    if (!links->talk.child)
        (void)uv_timer_start(&links->timer, start_due, links->delay_ms, 0);
}

void hf_links_stop(struct hf_links *links)
{
    links->wanted = false;
    lose(links, NULL);
}

void hf_links_tell(struct hf_links *links, const void *record, size_t size)
{
    hf_talk_say(&links->talk, record, size);
}

int hf_links_new(uv_loop_t *loop, const struct hf_links_options *options, struct hf_links **ret)
{
    struct hf_links *links = calloc(1, sizeof(*links));
    if (!links)
        return -ENOMEM;
    links->loop = loop;
    links->options = *options;
    (void)uv_timer_init(loop, &links->timer);
    links->timer.data = links;
    *ret = links;
    return 0;
}

static void timer_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void hf_links_free(struct hf_links *links)
{
    if (!links)
        return;
    hf_talk_cancel(&links->talk);
    uv_close((uv_handle_t *)&links->timer, timer_closed);
}

uint64_t hf_links_looked_ms(const struct hf_links *links)
{
    return links->looked_ms;
}
