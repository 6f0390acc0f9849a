/* holdfast web login, token, logout: sessions for console and API. */
#include <fcntl.h>
#include <getopt.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/ca.h"
#include "base/clock.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/output/time_text.h"
#include "cli/verbs.h"
#include "cli/verbs/preview.h"
#include "daemon/control/verbs.h"
#include "web/address.h"

#define VERB "web"
#define TOKEN_S (90 * 86400)
#define START_MS 1000U
#define POLL_MS 100

struct wish {
    json_t *request;
    bool json, dry_run;
};

/* 0: it is none, or has no unit. */
static json_int_t seconds_of(const char *text)
{
    static const struct {
        const char *words;
        double seconds;
    } units[] = {{" s sec second seconds ", 1}, {" m min minute minutes ", 60},
                 {" h hour hours ", 3600},      {" d day days ", 86400},
                 {" w week weeks ", 604800},    {" y year years ", 365 * 86400}};
    char *unit = NULL, word[16];
    double number = strtod(text, &unit);
    (void)snprintf(word, sizeof(word), " %s ", unit + strspn(unit, " "));
    for (size_t u = 0; unit[0] && u < sizeof(units) / sizeof(units[0]); u++) {
        double seconds = number * units[u].seconds;
        if (strcasestr(units[u].words, word) && strcmp(unit, "M") != 0 && seconds >= 1 &&
            seconds <= HF_CONTROL_SESSION_MAX_S)
            return (json_int_t)seconds;
    }
    return 0;
}

static int take_option(int option, char **argv, struct wish *wish)
{
    if (option == 'j')
        wish->json = true;
    else if (option == 'd')
        wish->dry_run = true;
    else if (option == 'a')
        (void)json_object_set_new(wish->request, "all", json_true());
    else if (option == 'r' && hf_role_find(optarg) == HF_ROLE_NONE)
        return hf_answer_usage(VERB, "--role must be view, operate or administer");
    else if (option == 'r')
        (void)json_object_set_new(wish->request, "role", json_string(optarg));
    else if (option == 'f' && seconds_of(optarg) == 0)
        return hf_answer_usage(
            VERB, "--lasts must be a duration of up to one year, for example 90min, 12h or 30d");
    else if (option == 'f')
        (void)json_object_set_new(wish->request, "lasts_s", json_integer(seconds_of(optarg)));
    else
        return hf_answer_usage(VERB, option == ':' ? "%s requires a value" : "unknown option '%s'",
                               argv[optind - 1]);
    return HF_EXIT_OK;
}

/* What a running holdfast-web says of itself; NULL: none runs. */
static json_t *announced(void)
{
    const char *folder = getenv("HOLDFAST_WEB_RUN");
    char path[4096];
    (void)snprintf(path, sizeof(path), "%s/" HF_WEB_ANNOUNCED, folder ? folder : HF_WEB_RUN);
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW);
    if (fd < 0)
        return NULL;
    json_t *json = flock(fd, LOCK_SH | LOCK_NB) < 0 ? json_loadfd(fd, 0, NULL) : NULL;
    (void)close(fd);
    return json;
}

/* systemctl returns before the service has started. After its first start, the service has a
 * provisional certificate, whose fingerprint would be out of date before a browser shows it. */
static json_t *announced_for_login(void)
{
    uint64_t begin_ms = hf_monotonic_ms();
    bool seen = false; /* the file is briefly absent while the service replaces it */
    for (;;) {
        json_t *web = announced();
        seen |= web != NULL;
        bool ready = web && !json_is_true(json_object_get(web, "provisional"));
        if (ready || hf_left_ms(begin_ms + (seen ? HF_WEB_REPLACED_MS : START_MS)) <= 0)
            return web;
        json_decref(web);
        (void)poll(NULL, 0, POLL_MS);
    }
}

static int find_url(const json_t *web, struct hf_web_url *ret)
{
    json_t *reply = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "serving"), &reply);
    const json_t *data = json_object_get(reply, "data");
    const char *node = hf_json_text(json_object_get(data, "self"), "name");
    const char *address = hf_json_text(json_object_get(data, "nodes"), node);
    const char *only = hf_json_text(web, "listen");
    const char *stated;
    json_t *host;
    *ret = hf_web_url(web, node, only[strspn(only, "0.:")] ? only : address[0] ? address : node);
    json_object_foreach(json_object_get(web, "name"), stated, host)
    {
        if (data && hf_web_is_host(stated) &&
            !json_object_get(json_object_get(data, "nodes"), stated))
            (void)fprintf(
                stderr,
                "/etc/holdfast/web.yaml sets a host name for %s, which is not a cluster node.\n",
                stated);
    }
    if (code == HF_EXIT_OK && !web)
        (void)fputs("holdfast web: holdfast-web is not running on this node.\n"
                    "  To start it, run on every node: systemctl enable --now holdfast-web\n"
                    "  If it is already enabled, check its log: journalctl -u holdfast-web -n 20\n",
                    stderr);
    else if (code == HF_EXIT_OK && hf_json_int(web, "port") == 0)
        (void)fputs("holdfast web: the console is disabled on this node (port: off in "
                    "/etc/holdfast/web.yaml)\n",
                    stderr);
    json_decref(reply);
    return code == HF_EXIT_OK && hf_json_int(web, "port") == 0 ? HF_EXIT_REFUSED : code;
}

/* The one thing that a script wants goes to standard output. */
static int print(const char *text)
{
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    hf_strbuf_addf(&out, "%s\n", text);
    return hf_answer_print(&out);
}

