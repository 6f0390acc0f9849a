/*
 * helper.h - runs a function of a replication stream in a new execution of this program.
 *
 * The stream has threads, whose locks would stay held in a forked copy of its process.
 */
#ifndef HF_DRIVER_SERVER_HELPER_H
#define HF_DRIVER_SERVER_HELPER_H

#include "base/child.h"
#include "driver/driver.h"

/* Returns the exit status. hf_child_spec.fd is open as HF_CHILD_FD. */
typedef int (*hf_helper_fn)(const struct hf_driver_request *request, unsigned option);

/* Makes the program run `function` instead of main when it is executed under that name. */
#define HF_HELPER(name, function)                                                                  \
    __attribute__((constructor)) static void enter_##function(int argc, char **argv)               \
    {                                                                                              \
        hf_helper_enter(name, function, argc, argv);                                               \
    }
void hf_helper_enter(const char *name, hf_helper_fn function, int argc, char **argv);

/* Starts the helper spec.name. Returns as hf_child_spawn. */
int hf_helper_spawn(struct hf_child_spec spec, const struct hf_driver_request *request,
                    unsigned option, struct hf_child *ret);

#endif
