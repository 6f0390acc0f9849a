/* mutate_binlog.c - changes, repeats or removes one event of a log, and keeps its length correct.
 */
#include <stdlib.h>
#include <string.h>

#include "driver/engines/mariadb/binlog.h"
#include "target.h"

#define MAGIC                                                                                      \
    "\xfe"                                                                                         \
    "bin"
#define EVENTS_MAX 256U
#define EVENT_MAX 4096U

struct span {
    size_t at, length;
};

static size_t find_events(const uint8_t *data, size_t size, struct span *ret)
{
    size_t count = 0;
    struct hf_binlog_event event;
    for (const uint8_t *at = data; (at = memmem(at, size - (at - data), MAGIC, 4)) != NULL;) {
        for (at += 4; count < EVENTS_MAX && sizeof(event) <= size - (at - data);
             at += event.length) {
            memcpy(&event, at, sizeof(event));
            if (event.length < sizeof(event) || event.length > size - (at - data) ||
                event.length > EVENT_MAX)
                break;
            ret[count++] = (struct span){at - data, event.length};
        }
    }
    return count;
}

size_t LLVMFuzzerCustomMutator(uint8_t *data, size_t size, size_t max_size, unsigned seed)
{
    enum { CHANGE, INSERT, REMOVE, WAYS = 6 };
    struct span events[EVENTS_MAX];
    uint8_t event[EVENT_MAX];
    size_t count = find_events(data, size, events);
    unsigned way = rand_r(&seed) % WAYS;
    if (!count || way > REMOVE)
        return LLVMFuzzerMutate(data, size, max_size);
    struct span old = events[rand_r(&seed) % count];
    struct span taken = way == INSERT ? events[rand_r(&seed) % count] : old;
    uint32_t length = way == REMOVE ? 0 : taken.length;
    memcpy(event, data + taken.at, length);
    if (way == CHANGE)
        length = LLVMFuzzerMutate(event, length, sizeof(event));
    memcpy(event + offsetof(struct hf_binlog_event, length), &length, sizeof(length));
    old.length = way == INSERT ? 0 : old.length;
    if (size - old.length + length > max_size)
        return LLVMFuzzerMutate(data, size, max_size);
    memmove(data + old.at + length, data + old.at + old.length, size - old.at - old.length);
    memcpy(data + old.at, event, length);
    return size - old.length + length;
}
