"""What the double and the driver assume of SQL Server, asked of a server that is started by hand in the lab.

Each function yields (question, what was assumed, the answer); ANY is assumed where the answer is only of interest.
"""

import contextlib
import re
import time

from scenarios import sqlserver_client as client
from scenarios.sqlserver_nodes import BY_HAND_LOG, HOME, KEY, TEMPLATE, ByHand, mounted
from support.world import DeadlineMissed, wait_until

ANY = "anything"
ALLOWED = "done without an error"
NOTICED_S = 30
PROPERTIES = ("ProductVersion", "ProductMajorVersion", "Edition", "EngineEdition", "IsClustered", "ServerName",
              "ComputerNamePhysicalNetBIOS")
COMPONENTS = ["system", "resource", "query_processing", "io_subsystem", "events"]
LINE = r"(?m)^\r?\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d\d \S+ +"


def _one(server, query, **login):
    return server.ask(query, **login)[0][0]


def _error(number: int) -> str:
    return f"refused with error {number}"


def _refusal(server, *batches, **login):
    number = client.refusal(server.lab, server.endpoint, *batches, **login)
    return ALLOWED if number is None else _error(number)


def _lines(log, words):
    return [line[23:].strip()[:200] for line in log.splitlines() if re.search(words, line)][:6]


def _comes_true(condition):
    try:
        return bool(wait_until(condition, NOTICED_S, "it"))
    except DeadlineMissed:
        return False


def what_it_is(server):
    for name in PROPERTIES:
        yield f"SERVERPROPERTY('{name}')", ANY, _one(server, f"SELECT CAST(SERVERPROPERTY('{name}') AS nvarchar(128))")
    yield "the number of sqlservr processes of one server", 2, len(server.processes())
    yield "it prints its errorlog, with time and source", True, bool(re.search(LINE + "SQL Server is now ready",
                                                                               server.log()))
    yield "where it listens (MSSQL_IP_ADDRESS alone), loopback aside", [server.endpoint[0]], server.node.run(
        "ss -Hltn 'sport = 1433' | awk '{print $4}' | cut -d: -f1 | grep -v '^127\\|^\\['").out.split()
    yield "the errorlog's lines of its start, in their order", ANY, _lines(
        server.log(), "now ready|database 'hf'|Recovery is complete")


def rights(server):
    yield "logging in with a wrong password", _error(18456), _refusal(server, "SELECT 1", password="wrong")
    yield "logging in as a login that does not exist", _error(18456), _refusal(server, "SELECT 1", user="nobody")
    for statement, number in (("EXEC sp_server_diagnostics", 297), ("EXEC sp_dropserver N'db2'", 15247),
                              ("EXEC sp_addserver N'other', 'local'", 15247), ("USE hf; CHECKPOINT", 3505),
                              ("USE model", 916)):
        yield f"{statement}, by a login without the right", _error(number), _refusal(
            server, statement, user="app")
    yield "Holdfast's login has VIEW SERVER STATE, ALTER ANY LINKED SERVER, setupadmin (1: yes)", (1, 1, 1), \
        server.ask("SELECT HAS_PERMS_BY_NAME(NULL, NULL, 'VIEW SERVER STATE'), HAS_PERMS_BY_NAME(NULL, NULL, "
                   "'ALTER ANY LINKED SERVER'), IS_SRVROLEMEMBER('setupadmin')", user="holdfast")[0]
    yield "CHECKPOINT by Holdfast's login, a member of db_backupoperator", ALLOWED, _refusal(
        server, "USE hf; CHECKPOINT", user="holdfast")
    yield "databases that Holdfast's login sees ONLINE in sys.databases (there are 5)", 5, _one(
        server, "SELECT COUNT(*) FROM sys.databases WHERE state_desc = 'ONLINE'", user="holdfast")


