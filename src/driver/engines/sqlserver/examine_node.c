/*
 * examine_node.c - what this node's files say of SQL Server, whether it runs here or not.
 *
 * Happy path: a print of the login, the edition out of the last error log, and no more.
 * Failure modes: a file is missing, or closed to the server's user -> a line says which; of the
 * edition that it cannot be told. All is read as that user, whose folder it is.
 */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/encoding.h"
#include "base/engine.h"
#include "base/stated.h"
#include "base/theirs.h"
#include "driver/disk/mark.h"
#include "driver/engines/server/credentials.h"
#include "driver/engines/server/needs.h"
#include "driver/engines/server/version.h"
#include "driver/engines/sqlserver/examine.h"
#include "driver/engines/sqlserver/key.h"

#define CONF_FILE HF_SQLSERVER_HOME "/mssql.conf"
#define ERROR_LOG HF_SQLSERVER_HOME "/log/errorlog"
#define TEXT_MAX 16384u

/* Its first bytes. How many, or a negative errno. */
static ssize_t read_head(const struct hf_driver_request *request, const char *path, char *ret,
                         size_t size)
{
    int fd = hf_theirs_open(request->engine.user, path, O_RDONLY, 0);
    if (fd < 0)
        return -errno;
    ssize_t n = read(fd, ret, size);
    n = n < 0 ? -errno : n;
    (void)close(fd);
    return n;
}

/* "" without one. Of UTF-16 what is ASCII will do. ret: TEXT_MAX bytes. */
static void read_text(const struct hf_driver_request *request, const char *path, char *ret)
{
    ssize_t n = read_head(request, path, ret, TEXT_MAX - 1);
    size_t length = 0;
    for (ssize_t k = n > 0 ? (ssize_t)hf_encoding_mark(ret, (size_t)n) : 0; k < n; k++)
        if (ret[k])
            ret[length++] = ret[k];
    ret[length] = '\0';
}

/* ---- The login ---- */

/* Sealed with the machine key: who has that and the data has the server anyway. */
void hf_sqlserver_state_login(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    struct hf_credentials credentials;
    struct hf_error error;
    char both[2 * HF_CREDENTIAL_MAX], prints[3][HF_SQLSERVER_PRINT_MAX];
    bool has = !hf_server_comes_along(request, hf_credentials_path(&request->engine)) &&
               hf_credentials_read(&request->engine, &credentials, &error) == 0;
    if (has)
        (void)snprintf(both, sizeof(both), "%s\n%s", credentials.login, credentials.password);
    if (has && hf_sqlserver_key_print(request, prints[0]) == 0 &&
        hf_sqlserver_key_seal(request, credentials.login, prints[1]) == 0 &&
        hf_sqlserver_key_seal(request, both, prints[2]) == 0)
        hf_strbuf_addf(out, HF_STATED_LOGIN HF_STATED_IS "%.8s %.8s %.8s\n", prints[0], prints[1],
                       prints[2]);
    else if (has)
        hf_strbuf_add(out, HF_STATED_LOGIN HF_STATED_UNKNOWN
                      "the SQL Server machine key cannot be read\n");
    explicit_bzero(&credentials, sizeof(credentials));
    explicit_bzero(both, sizeof(both));
}

/* ---- Settings ---- */

static char *trim(char *text)
{
    text += strspn(text, " \t\r");
    for (size_t length = strlen(text); length > 0 && isspace((unsigned char)text[length - 1]);)
        text[--length] = '\0';
    return text;
}

/* "section.key" of the mssql.conf that it would have here; "" = its own default. ret: PATH_MAX
 * bytes. False: that file cannot be made, and the error says why. */
static bool setting(const struct hf_driver_request *request, const char *name, char *ret,
                    struct hf_error *error)
{
    struct hf_strbuf HF_STRBUF_CLEANUP conf;
    char section[64] = "", full[160];
    hf_strbuf_init(&conf);
    bool made = hf_sqlserver_conf(request, &conf, error) >= 0;
    char *rest = made && conf.length ? conf.data : NULL, *line;
    ret[0] = '\0';
    while ((line = strsep(&rest, "\n")) != NULL) {
        const char *key = trim(strsep(&line, "="));
        key += hf_encoding_mark(key, strlen(key));
        if (key[0] == '[')
            (void)snprintf(section, sizeof(section), "%.*s", (int)strcspn(key + 1, "]"), key + 1);
        (void)snprintf(full, sizeof(full), "%s.%.80s", section, key);
        if (line && strcasecmp(full, name) == 0)
            (void)snprintf(ret, PATH_MAX, "%s", trim(line));
    }
    return made;
}

