/*
 * drill.c - failures on purpose: a cluster in use, a lab, or the report of an earlier drill.
 */
#include <errno.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/child.h"
#include "base/engine.h"
#include "base/json.h"
#include "cli/answer.h"
#include "cli/control_client.h"
#include "cli/drill/family.h"
#include "cli/drill/live.h"
#include "cli/drill/report.h"
#include "cli/endpoint/endpoint.h"
#include "cli/output/page.h"
#include "cli/read_file.h"
#include "cli/verbs.h"
#include "config/config.h"
#include "core/limits.h"

struct drill {
    bool live, json, dry_run;
    const char *instance, *confirm, *connect, *report, *html, *lab;
    char **more; /* for the lab's own program */
    int more_count;
};

static int parse(int argc, char **argv, struct drill *ret)
{
    enum { LIVE = 1, CONFIRM, CONNECT, REPORT, HTML, JSON, LAB, DRY_RUN };
    static const struct option options[] = {
        {"live", no_argument, NULL, LIVE},
        {"confirm", required_argument, NULL, CONFIRM},
        {"connect", required_argument, NULL, CONNECT},
        {"report", required_argument, NULL, REPORT},
        {"html", required_argument, NULL, HTML},
        {"json", no_argument, NULL, JSON},
        {"dry-run", no_argument, NULL, DRY_RUN},
        {"lab", required_argument, NULL, LAB},
        {NULL, 0, NULL, 0},
    };
    opterr = 0;
    optind = 0; /* glibc: start anew */
    for (int option; (option = getopt_long(argc, argv, ":", options, NULL)) != -1;) {
        if (option == ':')
            return hf_answer_usage(argv[0], "%s requires a value", argv[optind - 1]);
        if (option == '?')
            return hf_answer_usage(argv[0], "unknown option '%s'", argv[optind - 1]);
        ret->live |= option == LIVE;
        ret->dry_run |= option == DRY_RUN;
        ret->json |= option == JSON;
        ret->confirm = option == CONFIRM ? optarg : ret->confirm;
        ret->connect = option == CONNECT ? optarg : ret->connect;
        ret->report = option == REPORT ? optarg : ret->report;
        ret->html = option == HTML ? optarg : ret->html;
        ret->lab = option == LAB ? optarg : ret->lab;
    }
    if (ret->live + (ret->report != NULL) + (ret->lab != NULL) != 1)
        return hf_answer_usage(
            argv[0], "specify exactly one of --live INSTANCE, --lab DIRECTORY and --report FILE");
    if (ret->dry_run && !ret->live)
        return hf_answer_usage(argv[0], "--dry-run is only valid with --live");
    ret->more = argv + optind;
    ret->more_count = argc - optind;
    if (ret->live)
        ret->instance = ret->more_count == 1 ? ret->more[0] : NULL;
    if (ret->live && !ret->instance)
        return hf_answer_usage(argv[0], "--live requires one instance name");
    if (ret->report && ret->more_count)
        return hf_answer_usage(argv[0], "unexpected argument '%s'", ret->more[0]);
    return 0;
}

/* ---- A report ---- */

static int tell(const struct drill *drill, const json_t *report)
{
    struct hf_terminal terminal = hf_terminal_get();
    struct hf_strbuf HF_STRBUF_CLEANUP out;
    hf_strbuf_init(&out);
    char *text = drill->json ? json_dumps(report, JSON_INDENT(2)) : NULL;
    if (text)
        hf_strbuf_addf(&out, "%s\n", text);
    else if (!drill->json)
        hf_drill_show(report, &terminal, &out);
    free(text);
    int code = hf_answer_print(&out);
    if (code == HF_EXIT_OK && drill->html) {
        struct hf_strbuf HF_STRBUF_CLEANUP page;
        hf_strbuf_init(&page);
        hf_drill_html(report, &page);
        code = hf_page_write("drill", drill->html, &page);
        if (code == HF_EXIT_OK && !drill->json)
            (void)printf("HTML report: %s\n", drill->html);
    }
    if (code != HF_EXIT_OK)
        return code;
    return hf_drill_passed(report) ? HF_EXIT_OK : HF_EXIT_DRILL_FAILED;
}

