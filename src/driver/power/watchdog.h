/*
 * watchdog.h - the watchdog that resets this node when the daemon stops petting it.
 *
 * Happy path: open arms it with a timeout; pet at least every third of that; disarm stops it, when
 * nothing of the cluster runs here any more.
 * One that does only some times takes the longest that is not above the wanted one, else its
 * shortest: timeout_s is what it really has.
 * Failure modes (negative errno): -ENOENT there is no watchdog device; -EBUSY another program has
 * it; -ERANGE it takes no time that is known; -EPERM from disarm: it cannot be stopped once armed
 * (nowayout), it stays open, and the node is reset unless petting goes on. The same holds when open
 * fails but leaves fd open: such a watchdog was armed by the opening.
 * Closing without disarm, or the end of the process, leaves it armed: that is its purpose.
 */
#ifndef HF_DRIVER_WATCHDOG_H
#define HF_DRIVER_WATCHDOG_H

#include <stdbool.h>

struct hf_watchdog {
    int fd; /* -1 = not armed */
    unsigned timeout_s;
    unsigned least_s; /* it never has more than the wanted time or this; 0 = never more than wanted,
                         from HF_WATCHDOG_QUICK_S on */
};

#define HF_WATCHDOG_QUICK_S 3u  /* less is not looked for: feeding would come too late */
#define HF_WATCHDOG_SLOW_S 255u /* nor is more */

#define HF_WATCHDOG_NONE ((struct hf_watchdog){.fd = -1})

/* Opens and arms; device is usually /dev/watchdog. */
int hf_watchdog_open(struct hf_watchdog *dog, const char *device, unsigned timeout_s);

/* Changes the time of an armed watchdog. On one that is not armed it does nothing. */
int hf_watchdog_set(struct hf_watchdog *dog, unsigned timeout_s);

/* Restarts the countdown. On a watchdog that is not armed it does nothing. */
int hf_watchdog_pet(struct hf_watchdog *dog);

/* Whether it says that it has reset this computer before this boot; a software watchdog never does.
 */
bool hf_watchdog_fired(const struct hf_watchdog *dog);

/* Stops the countdown and closes. */
int hf_watchdog_disarm(struct hf_watchdog *dog);

#endif
