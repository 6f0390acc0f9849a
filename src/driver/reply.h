/*
 * reply.h - what a driver answers: how it went, and what the operation was to find out.
 *
 * A reply is a plain value of fixed size that crosses a socket. What only one operation tells
 * stands in a member with the name of that operation; all of it is 0 where there is nothing to
 * tell. Units: milliseconds. Text is NUL-terminated.
 */
#ifndef HF_DRIVER_REPLY_H
#define HF_DRIVER_REPLY_H

#include <stdbool.h>
#include <stdint.h>

#include "base/finding.h"
#include "base/recovery_work.h"
#include "driver/copy.h"

#define HF_DRIVER_TEXT_MAX 256u
#define HF_DRIVER_DISKS_MAX 16u

/* How an operation ended. */
enum hf_driver_status {
    HF_DRV_OK,
    HF_DRV_TIMEOUT,      /* the deadline passed; the worker was given up */
    HF_DRV_CRASHED,      /* the worker died */
    HF_DRV_NO_DEVICE,    /* the disk is not there */
    HF_DRV_IO,           /* the disk answers with errors */
    HF_DRV_UNSUPPORTED,  /* the disk has no persistent reservations */
    HF_DRV_NEWER,        /* a same or later generation holds the reservation: see acquire */
    HF_DRV_FOREIGN,      /* a key that is not of this cluster holds the reservation: see acquire */
    HF_DRV_TAKEN,        /* another instance of this cluster has the disk */
    HF_DRV_KEY_LOST,     /* our key is gone: another node took the disk */
    HF_DRV_WRONG_FS,     /* no file system, or another than stated */
    HF_DRV_CORRUPT_FS,   /* the file system needs a repair by a person */
    HF_DRV_BUSY,         /* still in use after its holders were killed */
    HF_DRV_NO_INTERFACE, /* no network interface is in the address's network, or it has no carrier
                          */
    HF_DRV_ADDRESS_USED, /* another host answers for the address */
    HF_DRV_NO_ENGINE,    /* it lacks its program, its data, or the like: see text */
    HF_DRV_ENGINE_EXIT,  /* the engine ended while starting; text has the end of its log */
    HF_DRV_ENGINE_STUCK, /* its recovery stands still */
    HF_DRV_NO_ANSWER,    /* the probe got no answer */
    HF_DRV_SLOW,         /* no answer, but the engine, or the disk, is at work */
    HF_DRV_DISK_FULL,    /* a file system has no room; a new start of the engine would find some */
    HF_DRV_DISK_CRAMMED, /* a file system has no room, and a new start would find none either */
    HF_DRV_READ_ONLY,    /* a file system takes no writes */
    HF_DRV_EXHAUSTED,    /* it answers, and has no connection or memory to spare */
    HF_DRV_CHECK_FAILED, /* it answers, and a check of the administrator says no */
    HF_DRV_UNWELL,       /* it reports an error of its own, which its level of health counts */
    HF_DRV_RECOVERS,     /* it admits nobody, and its recovery from a crash advances */
    HF_DRV_AILING,       /* it serves, and says that it may fail soon */
    HF_DRV_OFF_ALREADY,  /* power off: it was, before anybody asked for it */
    HF_DRV_STILL_ON,     /* power off: the switch took the command, and says that it is on */
    HF_DRV_FABRIC,       /* power: the agent would shut or open a path instead; nothing was done */
    HF_DRV_FAILED,       /* anything else: error and text say what */
};

/* What a line of an engine look is about. */
enum hf_look_about {
    HF_LOOK_ELSEWHERE, /* it keeps that on no disk of its own */
    HF_LOOK_NEEDS,     /* "setting path": it reads that of its node; "" first */
    HF_LOOK_LACKS,     /* this node does not have that for it */
};

/* By what the log of an engine is limited. */
enum hf_pace_means {
    HF_PACE_OWN,      /* its own settings: they are tight enough, or no limit was asked for */
    HF_PACE_SETTINGS, /* ours, in their place; the text names them */
    HF_PACE_COMMANDS, /* checkpoints that are asked for; the text says why no setting does it */
    HF_PACE_FIXED,    /* nothing: the administrator has fixed the setting; the text says where */
};

/* How much of a server's certificate a replica can verify. */
enum hf_verify { HF_VERIFY_NOTHING, HF_VERIFY_ISSUER, HF_VERIFY_FULL };

/* The certificate that a running server presents. */
struct hf_driver_served {
    uint8_t verify;                   /* enum hf_verify */
    bool foreign;                     /* the cluster did not issue it */
    bool rejected;                    /* by clients that use the printed connection strings */
    uint32_t config;                  /* of the request */
    uint64_t expires_ms, renew_ms;    /* wall clock; 0 = never */
    char file[128];                   /* of a foreign certificate */
    char problem[HF_DRIVER_TEXT_MAX]; /* why TLS is not as configured, or "" */
    /* Short fingerprints, each followed by a space: of the authority of a foreign certificate, and
     * of those that this server trusts as a replica. "" = unknown, or too many. */
    char issuer[10], trusted[128];
};