static int show_report(const struct drill *drill)
{
    json_error_t error;
    json_t *report = hf_read_json(drill->report, JSON_REJECT_DUPLICATES, &error);
    if (!json_is_array(json_object_get(report, "scenarios"))) {
        if (report)
            (void)snprintf(error.text, sizeof(error.text), "the list of scenarios is missing");
        (void)fprintf(stderr,
                      "holdfast drill: %s is not a drill report: %s\n"
                      "  Create a report with `holdfast drill --live INSTANCE --json` or "
                      "`drill/run --json FILE`.\n",
                      drill->report, error.text);
        json_decref(report);
        return HF_EXIT_FILE;
    }
    (void)json_object_del(report, "changed"); /* that was true of the drill, not of this command */
    int code = tell(drill, report);
    json_decref(report);
    return code;
}

/* ---- A cluster in use ---- */

/* The name has to be typed: clients of a database in use will wait. */
static bool confirmed(const struct drill *drill, bool counts)
{
    char line[256] = "";
    if (drill->confirm)
        return strcmp(drill->confirm, drill->instance) == 0;
    (void)fprintf(
        stderr,
        "This drill moves %s to another node and back, kills its database server (if you are\n"
        "root on its node), drains its node, and switches to a synchronized replica and back,\n"
        "if there is one. Each step disconnects the clients and interrupts service\n"
        "%s.\n"
        "Type the instance name to continue, or anything else to cancel: ",
        drill->instance,
        counts
            ? "for up to a few seconds. The drill creates and drops a table named holdfast_drill_N"
            : "until the server has restarted");
    if (!isatty(STDIN_FILENO) || !fgets(line, sizeof(line), stdin))
        return false;
    line[strcspn(line, "\r\n")] = '\0';
    return strcmp(line, drill->instance) == 0;
}

/* The instance to drill. */
struct target {
    char name[HF_NAME_MAX]; /* who serves under the given name */
    char address[64];
    const struct hf_drill_protocol *protocol; /* NULL = no client speaks to its engine */
};

/* The default host is the virtual IP address, or else the list of possible owners. A libpq string
 * in --connect replaces the defaults; a Connector/C string is added, and its values win. */
static void add_conninfo(const struct drill *drill, const struct target *target,
                         struct hf_strbuf *out)
{
    json_auto_t *request = json_pack("{s:s}", "verb", "export");
    json_auto_t *reply = NULL;
    struct hf_strbuf HF_STRBUF_CLEANUP hosts;
    size_t count = 0;
    hf_strbuf_init(&hosts);
    (void)hf_control_call(request, &reply, &(struct hf_error){""});
    const char *text = hf_json_text(json_object_get(reply, "data"), "text");
    struct hf_spec *spec = hf_config_try_parse(text, strlen(text));
    struct hf_endpoint *list = spec ? hf_endpoints(spec, drill->instance, &count) : NULL;
    bool on_nodes = list && !list->instance->address[0] && hf_spec_listens_on_node(list->instance);
    if (on_nodes)
        hf_endpoint_hosts(list, false, &hosts);
    else
        hf_strbuf_add(&hosts, target->address);
    if (target->protocol == &hf_drill_libmariadb) {
        hf_strbuf_addf(out, "host=%s;port=%u;%s", hosts.data, list ? list->port : 0,
                       drill->connect ? drill->connect : "");
    } else if (drill->connect) {
        hf_strbuf_add(out, drill->connect);
    } else {
        hf_strbuf_addf(out,
                       "host='%s' user=postgres dbname=postgres application_name=holdfast-drill%s",
                       hosts.data, on_nodes ? " target_session_attrs=read-write" : "");
        if (list)
            hf_strbuf_addf(out, " port=%u", list->port);
    }
    free(list);
    free(spec);
}