def diagnostics(server):
    yield "sp_server_diagnostics with an interval of 4 s, below its minimum", ANY, _refusal(
        server, "EXEC sp_server_diagnostics 4")
    with client.connected(server.lab, server.endpoint, "holdfast") as cursor:
        began, times = time.monotonic(), []
        cursor.execute("EXEC sp_server_diagnostics @repeat_interval = 5")
        columns = [column[0] for column in cursor.description]
        for more in (True, False):
            rows = [cursor.fetchone() for _ in COMPONENTS]
            times.append(round(time.monotonic() - began, 1))
            cursor.fetchall()
            times.append(round(time.monotonic() - began, 1))
            if more:
                cursor.nextset()
        cursor.cancel()
        yield "a repeating sp_server_diagnostics can be cancelled", True, cursor.execute_scalar("SELECT 1") == 1
    yield "the columns of sp_server_diagnostics", [
        "create_time", "component_type", "component_name", "state", "state_desc", "data"], columns
    yield "the type and name of its components", [("instance", name) for name in COMPONENTS], [row[1:3] for row in rows]
    yield "their states", [(1, "clean")] * 4 + [(0, "unknown")], [(row[3], row[4].lower()) for row in rows]
    yield "seconds until the rows and the end of the first result, and of the second", ANY, times


def name(server):
    old = _one(server, "SELECT name FROM sys.servers WHERE server_id = 0", user="holdfast")
    yield "the name of a new server in sys.servers (that of the machine)", server.node.name, old.lower()
    yield "renaming it by Holdfast's login (sp_dropserver, sp_addserver)", ALLOWED, _refusal(
        server, f"EXEC sp_dropserver N'{old}'", "EXEC sp_addserver N'renamed', 'local'", user="holdfast")
    yield "@@SERVERNAME before the restart", old, _one(server, "SELECT @@SERVERNAME")
    server.end()
    server.start()
    yield "@@SERVERNAME after it", "renamed", _one(server, "SELECT @@SERVERNAME")


def second_server(server):
    log = "/var/log/sqlserver-second.log"
    second = server.launch(log)
    ended = _comes_true(lambda: not server.runs(second))
    if not ended:
        server.node.run(f"kill -KILL -{second}", check=False)
    yield f"a second server on the same {HOME} ends", True, ended
    yield "the second server's last output", ANY, server.log(log).strip()[-300:]


def ends(server):
    server.ask("INSERT INTO hf..hf_rows (id) VALUES (1)")
    server.node.run(["kill", "-TERM", *map(str, server.processes())], check=False)
    yield "SIGTERM to both processes ends it", True, _comes_true(lambda: not server.processes())
    yield "the errorlog's lines of that stop", ANY, _lines(server.log(), "terminating|shutdown")
    server.end("KILL")
    server.start()
    yield "transactions rolled forward at the next start (none after a checkpoint)", [], _lines(
        server.log(), " [1-9][0-9]* transactions .* 'hf'")
    server.node.run(["kill", "-KILL", str(max(set(server.processes()) - {server.first}))])
    yield "the first process ends when the second is killed", True, _comes_true(lambda: not server.processes())
    server.end("KILL")
    server.start()
    server.node.run(["kill", "-KILL", str(server.first)])
    wait_until(lambda: not server.runs(server.first), NOTICED_S, "the first process ends")
    yield "processes right after the first is killed", ANY, len(server.processes())


def other_machine_key(server):
    server.end("KILL")
    server.node.run(["mv", KEY, f"{KEY}.kept"])
    try:
        server.start()
        yield "with another machine-key it answers queries", True, _one(server, "SELECT 1") == 1
        yield "and its errorlog tells of the Service Master Key", True, \
            "Service Master Key could not be decrypted" in server.log()
    finally:
        server.end("KILL")
        server.node.run(["mv", f"{KEY}.kept", KEY])


@contextlib.contextmanager
def _configured(server, environment="", conf=""):
    """Stops the server, and changes the configuration of the starts inside the block."""
    server.end("KILL")
    server.node.run(f"cd {HOME}; cp -p mssql.conf mssql.kept; printf '\\n{conf}\\n' >> mssql.conf")
    server.environment = environment
    try:
        yield
    finally:
        server.environment = ""
        server.end("KILL")
        server.node.run(f"cd {HOME}; mv mssql.kept mssql.conf")


def _launch(server):
    server.node.run(["rm", "-f", BY_HAND_LOG])
    server.first = server.launch()


def _launch_without_login(server):
    _launch(server)
    wait_until(lambda: "Recovery is complete" in server.log() or not server.runs(server.first), client.SERVED_S,
               "the server has started or exited")


def _attempt(server, statement):
    try:
        return _refusal(server, statement, timeout=client.SILENT_S)
    except client.FAILURES:
        return "no connection"