/* The file that a setting names, as this node has it; otherwise where it names none. */
static void named_file(const struct hf_driver_request *request, const char *name,
                       const char *otherwise, char *ret)
{
    char value[PATH_MAX];
    struct hf_error error;
    (void)setting(request, name, value, &error);
    hf_sqlserver_outside(request, value[0] ? value : otherwise, ret, PATH_MAX);
}

void hf_sqlserver_error_log(const struct hf_driver_request *request, char *ret)
{
    named_file(request, "filelocation.errorlogfile", ERROR_LOG, ret);
}

static const char *const files[] = {"network.tlscert", "network.tlskey",
                                    "network.kerberoskeytabfile"};

int hf_sqlserver_named_files(const struct hf_driver_request *request, const char *unused,
                             uint64_t until_ms, struct hf_strbuf *out)
{
    char path[PATH_MAX];
    (void)unused, (void)until_ms;
    for (size_t k = 0; k < sizeof(files) / sizeof(files[0]); k++) {
        named_file(request, files[k], "", path);
        if (path[0] == '/')
            hf_strbuf_addf(out, "%s %s\n", files[k], path);
    }
    return 0;
}

/* The instance's own counts also where the node's file cannot be read. ret: PATH_MAX bytes. */
static void stated_or_nodes(const struct hf_driver_request *request, const char *name, char *ret)
{
    struct hf_error error;
    if (!hf_sqlserver_setting(request, name, ret, PATH_MAX))
        (void)setting(request, name, ret, &error);
}

bool hf_sqlserver_is_enabled(const struct hf_driver_request *request, const char *name)
{
    char value[PATH_MAX];
    stated_or_nodes(request, name, value);
    return hf_sqlserver_is_true(value);
}

/* The server listens on one address or on all. SQL Server Agent connects to the local host, so it
 * needs all, but that must not take the port from another instance. */
bool hf_sqlserver_binds_address(const struct hf_driver_request *request)
{
    return request->address[0] && !request->addresses.more_count &&
           (request->engine.port_shared || !hf_sqlserver_is_enabled(request, "sqlagent.enabled"));
}

void hf_sqlserver_agent_check(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    if (hf_sqlserver_is_enabled(request, "sqlagent.enabled") &&
        hf_server_main_process(request->instance, 0) > 0 &&
        hf_server_is_bound(request->address, request->engine.port) &&
        !hf_server_is_bound("127.0.0.1", request->engine.port))
        hf_strbuf_add(out, "SQL Server Agent jobs may not run, because the server does not listen "
                           "on localhost; give the instance its own engine.port and restart it\n");
}

void hf_sqlserver_folders_check(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    static const char *const keys[] = {"filelocation.defaultdatadir", "filelocation.defaultlogdir"};
    char value[PATH_MAX], path[PATH_MAX];
    for (size_t k = 0; hf_examined_for_people(request) && k < sizeof(keys) / sizeof(keys[0]); k++) {
        stated_or_nodes(request, keys[k], value);
        hf_sqlserver_outside(request, value, path, sizeof(path));
        hf_server_named_place(request, HF_FINDING_OTHER, keys[k], path, out);
    }
}

void hf_sqlserver_state_tls(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char value[PATH_MAX];
    stated_or_nodes(request, "network.forceencryption", value);
    if (!hf_sqlserver_is_true(value))
        hf_strbuf_add(out, HF_STATED_TLS HF_STATED_MISSING
                      "`network.forceencryption: 1`, `network.tlscert` and `network.tlskey`\n");
}

/* ---- Memory ---- */

void hf_sqlserver_state_memory(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char value[PATH_MAX];
    stated_or_nodes(request, HF_SQLSERVER_MEMORY, value);
    if (value[0])
        hf_strbuf_addf(out, HF_STATED_MEMORY HF_STATED_IS "%s\n", value);
}

/* The server starts all the same, so it is no reason to keep a failover from this node. */
static void lacks_memory(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char value[PATH_MAX];
    long has = sysconf(_SC_PHYS_PAGES) / (1048576 / sysconf(_SC_PAGESIZE));
    stated_or_nodes(request, HF_SQLSERVER_MEMORY, value);
    if (has > 0 && strtod(value, NULL) > (double)has)
        hf_strbuf_addf(hf_strbuf_tag(out, HF_FINDING_LOW_MEMORY),
                       HF_SQLSERVER_MEMORY " is %.20s MiB, and the node has %ld MiB\n", value, has);
}

/* ---- The edition ---- */

