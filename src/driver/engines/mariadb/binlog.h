/* binlog.h - the parts of the binary log format that archiving and restores read. */
#ifndef HF_DRIVER_MARIADB_BINLOG_H
#define HF_DRIVER_MARIADB_BINLOG_H

#include <stdbool.h>
#include <stdint.h>
#include <unistd.h>

enum {
    HF_BINLOG_FIRST_EVENT = 4, /* the offset of the event that describes the file */
    HF_BINLOG_QUERY = 2,
    HF_BINLOG_MYSQL_GTID = 33,
    HF_BINLOG_MYSQL_TAGGED_GTID = 42,
    HF_BINLOG_GTID = 162 /* has the start time of its transaction's last statement */
};

struct __attribute__((packed)) hf_binlog_event {
    uint32_t time_s;
    uint8_t type;
    uint32_t server, length, next;
    uint16_t flags;
};

/* Returns false unless a file of that size has a complete event at the offset. */
static inline bool hf_binlog_read(int fd, off_t offset, off_t size, struct hf_binlog_event *ret)
{
    return pread(fd, ret, sizeof(*ret), offset) == (ssize_t)sizeof(*ret) &&
           ret->length >= sizeof(*ret) && offset + ret->length <= size;
}

/* Whether the event begins a transaction. */
static inline bool hf_binlog_begins(const struct hf_binlog_event *event)
{
    return event->type == HF_BINLOG_GTID || event->type == HF_BINLOG_MYSQL_GTID ||
           event->type == HF_BINLOG_MYSQL_TAGGED_GTID;
}

#endif