static int find_target(const char *instance, struct target *ret)
{
    json_t *reply = NULL;
    const struct hf_engine *engine = NULL;
    int code = hf_answer_get(json_pack("{s:s}", "verb", "status"), &reply);
    if (code == HF_EXIT_OK)
        code = hf_answer_may(json_object_get(reply, "data"), HF_ROLE_OPERATE);
    if (code != HF_EXIT_OK) {
        json_decref(reply);
        return code;
    }
    const json_t *one = hf_drill_meant(json_object_get(reply, "data"), instance);
    const char *role = hf_json_text(json_object_get(one, "copy"), "role");
    bool writes = !role[0] || strcmp(role, "primary") == 0;
    (void)snprintf(ret->name, sizeof(ret->name), "%s", hf_json_text(one, "name"));
    (void)snprintf(ret->address, sizeof(ret->address), "%s", hf_json_text(one, "address"));
    engine = one ? hf_engine(hf_engine_find(hf_json_text(one, "engine"))) : NULL;
    if (engine && engine->libpq.text)
        ret->protocol = &hf_drill_libpq;
    else if (engine && engine->libmariadb.text)
        ret->protocol = &hf_drill_libmariadb;
    json_decref(reply);
    if (!writes) {
        (void)fprintf(stderr,
                      "holdfast drill: %s does not accept writes; to test a replica, run the drill "
                      "on its primary\n"
                      "  To find the primary: holdfast status\n",
                      instance);
        return HF_EXIT_REFUSED;
    }
    if (engine && !(engine->is & HF_IS_DATABASE)) {
        (void)fprintf(stderr,
                      "holdfast drill: drills support only database servers, but %s is %s\n"
                      "  To test a switchover: holdfast move %s\n",
                      instance, engine->name, instance);
        return HF_EXIT_REFUSED;
    }
    if (engine)
        return HF_EXIT_OK;
    (void)fprintf(stderr,
                  "holdfast drill: unknown instance '%s'\n"
                  "  To list the instances: holdfast status\n",
                  instance);
    return HF_EXIT_REFUSED;
}

static int live(const struct drill *drill)
{
    struct target target = {0};
    json_t *report = NULL;
    int code = find_target(drill->instance, &target);
    if (code != HF_EXIT_OK)
        return code;
    bool counts = target.protocol != NULL;
    if (!counts && drill->connect) {
        (void)fprintf(
            stderr,
            "holdfast drill: the test client supports only PostgreSQL, MariaDB and MySQL, and %s "
            "uses another engine\n"
            "  Omit --connect to run the drill without the test client.\n",
            drill->instance);
        return HF_EXIT_REFUSED;
    }
    if (!counts)
        (void)fprintf(
            stderr,
            "The drill will not check for lost rows, because its test client supports only "
            "PostgreSQL, MariaDB and MySQL.\n"
            "A step passes when %s is online again. Run your own client to check the data.\n",
            drill->instance);
    if (drill->dry_run) {
        printf("The drill would move %s and move it back, kill its server and drain its node.\n",
               target.name);
        return hf_answer_dry_run(drill->json, true);
    }
    if (!confirmed(drill, counts)) {
        (void)fprintf(stderr, "not confirmed; the drill was not started.\n"
                              "  In a script, use --confirm INSTANCE.\n");
        return HF_EXIT_NOT_CONFIRMED;
    }
    struct hf_strbuf HF_STRBUF_CLEANUP conninfo;
    hf_strbuf_init(&conninfo);
    if (counts)
        add_conninfo(drill, &target, &conninfo);
    /* MariaDB and MySQL have no default account that can log in over the network. */
    const struct hf_drill_login login = {.protocol = target.protocol,
                                         .conninfo = conninfo.data,
                                         .optional = target.protocol == &hf_drill_libmariadb &&
                                                     !drill->connect};
    code = hf_drill_live(target.name, &login, &report);
    if (code != HF_EXIT_OK)
        return code;
    code = tell(drill, report);
    json_decref(report);
    return code;
}

/* ---- A lab ---- */

/* The lab is a part of the sources: its own program drills there. */
static int lab(const struct drill *drill)
{
    char program[512];
    const char *argv[64] = {program};
    int count = 1;
    (void)snprintf(program, sizeof(program), "%s/drill/run", drill->lab);
    if (drill->html) {
        argv[count++] = "--html";
        argv[count++] = drill->html;
    }
    for (int i = 0; i < drill->more_count && count < 63; i++)
        argv[count++] = drill->more[i];
    if (drill->json) { /* this process must remain to print the result */
        const struct hf_child_spec spec = {.argv = argv,
                                           .flags = HF_CHILD_INHERIT | HF_CHILD_CONFIRM};
        int status = hf_child_run(&spec, HF_CHILD_FOREVER, NULL);
        if (status >= 0)
            return status;
    }
    (void)execv(program, (char *const *)(uintptr_t)argv);
    (void)fprintf(stderr,
                  "holdfast drill: cannot run %s: %s\n"
                  "  --lab requires the path of the Holdfast source directory.\n",
                  program, strerror(errno));
    return HF_EXIT_FILE;
}

int verb_drill(int argc, char **argv)
{
    struct drill drill = {0};
    int code = parse(argc, argv, &drill);
    if (code != 0)
        return code;
    return drill.report ? show_report(&drill) : drill.live ? live(&drill) : lab(&drill);
}