/*
 * A log begins with what @@VERSION says, whose last line is "\tStandard Edition (64-bit) on Linux".
 * One of `mssql-conf set-edition` goes on with "The new edition is [Enterprise Edition]".
 */
static bool edition_in(const char *log, char *ret, size_t size)
{
    static const char changed[] = "The new edition is [";
    const char *begin = strstr(log, changed), *end = strstr(log, " (64-bit) on ");
    if (begin) {
        begin += strlen(changed);
        end = begin + strcspn(begin, "]\r\n");
    } else if (end) {
        for (begin = end; begin > log && !strchr("\t\n", begin[-1]);)
            begin--;
    }
    if (!begin || begin == end)
        return false;
    (void)snprintf(ret, size, "%.*s", (int)(end - begin), begin);
    return true;
}

/* No setting has it: it is in a file of the server's own format. The instance's last log on this
 * node tells; before it has one the node's, which a setup leaves. */
void hf_sqlserver_state_edition(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char log[TEXT_MAX], own[PATH_MAX], edition[96];
    const char *const logs[] = {own, ERROR_LOG};
    hf_sqlserver_error_log(request, own);
    for (size_t k = 0; k < 2; k++) {
        read_text(request, logs[k], log);
        if (edition_in(log, edition, sizeof(edition))) {
            hf_strbuf_addf(out, HF_SQLSERVER_EDITION HF_STATED_IS "%s\n", edition);
            return;
        }
    }
    hf_strbuf_add(out, HF_SQLSERVER_EDITION HF_STATED_UNKNOWN
                  "no SQL Server error log on this node shows the edition; run the instance on "
                  "this node once, or run `mssql-conf set-edition`\n");
}

/* Its first line is "Microsoft SQL Server 2022 (RTM-CU12) (KB5033663) - 16.0.4115.5 (X64)". */
unsigned hf_sqlserver_logged_version(const struct hf_driver_request *request)
{
    static const char before[] = ") - ";
    char log[TEXT_MAX], path[PATH_MAX];
    hf_sqlserver_error_log(request, path);
    read_text(request, path, log);
    char *rest = strstr(log, "Microsoft SQL Server "), *end = NULL;
    const char *at = rest ? strstr(strsep(&rest, "\n"), before) : NULL;
    unsigned long major = at ? strtoul(at + strlen(before), &end, 10) : 0;
    return major && major < 100 && *end == '.' ? (unsigned)major : 0;
}

/* ---- What a start needs ---- */

void hf_sqlserver_needs(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    unsigned ran = hf_sqlserver_ran_version(request);
    hf_mark_tell(request, out);
    hf_sqlserver_key_needs(request, out);
    if (ran)
        hf_strbuf_addf(out, HF_SERVER_VERSION_NEED "%u\n", ran);
}

static void lacks_licence(const struct hf_driver_request *request, struct hf_strbuf *out)
{
    char value[PATH_MAX];
    struct hf_error error;
    if (!setting(request, "eula.accepteula", value, &error))
        hf_strbuf_addf(out, "%s\n", error.text);
    else if (toupper((unsigned char)value[0]) != 'Y')
        hf_strbuf_add(out, CONF_FILE
                      ": the licence has not been accepted on this node; run mssql-conf setup\n");
}

static struct hf_server_version installed_version(const struct hf_driver_engine *engine,
                                                  uint64_t until_ms)
{
    (void)engine;
    return hf_server_version_major(hf_sqlserver_version(until_ms));
}

void hf_sqlserver_lacks(const struct hf_driver_request *request, uint64_t until_ms,
                        struct hf_strbuf *out)
{
    static const char *const none[] = {NULL};
    char path[PATH_MAX];
    hf_server_needs(request, none, out);
    if (hf_examined_for_people(request))
        lacks_memory(request, out);
    if (!hf_sqlserver_can_talk())
        hf_strbuf_add(out, HF_SQLSERVER_NO_LIBRARY "\n");
    if (!hf_sqlserver_setting(request, HF_SQLSERVER_STRICT, path, sizeof(path)) &&
        hf_sqlserver_is_enabled(request, HF_SQLSERVER_STRICT))
        hf_strbuf_add(out,
                      CONF_FILE " sets " HF_SQLSERVER_STRICT ": " HF_SQLSERVER_STRICT_TEXT "\n");
    hf_sqlserver_key_lacks(request, out);
    hf_server_version_lacks(request, installed_version, until_ms, out);
    if (!hf_server_comes_along(request, CONF_FILE))
        lacks_licence(request, out);
    for (size_t k = 0; k < sizeof(files) / sizeof(files[0]); k++) {
        named_file(request, files[k], "", path);
        hf_server_need(request, files[k], path, out);
    }
}