static int tell_link(const struct wish *wish, const json_t *web, const char *url, json_t *reply)
{
    json_t *data = json_object_get(reply, "data");
    const char *print_of = hf_json_text(web, "fingerprint");
    (void)json_object_set_new(data, "link",
                              json_sprintf("%s/#login=%s", url, hf_json_text(data, "token")));
    if (wish->json)
        return hf_answer_print_json(reply);
    (void)fprintf(stderr,
                  "Open this single-use link in a browser within %s. It logs in %s with the role "
                  "%s, for %s.\n",
                  hf_time_period(hf_json_int(data, "ttl_s") * 1000).text,
                  hf_json_text(data, "name"), hf_json_text(data, "role"),
                  hf_time_period(hf_json_int(data, "lasts_s") * 1000).text);
    if (print_of[0] && strspn(print_of, "0123456789ABCDEF:") == strlen(print_of))
        (void)fprintf(stderr,
                      "If the browser warns about the certificate, continue only if its SHA-256 "
                      "fingerprint is\n"
                      "  %s\n",
                      print_of);
    return print(hf_json_text(data, "link"));
}

static int login(const struct wish *wish)
{
    struct hf_web_url url;
    json_t *reply = NULL, *web = announced_for_login();
    int code = find_url(web, &url);
    if (code == HF_EXIT_OK)
        code = hf_answer_get(json_incref(wish->request), &reply);
    if (code == HF_EXIT_OK)
        code = tell_link(wish, web, url.text, reply);
    json_decref(reply);
    json_decref(web);
    return code;
}

static int token(const struct wish *wish)
{
    json_t *reply = NULL;
    (void)json_object_update_missing_new(wish->request, json_pack("{s:i}", "lasts_s", TOKEN_S));
    int code = hf_answer_get(json_incref(wish->request), &reply);
    const json_t *data = json_object_get(reply, "data");
    if (code == HF_EXIT_OK && !wish->json)
        (void)fprintf(
            stderr,
            "Send this API token in the header `Authorization: Bearer ...`. It is valid on all "
            "nodes for %s. Keep it secret: it grants access as %s with the role %s.\n",
            hf_time_period(hf_json_int(wish->request, "lasts_s") * 1000).text,
            hf_json_text(data, "name"), hf_json_text(data, "role"));
    if (code == HF_EXIT_OK)
        code = wish->json ? hf_answer_print_json(reply) : print(hf_json_text(data, "session"));
    json_decref(reply);
    return code;
}

static void show_ended(const json_t *data, const struct hf_terminal *terminal,
                       struct hf_strbuf *out)
{
    const char *name = hf_json_text(data, "name");
    const json_t *away = json_object_get(data, "not_told");
    (void)terminal;
    hf_strbuf_addf(out, "Revoked all sessions and API tokens of %s.\n",
                   name[0] ? name : "all users");
    for (size_t n = 0; n < json_array_size(away); n++)
        hf_strbuf_addf(out,
                       "%s is unreachable and will accept the revoked sessions until it reconnects "
                       "to the cluster.\n",
                       json_is_string(json_array_get(away, n))
                           ? json_string_value(json_array_get(away, n))
                           : "?");
}

/* Who has been deleted may still have what she made with sudo: so it is done all the same. */
static int logout(const struct wish *wish)
{
    const char *name = hf_json_text(wish->request, "user");
    int code = hf_answer_list(json_incref(wish->request), wish->json, show_ended);
    if (code != HF_EXIT_OK || !name[0] || getpwnam(name))
        return code;
    (void)fprintf(stderr, "holdfast web: this node has no user with that name. If the name is "
                          "misspelled, nothing was revoked.\n"
                          "  To see who has logged in here: journalctl -u holdfastd -g session\n");
    return HF_EXIT_REFUSED;
}

static int carry_out(int argc, char **argv, struct wish *wish)
{
    const char *what = optind < argc ? argv[optind++] : "";
    bool out = strcmp(what, "logout") == 0, in = strcmp(what, "login") == 0;
    bool all = json_object_get(wish->request, "all") != NULL;
    if (!out && !in && strcmp(what, "token") != 0)
        return hf_answer_usage(VERB, "expected a subcommand: login, token or logout");
    if (out ? json_object_size(wish->request) > all : all)
        return hf_answer_usage(VERB, "%s does not accept %s", what,
                               out ? "--lasts or --role" : "--all");
    if (out && !all && optind < argc &&
        json_object_set_new(wish->request, "user", json_string(argv[optind++])) < 0)
        return hf_answer_usage(VERB, "the user name is not valid UTF-8");
    if (optind < argc)
        return hf_answer_usage(VERB, "unexpected argument '%s'", argv[optind]);
    (void)json_object_set_new(wish->request, "verb",
                              json_string(out  ? "logout"
                                          : in ? "web-link"
                                               : "web-token"));
    if (wish->dry_run)
        return hf_preview(json_incref(wish->request),
                          &(struct hf_options){.json = wish->json, .dry_run = true});
    return out ? logout(wish) : in ? login(wish) : token(wish);
}

int verb_web(int argc, char **argv)
{
    static const struct option options[] = {
        {"lasts", required_argument, NULL, 'f'}, {"role", required_argument, NULL, 'r'},
        {"all", no_argument, NULL, 'a'},         {"dry-run", no_argument, NULL, 'd'},
        {"json", no_argument, NULL, 'j'},        {NULL, 0, NULL, 0}};
    struct wish wish = {.request = json_object()};
    int option, code = HF_EXIT_OK;
    optind = 0;
    opterr = 0;
    while (code == HF_EXIT_OK && (option = getopt_long(argc, argv, ":", options, NULL)) != -1)
        code = take_option(option, argv, &wish);
    if (code == HF_EXIT_OK)
        code = carry_out(argc, argv, &wish);
    json_decref(wish.request);
    return code;
}
