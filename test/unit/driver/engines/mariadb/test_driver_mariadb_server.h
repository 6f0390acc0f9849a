/* test_driver_mariadb_server.h - a real MariaDB server for the tests of the driver, among the
 * servers of test_driver_postgresql_server.h and as they are. */
#ifndef HF_TEST_DRIVER_MARIADB_SERVER_H
#define HF_TEST_DRIVER_MARIADB_SERVER_H

#include "driver/engines/mariadb/mariadb.h"
#include "unit/driver/engines/postgresql/test_driver_postgresql_server.h"

/* Fails the test when the part is not in the text. */
void expect_part(const char *text, const char *part);

/* A file with that text. */
void mariadb_write(const char *path, const char *text);

/* Request for the one instance, whose data is made on first use. */
struct hf_driver_request mariadb_request(void);
void mariadb_settings(struct hf_driver_request *request, const char *settings);

struct mariadb_replies {
    int count;
    int signal; /* for the server, as soon as it has a pid */
    struct hf_driver_reply first, last;
};

struct mariadb_replies mariadb_start(const struct hf_driver_request *request, int signal);
struct hf_driver_reply mariadb_stop(const struct hf_driver_request *request, uint32_t mode);

/* Both want it to succeed. */
struct mariadb_replies mariadb_must_start(const struct hf_driver_request *request);
void mariadb_must_stop(const struct hf_driver_request *request);

/* One value as the local administrator; keep: the connection stays open there, NULL = it is closed.
 */
void mariadb_query(const struct hf_driver_request *request, const char *statement, char *ret,
                   size_t size, struct hf_mariadb *keep);

/* Teardown of a test: ends what it left. */
int mariadb_end(void **state);

#endif
