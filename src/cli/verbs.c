#include "cli/verbs.h"

#include <string.h>

#include "base/name.h"

#define OPTIONS(...)                                                                               \
    (const struct hf_verb_option[])                                                                \
    {                                                                                              \
        __VA_ARGS__,                                                                               \
        {                                                                                          \
            0                                                                                      \
        }                                                                                          \
    }

#define JSON_ANSWER                                                                                \
    {                                                                                              \
        "--json", NULL, NULL, "the daemon's answer as it is"                                       \
    }
#define JSON_DATA                                                                                  \
    {                                                                                              \
        "--json", NULL, NULL, "all of it as JSON"                                                  \
    }
#define FORCE                                                                                      \
    {                                                                                              \
        "--force", "-f", NULL, "also while fewer than a majority of the configured nodes are up"   \
    }
#define ALSO_PUBLIC                                                                                \
    {                                                                                              \
        "--public", NULL, NULL, "the new node may also come over the public network"               \
    }
#define ONLY_INSTANCE                                                                              \
    {                                                                                              \
        "--instance", NULL, "INSTANCE", "only what concerns this instance"                         \
    }
#define WAITING                                                                                    \
    {"--no-wait", NULL, NULL, "return when it is accepted"},                                       \
        {"--timeout", NULL, "S",                                                                   \
         "wait at most S seconds (120), then exit with 6; it goes on by itself"},                  \
        FORCE

#define ANYWAY                                                                                     \
    {                                                                                              \
        "--anyway", NULL, NULL, "although a pooler cannot be paused: clients may get errors"       \
    }

#define ADMITTED                                                                                   \
    {"--yes", "-y", NULL, "do not ask when a failure would be carried no longer"},                 \
    {                                                                                              \
        "--override-survive", NULL, NULL,                                                          \
            "for an emergency: do it although policy.survive forbids it; holdfastd logs that"      \
    }

#define SETTING_UP                                                                                 \
    {"--node", NULL, "NAME", "this node's name in the cluster"},                                   \
        {"--public", NULL, "ADDRESS", "this node's address in the public network"},                \
        {"--private", NULL, "ADDRESS", "this node's address in the private network"},              \
        {"--timeout", NULL, "S", "wait at most S seconds until it is up (60)"},                    \
    {                                                                                              \
        "--force", NULL, NULL, "replace a former set-up of this node"                              \
    }

