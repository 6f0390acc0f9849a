#include "driver/engines/sqlserver/talker.h"

#include <ctype.h>
#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <sybdb.h>

#include "base/child.h"
#include "driver/engines/server/credentials.h"
#include "driver/process/process.h"

#define LIBRARY "libsybdb.so.5"
#define SERVER "holdfast" /* in the library's configuration, and as the application */
#define NOBODY "holdfast-without-credentials"
#define LOGIN_S 86400       /* whoever waits for it has the deadline */
#define SEVERITY_REMARK 10  /* above it a message is an error */
#define VALUE_BYTES_MAX 100 /* of what is no text: it grows when it becomes one */

/* clang-format off */
#define FUNCTIONS(F) \
    F(dbinit) F(dberrhandle) F(dbmsghandle) F(dblogin) F(dbsetlname) F(dbsetlogintime) \
    F(tdsdbopen) F(dbloginfree) F(dbcmd) F(dbsqlexec) F(dbresults) F(dbnextrow) F(dbnumcols) \
    F(dbcoltype) F(dbdata) F(dbdatlen) F(dbconvert) F(dbdead)
/* clang-format on */

#define POINTER(name) __typeof__(name) *name;
static struct {
    FUNCTIONS(POINTER)
} lib;

/* What the handlers heard since the last end. */
static struct hf_talk heard;

static void tell(const struct hf_talk *talk)
{
    if (send(HF_CHILD_FD, talk, sizeof(*talk), MSG_NOSIGNAL) < 0)
        _exit(0);
}

static void tell_end(enum hf_talk_news news)
{
    heard.news = news;
    for (char *at = heard.text; *at; at++)
        *at = iscntrl((unsigned char)*at) ? ' ' : *at;
    tell(&heard);
    if (news == HF_TALK_ENDED)
        _exit(0);
    memset(&heard, 0, sizeof(heard));
}

static void give_up(const char *what, const char *why)
{
    heard.fault = HF_SQLSERVER_OURS;
    (void)snprintf(heard.text, sizeof(heard.text), "%.199s", what);
    size_t used = strlen(heard.text);
    if (why)
        (void)snprintf(heard.text + used, sizeof(heard.text) - used, ": %s", why);
    tell_end(HF_TALK_ENDED);
}

/* The first error is the cause: "cannot open database" comes before "login failed". */
static int on_message(DBPROCESS *link, DBINT number, int state, int severity, char *text,
                      char *server, char *procedure, int line)
{
    (void)link, (void)state, (void)server, (void)procedure, (void)line;
    if (severity > SEVERITY_REMARK && heard.fault != HF_SQLSERVER_SAID) {
        heard.fault = HF_SQLSERVER_SAID;
        heard.error = (unsigned)number;
        (void)snprintf(heard.text, sizeof(heard.text), "%.170s (error %d)", text ? text : "",
                       number);
    }
    return 0;
}

/* Any other answer would have the library end the process. */
static int on_error(DBPROCESS *link, int severity, int number, int cause, char *text, char *reason)
{
    (void)link, (void)severity, (void)text;
    if (!heard.text[0] && number != SYBESMSG)
        (void)snprintf(heard.text, sizeof(heard.text), "%s: %.120s",
                       number == SYBECONN ? "cannot connect" : "the connection was lost",
                       cause > 0 && reason  ? reason
                       : number == SYBESEOF ? "closed by the server"
                       : text               ? text
                                            : "");
    return INT_CANCEL;
}

static void load(void)
{
    void *library = dlopen(LIBRARY, RTLD_NOW | RTLD_LOCAL);
    bool whole = library != NULL;
#define FIND(name) whole = whole && (lib.name = (__typeof__(name) *)dlsym(library, #name)) != NULL;
    FUNCTIONS(FIND)
    if (!whole)
        give_up(HF_SQLSERVER_NO_LIBRARY, dlerror());
}

static int try_library(void *user, int fd)
{
    (void)user, (void)fd;
    return dlopen(LIBRARY, RTLD_LAZY | RTLD_LOCAL) ? 0 : 1;
}

/* A failed fork says nothing about the library. */
bool hf_sqlserver_can_talk(void)
{
    struct hf_child child;
    return hf_child_spawn(&(struct hf_child_spec){.run = try_library}, &child) < 0 ||
           hf_child_wait(&child, HF_CHILD_FOREVER) == 0;
}

/* The library reads no further file once it has found its server in one. It checks no certificate
 * without a list of authorities: a server makes its own, and this one is on this node. */
