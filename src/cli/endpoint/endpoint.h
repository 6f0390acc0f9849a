/*
 * endpoint.h - where clients find the databases of a cluster, and the strings that drivers take.
 *
 * A client connects to what moves with the instance: its network name, or its virtual address where
 * no name is stated. With `address: none`, it tries every possible owner. User and password
 * are the client's own and stand in no string.
 */
#ifndef HF_CLI_ENDPOINT_H
#define HF_CLI_ENDPOINT_H

#include <stddef.h>
#include <stdint.h>

#include "base/strbuf.h"
#include "core/spec.h"

/* A database of an instance, or an instance for which none is listed. Texts are the
 * specification's own: valid as long as that is. */
struct hf_endpoint {
    const struct hf_instance_spec *instance;
    const struct hf_instance_spec *source;   /* of a copy, which is for reading; else NULL */
    const struct hf_database_spec *database; /* NULL = none is listed */
    const char *host;                        /* "" = the instance has neither name nor address */
    uint16_t port;                           /* 0 = not known for this kind of engine */
    const struct hf_spec *spec;
    uint64_t nodes; /* if not 0, clients try these nodes, and host is the first of them */
};

enum hf_driver {
    HF_DRIVER_LIBPQ,
    HF_DRIVER_JDBC,
    HF_DRIVER_ODBC,
    HF_DRIVER_DOTNET,
    HF_DRIVER_JAVASCRIPT,
    HF_DRIVER_LIBMARIADB,
    HF_DRIVERS
};

/* "libpq", "JDBC", "ODBC", ".NET", ... */
const char *hf_driver_word(enum hf_driver driver);

/* The one whose string is shown when nobody asks for a certain one. */
enum hf_driver hf_driver_first(const struct hf_instance_spec *instance);

/* The endpoints of all instances (only = NULL), or of one, in the order of the file. The list is
 * the caller's (free); NULL with *ret_count = 0 when there is none, and NULL with *ret_count > 0
 * when memory ran out. */
struct hf_endpoint *hf_endpoints(const struct hf_spec *spec, const char *only, size_t *ret_count);

/* The file with which clients verify the server, or NULL with `tls: off`. */
const char *hf_endpoint_ca(const struct hf_endpoint *endpoint);

/* Appends the hosts, separated by commas. with_port: each as host:port, as in a URL. */
void hf_endpoint_hosts(const struct hf_endpoint *endpoint, bool with_port, struct hf_strbuf *out);

/* Appends what the driver takes to connect: a URI of libpq (PostgreSQL's documentation, 34.1.1.2),
 * a JDBC URL, a connection string of ODBC, .NET or libmariadb, the settings of node's pg as JSON.
 * Returns NULL, or why there is none, with nothing added. */
const char *hf_endpoint_string(const struct hf_endpoint *endpoint, enum hf_driver driver,
                               struct hf_strbuf *out);

#endif