struct hf_driver_reply {
    uint64_t id;
    uint32_t op;      /* enum hf_driver_op */
    uint32_t status;  /* enum hf_driver_status */
    bool more;        /* further replies of this operation follow */
    bool spent;       /* its worker still waits for a path to a disk, and takes no other */
    int32_t error;    /* errno, 0 = none */
    uint32_t took_ms; /* since the worker got the request */
    int32_t pid;      /* engine start: main process */
    /* Bytes of the engine's own log. Engine start, its last reply: replayed by the recovery. Probe:
     * written since the newest checkpoint, as a recovery now would replay them; of the last look.
     */
    bool log_known;
    uint64_t log_bytes;
    union {
        struct {
            uint64_t key; /* HF_DRV_OK: preempted, 0 = nobody had it; NEWER, FOREIGN: found */
            uint32_t generation; /* in that key, when it is of this cluster */
        } acquire;
        struct {
            uint64_t value;   /* mount: the lowest, UINT64_MAX if none; stamp: the one written */
            uint32_t missing; /* mount: number of locations without one */
        } stamp;
        struct hf_driver_found {
            bool mounted; /* any disk of the instance is mounted */
            bool address_up;
            bool incomplete;         /* a volume group lacks a LUN on this node */
            bool engine_running;     /* its cgroup has processes */
            bool companions_may_run; /* some were started on this node, and not stopped since */
            bool key_on_all_disks;   /* registered, and reservation held by us, on every disk */
            bool needs_restart;      /* a manually started server cannot be supervised as it is */
            bool rejected;           /* it is being shut down */
            int32_t engine_pid;      /* main process, 0 = none or unknown */
            uint32_t key_generation; /* generation in our registered key; 0 = not registered */
            uint64_t
                other_key; /* of those with another tag, one of the highest generation; 0 = none */
        } inspect;
        struct hf_driver_companions {
            uint8_t down;    /* a bit for each, by its place in the request */
            uint8_t failing; /* those of them that keep failing */
        } companions;
        struct hf_driver_room {         /* disk check: of the file system of each disk */
            uint64_t bytes;             /* 0 = not known, or it has none */
            uint64_t free;              /* for others than root; HF_OP_ROOM: for root */
            uint64_t files, files_free; /* 0 = it has no such limit */
            bool read_only;
        } room[HF_DRIVER_DISKS_MAX];
        struct {
            uint32_t about; /* enum hf_look_about */
        } look;
        struct {
            bool put_back;      /* it was gone */
            uint32_t interface; /* on which it stands; 0 = none */
            char address[48];   /* the address that the reply describes */
        } address_keep;
        struct {
            uint16_t data_version; /* major, of the engine's data; 0 = it is not known */
            bool written;          /* where it does not run: who uses its disks may write to them */
            bool incomplete;       /* a volume group lacks a LUN on this node */
            bool keys_read;        /* the reservation was read, and */
            uint16_t holder;       /* this Corosync node ID holds it; 0 = none does */
        } uses;
        struct {
            uint64_t place; /* where it stands on the disk (heartbeat/block.h) */
        } heartbeat;
        struct {
            uint32_t rest_ms; /* its next sign of life comes so much later than usual */
        } key_watch;
        struct {            /* engine recheck: text = what speaks against it, "" = nothing */
            uint64_t print; /* of its files; 0 = not all could be asked */
            bool same;      /* as in the request: nothing was asked, the last answer holds */
            bool starts;    /* it was asked, and would start again */
            bool loses;     /* the same, and may lose what it acknowledged */
            bool whole;     /* its places were looked at, and a move would leave nothing behind */
            bool stays;     /* text: what a move would leave behind; nothing else was asked */
            bool in_part;   /* text: it would start again, and serves only in part */
        } recheck;
        struct hf_driver_paced { /* the counters only grow while the engine runs */
            uint32_t means;      /* enum hf_pace_means */
            bool at_file;        /* it failed at the file in which limits are noted */
            bool by_itself;      /* these settings keep the limit whatever the load */
            uint64_t position;   /* in its log, bytes */
            uint64_t written;    /* bytes of pages, for its checkpoints */
            uint64_t waited_ms;  /* by those for the disk; 0 = it does not say */
            uint64_t records;    /* in its log; 0 = it does not say */
            uint64_t recorded;   /* bytes of those */
            uint64_t pages;      /* bytes of the whole pages among them, were none compressed */
            uint64_t own_limit;  /* bytes of log that its own settings allow */
            uint64_t least;      /* bytes of log that it may have under any limit */
        } pace;
        struct {
            bool raises, lowers; /* a restart changes a limit that replicas must match */
            struct hf_driver_served tls;
            char version[16]; /* as the running server reports it */
        } reload;
        struct hf_driver_copies copies;
        struct {
            uint64_t bytes; /* noted, or read */
        } warm;
        struct {
            uint32_t doubts; /* a print of settings that are worth a recheck; 0 = none is */
            bool recovers;   /* the text is about a recovery, whether it advances or not */
            bool is_sample;  /* repeats the last reply, with new log_bytes and totals */
            struct hf_recovery_work totals;
        } probe;
        struct hf_storage_speed speed;
        struct {
            uint32_t silent_ms; /* HF_DRV_NO_ANSWER: dead for so long. HF_DRV_SLOW: none is written
                                   for so long, and the disk answers; 0 = none was ever seen */
            uint32_t others;    /* how many other nodes answered meanwhile */
        } heartbeat_watch;
    };
    uint32_t finding;              /* enum hf_finding_code of the text */
    char text[HF_DRIVER_TEXT_MAX]; /* for people: what happened, "" = nothing to add */
};

/* Sends a reply; streams and ENGINE_START call it more than once. Returns 0 or a negative errno
 * (the daemon is gone: the operation should end). */
typedef int (*hf_driver_reply_fn)(void *user, const struct hf_driver_reply *reply);

/* Fills a failed reply: status, errno, and a text for people. */
__attribute__((format(printf, 4, 5))) void hf_reply_fail(struct hf_driver_reply *reply,
                                                         enum hf_driver_status status, int error,
                                                         const char *format, ...);

/* One-line text of a status, for people. */
const char *hf_driver_status_text(enum hf_driver_status status);

#endif