def resource_limits(server):
    yield "limits in the vendor's unit", ANY, server.node.run(
        "grep -hE '^(Limit|Tasks)' /lib/systemd/system/mssql-server.service", check=False).out.split()
    with _configured(server, "prlimit --nofile=1024:4096"):
        server.start()
        yield "its open file limits after a start with 1024 (soft) and 4096 (hard)", ANY, server.node.run(
            f"grep '^Max open files' /proc/{max(server.processes())}/limits").out.split()[3:5]


def agent(server):
    def connected():
        rows = server.ask("SELECT program_name FROM sys.dm_exec_sessions")
        return any((program or "").startswith("SQLAgent") for program, in rows)
    for address, assumed in (("0.0.0.0", True), (server.endpoint[0], ANY)):
        with _configured(server, f"MSSQL_AGENT_ENABLED=true MSSQL_IP_ADDRESS={address}"):
            server.start()
            yield f"SQL Server Agent connects to a server that listens on {address}", assumed, _comes_true(connected)


def early_logins(server):
    seen, recovered = {}, []

    def usable():
        if "Recovery is complete." in server.log():
            recovered.append(time.monotonic())
        result = _attempt(server, "USE hf")
        seen.setdefault(result, round(time.monotonic() - began, 1))
        return result == ALLOWED and recovered
    with _configured(server):
        began = time.monotonic()
        _launch(server)
        wait_until(usable, client.SERVED_S, "the database is usable")
        yield "results of USE during startup, with the second of their first occurrence", ANY, seen
        yield "a database is usable within 5 s of 'Recovery is complete.'", True, recovered[-1] - recovered[0] < 5


def strict_encryption(server):
    with _configured(server, conf="[network]\\nforcestrict = 1"):
        _launch_without_login(server)
        yield "a TDS 7.4 login with network.forcestrict (Holdfast refuses the setting)", ANY, _attempt(
            server, "SELECT 1")


def crash(server):
    states = set()
    with _configured(server):
        server.start()
        child, began = max(set(server.processes()) - {server.first}), time.monotonic()

        def exited():
            states.update(server.node.run(f"ps -o state= -p {child}", check=False).out.split())
            return not server.runs(server.first)
        server.node.run(["kill", "-ABRT", str(child)])
        wait_until(exited, 5 * client.SERVED_S, "the dump is complete")
        yield "a crash prints the fatal error line", True, bool(
            re.search(r"(?m)^\r?This program has encountered a fatal error", server.log()))
        yield "process states during the dump (Holdfast looks for T or t)", ANY, sorted(states)
        yield "seconds until the first process exits after a crash", ANY, round(time.monotonic() - began)
        yield "dump files", ANY, server.node.run(f"ls {HOME}/log | grep ^core", check=False).out.split()


def ipv6(server):
    for label, environment in (("MSSQL_IP_ADDRESS=::1", "MSSQL_IP_ADDRESS=::1"),
                               ("no MSSQL_IP_ADDRESS", "env -u MSSQL_IP_ADDRESS")):
        with _configured(server, environment):
            _launch_without_login(server)
            yield f"listening sockets with {label}", ANY, server.node.run(
                "ss -Hltn 'sport = 1433' | awk '{print $4}'").out.split()


def sections(server):
    listed = server.node.run("/opt/mssql/bin/mssql-conf list 2>/dev/null", check=False).out
    yield "sections in mssql-conf list", ANY, sorted(set(re.findall(r"(?m)^(\w+)\.\w", listed)))


def ask_all(world):
    """@@VERSION, and the answers. A part that fails is one answer that was not assumed, and the others go on."""
    server, found = ByHand(world.lab, world.edition), []
    with mounted(server.node, world.lab.device(1), f"{HOME}/data"):
        server.node.run(["tar", "-xf", TEMPLATE, "-C", f"{HOME}/data"])
        with server.running():
            version = _one(server, "SELECT @@VERSION")
            for part in (what_it_is, rights, diagnostics, name, second_server, ends, other_machine_key,
                         resource_limits, agent, early_logins, strict_encryption, crash, ipv6, sections):
                try:
                    found.extend(part(server))
                except Exception as error:
                    found.append((f"the questions of '{part.__name__}' come to their end", True, repr(error)))
    return version, found
