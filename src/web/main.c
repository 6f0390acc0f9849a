/* holdfast-web - metrics, health addresses, API and console of a node. See
 * docs/reference/control-protocol.md.
 */
#include <fcntl.h>
#include <getopt.h>
#include <grp.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "web/address.h"
#include "web/arguments.h"
#include "web/certificate.h"
#include "web/metrics.h"
#include "web/openapi.h"
#include "web/operations.h"
#include "web/renew.h"
#include "web/serve.h"

#define EXIT_SETTINGS 78 /* a restart does not help */
#define TLS_CHECK_S 2

struct places {
    const char *settings, *state, *run;
};

static void print_usage(FILE *out)
{
    (void)fputs("usage: holdfast-web [OPTIONS]\n"
                "Serves metrics, health checks, the HTTP API and the console. Runs on each node.\n",
                out);
#define USAGE_LINE(letter, name, value, text, fallback)                                            \
    (void)fprintf(out, "  %-16s %s (%s)\n", "--" name " " value, text, fallback);
    HF_WEB_ARGUMENTS(USAGE_LINE)
#undef USAGE_LINE
    (void)fputs("  --openapi        print the OpenAPI description\n"
                "  --renew MS       issue the certificate if it is due; holdfastd runs this\n"
                "  --help, --version\n",
                out);
}

/* Its unit starts it as its own user. Who starts it as root gets the same, before it reads
 * anything.
 */
static bool leave_root(const struct places *places)
{
    const char *folders[] = {places->state, places->run};
    if (geteuid() != 0)
        return true;
    const struct passwd *user = getpwnam(HF_ROLES_WEB_USER);
    if (!user || user->pw_uid == 0) {
        hf_web_log(HF_LEVEL_ERROR, "refusing to run as root: user " HF_ROLES_WEB_USER
                                   " is missing; run systemd-sysusers to create it");
        return false;
    }
    for (size_t f = 0; f < 2; f++)
        if (mkdir(folders[f], 0755) == 0)
            (void)!lchown(folders[f], user->pw_uid, user->pw_gid);
    if (initgroups(user->pw_name, user->pw_gid) == 0 && setgid(user->pw_gid) == 0 &&
        setuid(user->pw_uid) == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0)
        return true;
    hf_web_log(HF_LEVEL_ERROR, "cannot switch to user " HF_ROLES_WEB_USER ": %s", strerror(errno));
    return false;
}

/* Where it is installed, as seen from sbin/. */
static char *beside(const char *place)
{
    char own[PATH_MAX] = "", *path = NULL;
    if (readlink("/proc/self/exe", own, sizeof(own) - 1) > 0)
        *strrchr(own, '/') = '\0';
    return asprintf(&path, "%s/../%s", own, place) < 0 ? NULL : path;
}