static const struct hf_verb verbs[] = {
    {.name = "status",
     .arguments = "[--watch | --check] [--json]",
     .summary = "show nodes, instances and what needs attention",
     .options = OPTIONS(
         {"--watch", "-w", NULL, "show it again whenever something changes"},
         {"--check", NULL, NULL, "exit with 1 if something needs attention, 5 without quorum"},
         JSON_ANSWER),
     .run = verb_status},
    {.name = "why",
     .arguments = "INSTANCE [--json]",
     .summary = "tell why an instance is where it is, and what can be done",
     .options = OPTIONS(JSON_ANSWER),
     .words = {"INSTANCE"},
     .run = verb_why},
    {.name = "history",
     .arguments = "[--instance INSTANCE] [-n N] [--json] [--html FILE]",
     .summary = "tell what happened, oldest first",
     .options =
         OPTIONS(ONLY_INSTANCE, {"--count", "-n", "N", "the newest N records (50, at most 512)"},
                 JSON_ANSWER,
                 {"--html", NULL, "FILE", "also write a page with a picture of each failover"}),
     .run = verb_history},
    {.name = "demand",
     .arguments = "[--instance INSTANCE] [--per PERIOD] [-n N] [--json]",
     .summary = "tell what instances used, as measured on this node, and what they need",
     .options = OPTIONS(
         {"--instance", NULL, "INSTANCE", "only this instance, its newest 24 rows"},
         {"--per", NULL, "PERIOD", "a row for each minute, hour (unless stated) or day"},
         {"--count", "-n", "N", "the newest N rows of each (1, of one instance 24; at most 512)"},
         JSON_ANSWER),
     .run = verb_demand},
    {.name = "alerts",
     .arguments = "[test] [--json]",
     .summary = "show open troubles and the alerts that wait; send a test",
     .options = OPTIONS({"test", NULL, NULL, "send a message by each way, and say what came of it"},
                        JSON_ANSWER),
     .words = {"test"},
     .run = verb_alerts},
    {.name = "move",
     .arguments = "INSTANCE [NODE] [OPTIONS]",
     .summary = "move an instance to a node, or to the next in line",
     .options = OPTIONS(WAITING, ADMITTED, ANYWAY),
     .words = {"INSTANCE", "NODE"},
     .run = verb_move},
    {.name = "online",
     .arguments = "INSTANCE [OPTIONS]",
     .summary = "start an instance and keep it online",
     .options = OPTIONS(WAITING, ADMITTED),
     .words = {"INSTANCE"},
     .run = verb_online},
    {.name = "offline",
     .arguments = "INSTANCE [OPTIONS]",
     .summary = "stop an instance and keep it stopped",
     .options = OPTIONS(WAITING, ADMITTED),
     .words = {"INSTANCE"},
     .run = verb_offline},
    {.name = "drain",
     .arguments = "NODE [OPTIONS]",
     .summary = "move everything off a node, for maintenance",
     .options = OPTIONS(WAITING, ADMITTED, ANYWAY),
     .words = {"NODE"},
     .run = verb_drain},
    {.name = "resume",
     .arguments = "NODE [OPTIONS]",
     .summary = "put a drained or quarantined node back into service",
     .options = OPTIONS(WAITING, ANYWAY),
     .words = {"NODE"},
     .run = verb_resume},
    {.name = "promote",
     .arguments = "INSTANCE [--lose TEXT] [OPTIONS]",
     .summary = "make a copy the primary; what that may lose is told, and typed back",
     .options = OPTIONS({"--lose", NULL, "TEXT", "accept this loss, exactly as it was told"},
                        {"--dry-run", NULL, NULL, "tell what it would do, and lose"}, WAITING,
                        ANYWAY, JSON_ANSWER),
     .words = {"INSTANCE"},
     .run = verb_promote},
    {.name = "demote",
     .arguments = "INSTANCE [OPTIONS]",
     .summary = "make this site a copy of the other one, for that to be promoted",
     .options = OPTIONS({"--dry-run", NULL, NULL, "tell what it would do"}, WAITING,
                        {"--anyway", NULL, NULL,
                         "although the other site does not follow, or a pooler cannot be paused"},
                        JSON_ANSWER),
     .words = {"INSTANCE"},
     .run = verb_demote},
    {.name = "recopy",
     .arguments = "INSTANCE [OPTIONS]",
     .summary = "discard the data of a copy, or of a former primary, and copy it anew",
     .options =
         OPTIONS({"--yes", "-y", NULL, "do not ask, whatever is discarded or has to wait"},
                 {"--dry-run", NULL, NULL, "tell what it would discard"}, WAITING, JSON_ANSWER),
     .words = {"INSTANCE"},
     .run = verb_recopy},
    {.name = "apply",
     .arguments = "FILE [--dry-run] [--yes] [--force] [--json]",
     .summary = "make the cluster be as the file says",
     .options = OPTIONS({"FILE", NULL, NULL, "cluster.yaml; '-' reads standard input"},
                        {"--dry-run", NULL, NULL, "check the file and tell what would change"},
                        {"--force", "-f", NULL,
                         "also while fewer than a majority of the configured nodes are up, and "
                         "whatever the nodes say of its disks"},
                        ADMITTED, JSON_ANSWER),
     .words = {"FILE"},
     .run = verb_apply},
    {.name = "export",
     .arguments = "",
     .summary = "print the configuration as a file for apply",
     .run = verb_export},
    {.name = "config",
     .arguments = "diff [FILE] FILE | history | show N | rollback N [OPTIONS]",
     .summary = "compare configurations, list earlier versions, and go back to one",
     .options =
         OPTIONS({"diff", NULL, NULL, "what is different, and what applying it would do"},
                 {"FILE", NULL, NULL,
                  "a cluster.yaml, '-' for standard input; with two, from the first to the "
                  "second, which needs no cluster"},
                 {"history", NULL, NULL, "who changed the configuration, when, and what"},
                 {"--count", "-n", "N", "with history: the newest N versions (all that are kept)"},
                 {"--all", NULL, NULL, "with history: also what a version has beyond ten changes"},
                 {"show", NULL, NULL, "print the version N as a file"},
                 {"rollback", NULL, NULL,
                  "apply the version N again, as apply does: with the same checks and questions"},
                 {"--dry-run", NULL, NULL, "with rollback: tell what would change"}, FORCE,
                 ADMITTED, JSON_DATA),
     .words = {"diff|history|show|rollback", "FILE"},
     .note = "diff exits with 13 when there are differences, with 0 when there are none.",
     .run = verb_config},
    {.name = "import",
     .arguments = "pacemaker CIB.xml [COROSYNC.CONF] [--json]",
     .summary = "make a cluster.yaml of the configuration of another cluster manager",
     .options = OPTIONS(
         {"pacemaker", NULL, NULL, "the file is a CIB, as `cibadmin --query` prints it"},
         {"CIB.xml", NULL, NULL, "'-' for standard input"},
         {"COROSYNC.CONF", NULL, NULL,
          "has the addresses of the nodes; without it that of this computer, if there is one"},
         JSON_DATA),
     .words = {"pacemaker", "FILE"},
     .note = "The file goes to standard output, what is left to do to standard error.\n"
             "It exits with 7 when something has to be filled in.",
     .run = verb_import},
    {.name = "sample",
     .arguments = "",
     .summary = "print a cluster.yaml to start from, with each key explained",
     .run = verb_sample},
    {.name = "databases",
     .arguments = "[set NAME --instance INSTANCE] [OPTIONS]",
     .summary = "list the databases and how to connect to them, or give one another home",
     .options = OPTIONS(
         {"set", NULL, NULL,
          "list the database NAME at --instance from now on; its data is not moved"},
         {"--instance", NULL, "INSTANCE",
          "only what concerns this instance; with set: the new home"},
         {"--database", NULL, "NAME", "only the database of this name"},
         {"--from", NULL, "INSTANCE", "with set: the present home, when several list such a name"},
         {"--dry-run", NULL, NULL, "with set: tell what would change"}, FORCE, ADMITTED,
         {"--file", NULL, "FILE",
          "of a cluster.yaml ('-': standard input), not of the cluster that runs"},
         JSON_DATA,
         {"--env", NULL, NULL, "as assignments for a shell: eval \"$(holdfast databases --env)\""},
         {"--libpq", NULL, NULL, "URIs for PostgreSQL's own clients, one a line"},
         {"--jdbc", NULL, NULL, "JDBC URLs, one a line"},
         {"--odbc", NULL, NULL, "ODBC connection strings, one a line"},
         {"--dotnet", NULL, NULL, "connection strings for .NET, one a line"},
         {"--javascript", NULL, NULL, "settings for pg of Node.js as JSON, one a line"},
         {"--libmariadb", NULL, NULL, "connection strings for MariaDB Connector/C, one a line"}),
     .words = {"set"},
     .run = verb_databases},
    {.name = "disks",
     .arguments = "[FILE] [--instance INSTANCE | --all] [--facts FILE]... [--json]",
     .summary = "list the disks that nodes share, who sees them, and whose they are",
     .options = OPTIONS(
         {"FILE", NULL, NULL,
          "a cluster.yaml; without it the configuration of the cluster that runs"},
         {"--instance", NULL, "INSTANCE",
          "its own disks, and the free ones that all its possible owners see"},
         {"--all", NULL, NULL, "also what one node alone sees"},
         {"--facts", NULL, "FILE",
          "what `holdfast inspect facts` printed on a node, once for each node; without it the "
          "nodes of the cluster that runs, else this node alone"},
         JSON_DATA),
     .words = {"FILE"},
     .run = verb_disks},
    {.name = "setup",
     .arguments = "[--answers FILE] [--yes] [--force]",
     .summary = "ask for everything a cluster needs, write cluster.yaml, and apply it",
     .options = OPTIONS({"--answers", NULL, "FILE",
                         "answers, a line each as `name: value`; what is not in it is asked, or "
                         "takes its default"},
                        {"--yes", "-y", NULL, "ask nothing: take what it proposes"},
                        {"--force", "-f", NULL, "replace the file that it writes"}),
     .run = verb_setup},
    {.name = "init",
     .arguments = "--cluster NAME --node NAME --public ADDRESS --private ADDRESS [OPTIONS]",
     .summary = "make a new cluster with this node as its first",
     .options = OPTIONS({"--cluster", NULL, "NAME", "one word for the new cluster"}, SETTING_UP,
                        {"--public-subnet", NULL, "NET",
                         "when it is not the one the address is in, as 10.77.0.0/24"},
                        {"--private-subnet", NULL, "NET", "likewise"}),
     .run = verb_init},
    {.name = "node",
     .arguments = "add NAME [OPTIONS] | remove NAME [OPTIONS]",
     .summary = "let a new node join under this name, or take one out of the cluster for good",
     .options = OPTIONS(
         {"add", NULL, NULL,
          "the new node, or one in place of a node that is down: a token, and the command to run "
          "there"},
         {"--ttl", NULL, "S", "the token is good for S seconds (600, at most 86400)"}, ALSO_PUBLIC,
         {"remove", NULL, NULL, "a node that runs nothing any more, or is dead"},
         {"--force", "-f", NULL, "also while another node is down, which then does not hear of it"},
         ADMITTED, {"--timeout", NULL, "S", "wait at most S seconds (120)"}, JSON_ANSWER),
     .words = {"add|remove", "NODE"},
     .run = verb_node},
    {.name = "token",
     .arguments = "[--ttl S] [--public] [--json]",
     .summary = "make a token that lets one new node join",
     .options = OPTIONS({"--ttl", NULL, "S", "it is good for S seconds (600, at most 86400)"},
                        ALSO_PUBLIC, JSON_ANSWER),
     .run = verb_token},
    {.name = "key",
     .arguments = "renew [--json]",
     .summary = "give the cluster a new key: a removed or stolen node's is worth nothing then",
     .options = OPTIONS({"renew", NULL, NULL, "all nodes must be up; nothing is interrupted"},
                        JSON_ANSWER),
     .words = {"renew"},
     .run = verb_key},
    {.name = "web",
     .arguments = "login|token [--lasts TIME] [--role ROLE] [--json] | logout [NAME|--all]",
     .summary = "a link to the console, a token for the HTTP API, or their end",
     .options = OPTIONS({"login", NULL, NULL, "a link for a browser, for one use"},
                        {"token", NULL, NULL, "a session for a program"},
                        {"logout", NULL, NULL, "end all your sessions, or all of NAME"},
                        {"--lasts", NULL, "TIME", "how long it lasts, as in 30d; a year at most"},
                        {"--role", NULL, "ROLE", "less than your own: view, operate"},
                        {"--all", NULL, NULL, "with logout: everybody's"}, JSON_ANSWER),
     .words = {"login|token|logout"},
     .run = verb_web},
    {.name = "join",
     .arguments = "--node NAME --public ADDRESS --private ADDRESS [OPTIONS] < TOKEN",
     .summary = "join this node to a cluster, with a token from holdfast token",
     .options =
         OPTIONS(SETTING_UP, {"--token-file", NULL, "FILE",
                              "read the token from there; otherwise it is asked for, or read from "
                              "standard input"}),
     .run = verb_join},
    {.name = "confirm-fenced",
     .arguments = "NODE [--yes] [--force]",
     .summary = "promise that a lost node is off, so that its instances may start elsewhere",
     .options =
         OPTIONS({"--yes", "-y", NULL, "do not ask; for scripts that have made sure"}, FORCE),
     .words = {"NODE"},
     .run = verb_confirm_fenced},
    {.name = "force-quorum",
     .arguments = "[--lost NODE]... [--dry-run] [--json]",
     .summary = "go on with the nodes that are left, when a majority will never return",
     .options = OPTIONS(
         {"--lost", NULL, "NODE", "this node is off for good; once for each, and nothing is asked"},
         {"--dry-run", NULL, NULL, "only look, and say what would be given up"}, JSON_DATA),
     .note = "As root, on each survivor in turn. There is no way back.",
     .run = verb_force_quorum},
    {.name = "upgrade-check",
     .arguments = "[NODE] [--json]",
     .summary = "tell whether a node can be taken out now for its upgrade, and what to do next",
     .options = OPTIONS({"NODE", NULL, NULL, "without it, this one"}, JSON_DATA),
     .words = {"NODE"},
     .note = "It exits with 14 when the node should not go now.",
     .run = verb_upgrade_check},
    {.name = "patch",
     .arguments = "start [OPTIONS] | status | pause | resume | abort | report",
     .summary = "update the packages of all nodes, one node after the other",
     .options = OPTIONS(
         {"start", NULL, NULL, "begin a run; it goes on by itself, whichever node restarts"},
         {"status", NULL, NULL, "how the newest run stands, and how to go on"},
         {"pause", NULL, NULL, "finish the node under work, and begin no other"},
         {"resume", NULL, NULL, "go on after a pause; after a failure, begin that node anew"},
         {"abort", NULL, NULL, "end the run; a node whose update has begun stays drained"},
         {"report", NULL, NULL, "the packages of each node before and after, and the outages"},
         {"--dry-run", NULL, NULL, "tell the order, each node's verdict, and what apt would get"},
         {"--window", NULL, "FROM-TO", "begin a node only between these times: 01:00-04:00"},
         {"--command", NULL, "COMMAND", "the update in place of apt: a line for root's shell"},
         {"--before", NULL, "COMMAND", "run on each node when it is drained, before its update"},
         {"--after", NULL, "COMMAND", "run on each node after update and reboot, before validate"},
         {"--reboot", NULL, "WHEN", "auto (unless stated), never or always"},
         {"--reboot-timeout", NULL, "TIME", "for a reboot, and all else but the update (15min)"},
         {"--update-timeout", NULL, "TIME", "for the update of one node (1h)"},
         {"--yes", "-y", NULL, "go on although one more failure is not carried meanwhile"},
         {"--override-survive", NULL, NULL, "the same, although policy.survive forbids it"}, ANYWAY,
         JSON_DATA),
     .words = {"start|status|pause|resume|abort|report"},
     .note = "status and report exit with 1 while the run has failed.",
     .run = verb_patch},
    {.name = "drill",
     .arguments = "--live INSTANCE [OPTIONS] | --lab FOLDER [OPTIONS] | --report FILE [OPTIONS]",
     .summary = "cause failures on purpose, and report what clients saw",
     .options = OPTIONS(
         {"--live", NULL, NULL,
          "in this cluster: move the instance there and back, kill its engine, drain its node"},
         {"--confirm", NULL, "INSTANCE", "do not ask; the name again, for scripts"},
         {"--connect", NULL, "CONNINFO",
          "how the client that writes connects (libpq); otherwise as postgres to its address"},
         {"--lab", NULL, "FOLDER",
          "every scenario of the checklist, in a lab of its own; FOLDER is that of Holdfast's "
          "sources. What follows -- is for drill/run: --only NAME, --nodes N, --times N, --list"},
         {"--report", NULL, "FILE", "show a report that was written as JSON"},
         {"--html", NULL, "FILE", "write the report as one page, with a picture of each scenario"},
         JSON_DATA),
     .words = {"INSTANCE"},
     .run = verb_drill},
    {.name = "mark",
     .arguments = "NAME [--only LIST] [--json]",
     .summary = "note one moment to which all shipped instances can be restored",
     .options = OPTIONS({"--only", NULL, "LIST", "these instances, with commas between them"},
                        JSON_ANSWER),
     .words = {"NAME"},
     .run = verb_mark},
    {.name = "marks",
     .arguments = "[MARK] [OPTIONS]",
     .summary = "list the marks; show how one is restored",
     .options =
         OPTIONS({"--count", "-n", "N", "the newest N (20)"},
                 {"--file", NULL, "FILE", "by this cluster.yaml, without a cluster"}, JSON_DATA),
     .words = {"MARK"},
     .run = verb_marks},
    {.name = "restore",
     .arguments = "--to MARK --into SCRATCH [OPTIONS]",
     .summary = "rebuild the instances of a mark side by side, on spare disks",
     .options =
         OPTIONS({"--to", NULL, "MARK", "the mark"},
                 {"--into", NULL, "SCRATCH", "a folder that is new or empty"},
                 {"--only", NULL, "LIST", "these instances, with commas between them"},
                 {"--query", NULL, "SQL", "ask each, or one: INSTANCE[/DATABASE]:SQL"},
                 {"--port", NULL, "N", "leave them running at 127.0.0.1, ports from N on"},
                 {"--file", NULL, "FILE", "by this cluster.yaml, without a cluster"}, JSON_DATA),
     .run = verb_restore},
    {.name = "replay",
     .arguments = "FILE [--from TIME] [--instance INSTANCE] [--json]",
     .summary = "decide what a node recorded once more, tell it, and compare",
     .options =
         OPTIONS({"FILE", NULL, NULL, "an event log of holdfastd, /var/lib/holdfast/events/N"},
                 {"--from", NULL, "TIME",
                  "show what happened from then on: 14:03, 14:03:07, '2026-11-23 14:03:07'"},
                 ONLY_INSTANCE, JSON_DATA),
     .words = {"FILE"},
     .run = verb_replay},
    {.name = "inspect",
     .arguments = "lifecycle [--mermaid] | facts [FILE] | roles | names [instances|nodes]",
     .summary = "print the table of an instance's life, this node's facts or roles, or names",
     .options = OPTIONS(
         {"lifecycle", NULL, NULL, "the table of an instance's life"},
         {"--mermaid", NULL, NULL, "with lifecycle: as a diagram for Mermaid"},
         {"facts", NULL, NULL, "facts of this node as JSON, for validate --facts; as root"},
         {"FILE", NULL, NULL, "with facts: the cluster.yaml that says whom and what to look for"},
         {"roles", NULL, NULL, "who may do what on this node, and faults in /etc/holdfast/roles"},
         {"names", NULL, NULL,
          "names of the cluster's instances and nodes, one a line; for the completion of a shell: "
          "without an answer within half a second there are none, and no word about it"}),
     .words = {"lifecycle|facts|roles|names", "FILE|instances|nodes"},
     .run = verb_inspect},
    {.name = "validate",
     .arguments = "[FILE] [--facts FILE]... [--storage [--instance NAME]] [--only LIST] [--list] "
                  "[--html FILE] [--json] [--power NODE [--yes]]",
     .summary = "check nodes and configuration, before and after the cluster exists",
     .options = OPTIONS(
         {"FILE", NULL, NULL,
          "a cluster.yaml; without it the configuration of the cluster that runs"},
         {"--facts", NULL, "FILE",
          "what `holdfast inspect facts` printed on a node, once for each node; without it this "
          "node alone is looked at"},
         {"--storage", NULL, NULL,
          "also try reservations on the disks of instances that are offline, from all nodes"},
         {"--instance", NULL, "NAME", "with --storage: only on the disks of this one"},
         {"--power", NULL, "NODE",
          "instead of the checks: switch the outlet of this drained node off and on, and see which "
          "node goes"},
         {"--yes", "-y", NULL, "with --power: do not ask"},
         {"--only", NULL, "LIST", "only these checks or categories: network,storage.size"},
         {"--list", NULL, NULL, "tell which checks there are"},
         {"--html", NULL, "FILE", "also write a page to keep"}, JSON_DATA),
     .words = {"FILE"},
     .note = "It exits with 9 when a check failed; warnings leave it at 0.",
     .run = verb_validate},
    {.name = "plan",
     .arguments = "[FILE] [--html FILE] [--topology LIST] [--all] [--json]",
     .summary = "tell what happens if a node, a site, or two nodes fail, and what would heal it",
     .options = OPTIONS(
         {"FILE", NULL, NULL,
          "a cluster.yaml, '-' for standard input; without it the cluster that runs"},
         {"--html", NULL, "FILE", "also write a page with pictures"},
         {"--topology", NULL, "LIST",
          "compare topologies: active/passive, active/active/passive, 3+1, N+1; several with "
          "commas, or all"},
         {"--all", NULL, NULL, "also list the pairs of nodes whose failure is carried"}, JSON_DATA),
     .words = {"FILE"},
     .note =
         "It exits with 8 when a failure that must be carried is not (policy.survive, else one).",
     .run = verb_plan},
    {.name = "place",
     .arguments = "FILE [--json] [--steps N]",
     .summary = "work out the best placement of a problem file",
     .options = OPTIONS(
         {"FILE", NULL, NULL, "a placement problem as JSON"}, JSON_DATA,
         {"--steps", NULL, "N", "stop after N steps of search; without it by the problem's size"}),
     .words = {"FILE"},
     .run = verb_place},
    {.name = "api",
     .arguments = "< REQUEST",
     .summary = "for programs: answer one request in JSON, with the checks of the command line",
     .run = verb_api},
    {.name = "help",
     .arguments = "[VERB]",
     .summary = "tell what there is, or more about one verb",
     .words = {"VERB"},
     .run = verb_help},
    {.name = "version", .arguments = "", .summary = "print the version", .run = verb_version},
};

const struct hf_verb *hf_verbs(size_t *ret_count)
{
    *ret_count = sizeof(verbs) / sizeof(verbs[0]);
    return verbs;
}

const struct hf_verb *hf_verbs_nearest(const char *name)
{
    const struct hf_verb *nearest = NULL;
    unsigned least = 1 + (unsigned)strlen(name) / 3;
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        unsigned distance = hf_name_distance(verbs[i].name, name);
        if (distance <= least && (!nearest || distance < least)) {
            nearest = &verbs[i];
            least = distance;
        }
    }
    return nearest;
}

const struct hf_verb *hf_verbs_find(const char *name)
{
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        if (strcmp(verbs[i].name, name) == 0)
            return &verbs[i];
    return NULL;
}