static void configure(const struct hf_driver_request *request)
{
    char path[32];
    int fd = memfd_create("freetds.conf", 0);
    if (fd < 0 ||
        dprintf(fd,
                "[" SERVER "]\nhost = %s\nport = %u\ntds version = 7.4\nencryption = require\n"
                "client charset = UTF-8\ntext size = 4096\n",
                request->address[0] ? request->address : "127.0.0.1", request->engine.port) < 0)
        give_up("cannot create the FreeTDS configuration file", strerror(errno));
    (void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    if (clearenv() != 0 || setenv("FREETDSCONF", path, 1) < 0)
        give_up("cannot set the environment for FreeTDS", strerror(errno));
}

/* What a server sends is not read by root. */
static void become_user(const char *name)
{
    struct hf_process_user user;
    int r = geteuid() == 0 ? hf_process_find_user(name, &user) : 1;
    if (r == 0)
        r = hf_process_become(&user);
    if (r < 0)
        give_up(name, r == -ENOENT ? "there is no such user" : strerror(-r));
    (void)prctl(PR_SET_DUMPABLE, 0);
}

static DBPROCESS *log_in(const struct hf_credentials *credentials, const char *database)
{
    LOGINREC *login = lib.dbinit() == SUCCEED ? lib.dblogin() : NULL;
    (void)lib.dberrhandle(on_error);
    (void)lib.dbmsghandle(on_message);
    (void)lib.dbsetlogintime(LOGIN_S);
    if (!login || lib.dbsetlname(login, credentials->login, DBSETUSER) != SUCCEED ||
        lib.dbsetlname(login, credentials->password, DBSETPWD) != SUCCEED ||
        lib.dbsetlname(login, SERVER, DBSETAPP) != SUCCEED ||
        lib.dbsetlname(login, database, DBSETDBNAME) != SUCCEED)
        give_up("FreeTDS rejected the credentials", "the login name or password may be too long");
    DBPROCESS *link = lib.tdsdbopen(login, SERVER, 1);
    lib.dbloginfree(login);
    return link;
}

/* The server's words have the login's name, where a slip in the file may have put the password. */
static void explain_refusal(const struct hf_driver_request *request, const char *unread)
{
    if (unread)
        (void)snprintf(heard.text, sizeof(heard.text), "%.199s", unread);
    else
        (void)snprintf(heard.text, sizeof(heard.text),
                       "Login failed (error %u): check the login name and password in %.128s",
                       heard.error, hf_credentials_path(&request->engine));
}

static void read_value(DBPROCESS *link, int column, char *ret)
{
    const BYTE *data = lib.dbdata(link, column);
    DBINT length = lib.dbdatlen(link, column);
    int type = lib.dbcoltype(link, column);
    if (!data || length <= 0)
        return;
    if (type == SYBCHAR || type == SYBVARCHAR || type == SYBTEXT || type == SYBNTEXT)
        (void)snprintf(ret, HF_SQLSERVER_VALUE_MAX, "%.*s", (int)length, (const char *)data);
    else if (length <= VALUE_BYTES_MAX)
        (void)lib.dbconvert(link, type, data, length, SYBCHAR, (BYTE *)ret, -1);
}

static bool tell_rows(DBPROCESS *link)
{
    int status;
    while ((status = lib.dbnextrow(link)) != NO_MORE_ROWS && status != FAIL) {
        struct hf_talk talk = {.news = HF_TALK_ROW};
        int count = lib.dbnumcols(link);
        for (; (int)talk.row.count < count && talk.row.count < HF_SQLSERVER_COLUMNS;
             talk.row.count++)
            read_value(link, (int)talk.row.count + 1, talk.row.values[talk.row.count]);
        tell(&talk);
    }
    return status != FAIL;
}

static enum hf_talk_news run(DBPROCESS *link, const char *statement)
{
    bool well = lib.dbcmd(link, statement) == SUCCEED && lib.dbsqlexec(link) == SUCCEED;
    RETCODE results;
    /* A batch goes on behind a statement that failed. */
    for (unsigned failed = 0;
         !lib.dbdead(link) && failed < 100 && (results = lib.dbresults(link)) != NO_MORE_RESULTS;) {
        if (results != SUCCEED || !tell_rows(link)) {
            well = false;
            failed++;
        }
    }
    if (lib.dbdead(link))
        return HF_TALK_ENDED;
    return well && heard.fault != HF_SQLSERVER_SAID ? HF_TALK_DONE : HF_TALK_FAILED;
}

_Noreturn void hf_sqlserver_talk(const struct hf_driver_request *request, const char *database)
{
    struct hf_credentials credentials;
    struct hf_error error;
    char statement[HF_SQLSERVER_STATEMENT_MAX + 1];
    ssize_t n;
    bool known = hf_credentials_read(&request->engine, &credentials, &error) == 0;
    if (!known)
        credentials = (struct hf_credentials){.login = NOBODY, .password = NOBODY};
    configure(request);
    load();
    become_user(request->engine.user);
    DBPROCESS *link = log_in(&credentials, database && database[0] ? database : "master");
    explicit_bzero(&credentials, sizeof(credentials));
    if (!link && heard.error == HF_SQLSERVER_LOGIN_FAILED)
        explain_refusal(request, known ? NULL : error.text);
    tell_end(link ? HF_TALK_DONE : HF_TALK_ENDED);
    while ((n = recv(HF_CHILD_FD, statement, sizeof(statement) - 1, 0)) > 0) {
        statement[n] = '\0';
        tell_end(run(link, statement));
    }
    _exit(0);
}