/* For `holdfast web login`. The file stays open, and locked, as long as this process lives. */
static void announce(struct hf_web *web, const char *run)
{
    static int before = -1;
    char path[PATH_MAX];
    struct hf_strbuf HF_STRBUF_CLEANUP fingerprint;
    hf_strbuf_init(&fingerprint);
    if (web->tls)
        hf_web_fingerprint(web->tls, &fingerprint);
    bool provisional = web->tls && !web->settings.certificate[0] &&
                       hf_web_is_provisional(SSL_CTX_get0_certificate(web->tls));
    json_decref(web->announced);
    web->announced = json_pack("{s:s, s:i, s:O?, s:s, s:b}", "listen", web->settings.listen, "port",
                               web->settings.port, "name", web->settings.name, "fingerprint",
                               fingerprint.data, "provisional", provisional);
    (void)snprintf(path, sizeof(path), "%s/" HF_WEB_ANNOUNCED, run);
    (void)unlink(path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
    if (before >= 0)
        (void)close(before);
    before = fd;
    if (fd < 0 || fchmod(fd, 0644) < 0 || json_dumpfd(web->announced, fd, JSON_COMPACT) < 0 ||
        flock(fd, LOCK_EX) < 0)
        hf_web_log(HF_LEVEL_ERROR,
                   "cannot write %s: %s; `holdfast web login` will not find this service", path,
                   strerror(errno));
}

struct tls_watch {
    struct hf_web *web;
    const struct places *places;
    uint64_t files;
    bool rejected; /* time or the removal of the last good copy can change that */
    struct hf_error logged;
};

/* Open connections keep the old certificate. So do new ones, while the new files are unusable. */
static void reload_tls(evutil_socket_t fd, short what, void *argument)
{
    struct tls_watch *watch = argument;
    struct hf_web *web = watch->web;
    struct hf_error error = {""};
    uint64_t files = hf_web_tls_files(&web->settings, watch->places->state);
    (void)fd, (void)what;
    bool changed = files != watch->files;
    if (!changed && !watch->rejected)
        return;
    watch->files = files;
    SSL_CTX *tls = hf_web_tls(&web->settings, watch->places->state, &watch->rejected, &error);
    changed |= strcmp(error.text, watch->logged.text) != 0;
    watch->logged = error;
    if (changed && error.text[0])
        hf_web_log(HF_LEVEL_ERROR, "%s", error.text);
    if (tls && changed) {
        SSL_CTX_free(web->tls);
        web->tls = tls;
    } else {
        SSL_CTX_free(tls);
    }
    if (changed) /* holdfastd watches this file, and then checks the certificate too */
        announce(web, watch->places->run);
}

static bool open_ports(struct hf_web *web, struct hf_error *error)
{
    const struct hf_web_settings *settings = &web->settings;
    if ((settings->port && hf_web_listen(web, settings->port, true, NULL, error) < 0) ||
        (settings->plain_port && hf_web_listen(web, settings->plain_port, false, NULL, error) < 0))
        return false;
    for (unsigned k = 0; k < settings->instance_port_count; k++)
        if (hf_web_listen(web, settings->instance_ports[k].port, false,
                          settings->instance_ports[k].instance, error) < 0)
            return false;
    return true;
}

static int run(struct hf_web *web, const struct places *places)
{
    struct hf_error error = {""};
    struct rlimit files;
    const struct hf_web_settings *settings = &web->settings;
    struct tls_watch watch = {.web = web, .places = places};
    (void)signal(SIGPIPE, SIG_IGN);
    if (getrlimit(RLIMIT_NOFILE, &files) == 0)
        (void)setrlimit(RLIMIT_NOFILE, &(struct rlimit){files.rlim_max, files.rlim_max});
    int r = hf_web_settings_read(places->settings, &web->settings, &error);
    watch.files = hf_web_tls_files(settings, places->state);
    if (r < 0 || (settings->port &&
                  !(web->tls = hf_web_tls(settings, places->state, &watch.rejected, &error)))) {
        hf_web_log(HF_LEVEL_ERROR, "%s", error.text);
        return EXIT_SETTINGS;
    }
    watch.logged = error;
    if (error.text[0])
        hf_web_log(HF_LEVEL_ERROR, "%s", error.text);
    if (!(web->loop = event_base_new()) || !open_ports(web, &error)) {
        hf_web_log(HF_LEVEL_ERROR, "%s", error.text);
        return 1;
    }
    web->tally = hf_web_tally_new(hf_wall_ms());
    announce(web, places->run);
    if (web->tls)
        (void)event_add(event_new(web->loop, -1, EV_PERSIST, reload_tls, &watch),
                        &(struct timeval){.tv_sec = TLS_CHECK_S});
    hf_web_log(HF_LEVEL_INFO, "started on %s: HTTPS port %u, HTTP port %u (0 = off)",
               settings->listen[0] ? settings->listen : "all addresses", settings->port,
               settings->plain_port);
    return event_base_dispatch(web->loop) < 0;
}

/* Only root can open the authority. The service's files are then read as its own user. */
static int renew(struct hf_web_settings *settings, const struct places *places,
                 uint64_t lifetime_ms, const char *public_name)
{
    struct hf_authority authority;
    struct hf_error error;
    (void)umask(0022);
    bool ready = hf_authority_open(HF_AUTHORITY_KEY, &authority) == 0 &&
                 getpwnam(HF_ROLES_WEB_USER) && leave_root(places) &&
                 hf_web_settings_read(places->settings, settings, &error) >= 0;
    if (public_name)
        (void)snprintf(settings->public_name, sizeof(settings->public_name), "%s", public_name);
    json_auto_t *result =
        ready ? hf_web_renew(&authority, settings, places->state, lifetime_ms) : NULL;
    hf_authority_close(&authority);
    return !result || json_dumpf(result, stdout, JSON_COMPACT) < 0;
}

static int print_openapi(void)
{
    json_t *json = hf_web_openapi();
    bool whole =
        json_dumpf(json, stdout, JSON_INDENT(1)) == 0 && puts("") >= 0 && fflush(stdout) == 0;
    json_decref(json);
    return !whole;
}

int main(int argc, char **argv)
{
    static const struct option options[] = {
#define OPTION(letter, name, value, text, fallback) {name, required_argument, NULL, letter},
        HF_WEB_ARGUMENTS(OPTION)
#undef OPTION
            {"openapi", no_argument, NULL, 'o'},
        {"renew", required_argument, NULL, 'n'},
        {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'v'},
        {NULL, 0, NULL, 0},
    };
    static struct hf_web web = {.socket = HF_WEB_SOCKET_PATH};
    struct places places = {HF_WEB_SETTINGS, HF_WEB_STATE, HF_WEB_RUN};
    int option;
    while ((option = getopt_long(argc, argv, "hv", options, NULL)) != -1) {
        const char **places_of[128] = {
            ['f'] = &places.settings, ['s'] = &places.state, ['r'] = &places.run,
            ['c'] = &web.socket,      ['p'] = &web.program,  ['d'] = &web.console};
        if (places_of[option]) {
            *places_of[option] = optarg;
        } else if (option == 'o') {
            return print_openapi();
        } else if (option == 'n') {
            return renew(&web.settings, &places, strtoull(optarg, NULL, 10), argv[optind]);
        } else if (option == 'v') {
            return puts("holdfast-web " HF_VERSION) < 0;
        } else {
            print_usage(option == 'h' ? stdout : stderr);
            return option == 'h' ? 0 : 2;
        }
    }
    if (optind != argc) {
        print_usage(stderr);
        return 2;
    }
    web.program = web.program ? web.program : beside(HF_WEB_PROGRAM);
    web.console = web.console ? web.console : beside(HF_WEB_CONSOLE);
    if (!web.program || !web.console)
        return 1;
    return leave_root(&places) ? run(&web, &places) : EXIT_SETTINGS;
}
