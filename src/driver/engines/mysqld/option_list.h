/*
 * option_list.h - options in the order in which a server reads them.
 *
 * A list is a JSON array of [name, value]. Names are in the server's own spelling, without loose_.
 * The value is null for an option such as skip_name_resolve. An option can occur several times.
 */
#ifndef HF_DRIVER_MYSQLD_OPTION_LIST_H
#define HF_DRIVER_MYSQLD_OPTION_LIST_H

#include "driver/engines/mariadb/mariadb.h"

struct hf_mysqld_reader {
    const struct hf_mariadb_dialect *dialect;
    struct hf_program print_defaults;
    const char *user;
    struct hf_server_version series; /* selects a section such as [mysqld-8.4]; may be empty */
};

struct hf_mysqld_reader hf_mysqld_reader(const struct hf_driver_engine *engine);

/* The server's options in a file and its includes; "" = the system's files. NULL after a failure.
 */
json_t *hf_mysqld_read_file(const struct hf_mysqld_reader *reader, const char *path);
/* The same for data/my.cnf, which may be missing. */
json_t *hf_mysqld_read_data(const struct hf_mysqld_reader *reader, const char *data);
/* Appends the values of SET PERSIST in a data directory. */
void hf_mysqld_add_persisted(const struct hf_mysqld_reader *reader, const char *data, json_t *list);

const char *hf_mysqld_name_at(const json_t *list, size_t n);
const char *hf_mysqld_value_at(const json_t *list, size_t n); /* NULL without a value */
/* The last value of an option, "" if it has none, or NULL if the list lacks it. */
const char *hf_mysqld_value(const json_t *list, const char *name);

/* Appends an option. `name` may have any spelling, and `value` may be NULL. */
void hf_mysqld_add(json_t *list, const char *name, const char *value);
void hf_mysqld_remove(json_t *list, const char *name);
/* Replaces options by the strings of an object, and consumes it. False if it is NULL. */
bool hf_mysqld_override(json_t *list, json_t *values);

/* A new object with the effective value of each option; skip_name becomes name = OFF. */
json_t *hf_mysqld_by_name(const json_t *list);
/* The name of the option that sets a variable, and the reverse. */
const char *hf_mysqld_option_of(const char *variable);
const char *hf_mysqld_variable_of(const char *option);

/* Appends the lines of an option file. */
void hf_mysqld_print(const json_t *list, struct hf_strbuf *out);

/* Appends a word to a list that is separated by commas, unless that has it. */
void hf_mysqld_mention(struct hf_strbuf *out, const char *word);

#endif
