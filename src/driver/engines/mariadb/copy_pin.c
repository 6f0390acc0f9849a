/* copy_pin.c - hard links to a log index. If a link fails, the index counts as not pinned. */
#include "driver/engines/mariadb/copy_pin.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/theirs.h"
#include "driver/ship/ship.h"

static struct hf_ship_path pin_path(const char *index, unsigned number)
{
    return hf_ship_path("%s.pin%u", index, number);
}

static int make_link(void *argument)
{
    const char *const *paths = argument;
    (void)unlink(paths[1]);
    return link(paths[0], paths[1]);
}

bool hf_pin_link(const char *user, const char *from, const char *to)
{
    const char *paths[] = {from, to};
    return hf_theirs_do(user, make_link, (void *)paths) == 0;
}

struct pair {
    const char *user, *one, *other;
};

/* Returns 1 for the same file, 0 for different ones, or -1 with errno. */
static int compare(void *argument)
{
    const struct pair *pair = argument;
    struct stat one;
    struct stat other;
    if (hf_theirs_stat(pair->user, pair->one, &one) < 0 ||
        hf_theirs_stat(pair->user, pair->other, &other) < 0)
        return -1;
    return one.st_dev == other.st_dev && one.st_ino == other.st_ino;
}

bool hf_pin_is_same(const char *user, const char *one, const char *other)
{
    return hf_theirs_do(user, compare, &(struct pair){user, one, other}) == 1;
}

enum hf_pin hf_pin_check(const char *user, const char *index)
{
    struct hf_ship_path pin = pin_path(index, 1);
    int same = hf_theirs_do(user, compare, &(struct pair){user, pin.text, index});
    /* An I/O error is no evidence, and must not renew the pin. */
    if (same == 1 || (same < 0 && errno != ENOENT))
        return HF_PIN_HOLDS;
    return hf_pin_is_same(user, pin.text, pin_path(index, 2).text) ? HF_PIN_REPLACED : HF_PIN_NONE;
}

void hf_pin_set(const char *user, const char *index)
{
    if (hf_pin_link(user, index, pin_path(index, 2).text))
        (void)hf_pin_link(user, pin_path(index, 2).text, pin_path(index, 1).text);
}

void hf_pin_remove(const char *user, const char *index)
{
    (void)hf_theirs_unlink(user, pin_path(index, 1).text);
    (void)hf_theirs_unlink(user, pin_path(index, 2).text);
}
