/*
 * create_login.h - the application's database and login, for `holdfast create --database`.
 *
 * Functions that return int return an exit code, and have reported any failure.
 */
#ifndef HF_CLI_CREATE_LOGIN_H
#define HF_CLI_CREATE_LOGIN_H

#include "cli/options.h"
#include "driver/provision/provision.h"

#define HF_LOGIN_PASSWORD_MAX 256U

struct hf_create_login {
    const char *database, *user, *password_file; /* the options; NULL = not given */
    char password[HF_LOGIN_PASSWORD_MAX + 1];
    bool changes;   /* something was missing */
    json_t *result; /* fields for the command's JSON output */
};

/* Checks the options, and reads or generates the password. */
int hf_create_login_prepare(struct hf_create_login *login, const struct hf_options *options);

/* Adds what is missing on the instance's primary, and reports the steps through job. `exists` is
 * false in the dry run of a new instance. Does nothing without --database. */
int hf_create_login_run(struct hf_create_login *login, const struct hf_options *options,
                        const struct hf_provision *job, bool exists);

void hf_create_login_release(struct hf_create_login *login);

#endif
