"""A server from its start to its end: two processes, setup, recovery, listening, the stop."""

import contextlib
import fcntl
import hashlib
import itertools
import os
import signal
import socket
import sys
import threading
import time

from . import tds
from .errors import SqlError
from .server import INFORMATIONAL, LOOK_S, Server, complex_enough, hashed, host_name
from .session import Session
from .settings import Refused, Settings
from .storage import Database, write_whole

ENDING = {signal.SIGTERM, signal.SIGINT}
CRASHING = {signal.SIGABRT}
KEY_HEADER = bytes.fromhex("010200000e66000020000000")
SYSTEM_DATABASES = ("tempdb", "model", "msdb")


def claim_root(settings):
    """One server for each /var/opt/mssql; the lock lasts as long as either process."""
    try:
        os.makedirs(f"{settings.root}/.system", exist_ok=True)
        fcntl.flock(os.open(f"{settings.root}/.system/instance_id", os.O_RDWR | os.O_CREAT, 0o660),
                    fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError as error:
        raise Refused("Another instance of SQL Server is already running.") from error
    except OSError as error:
        raise Refused(f"Error: The system directory [{settings.root}/.system] could not be created: "
                      f"{error.strerror}") from error


def machine_key(settings):
    """Its fingerprint. A machine without one makes its own."""
    path = f"{settings.root}/secrets/machine-key"
    if not os.path.exists(path):
        os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
        write_whole(path, KEY_HEADER + os.urandom(32))
        os.chmod(path, 0o600)
    with open(path, "rb") as file:
        return hashlib.sha256(file.read()).hexdigest()


def sa_login(password):
    if password and not complex_enough(password):
        raise Refused("ERROR: Unable to set system administrator password: " + SqlError(15118).text)
    return {"name": "sa", "password": password and hashed(password), "rights": ["sysadmin"]}


def open_master(server, key):
    """Where there is no master, a new and empty server is set up without a question."""
    settings, master = server.settings, server.master
    new = not os.path.exists(settings.master)
    if new:
        server.say("Server", f"Setup step is copying system data file 'C:\\templatedata\\master.mdf' to "
                             f"'{settings.master}'.")
        master.create(name=host_name(), key=key, logins={"sa": sa_login(settings.sa_password)}, databases={})
    server.say("spid10s", "Starting up database 'master'.")
    try:
        rolled = master.recover()
    except (OSError, ValueError) as error:
        server.say("Server", "Error: 17113, Severity: 16, State: 1.")
        server.say("Server", f"Error {error} occurred while opening file '{settings.master}' to obtain configuration "
                             "information at startup.")
        raise Refused("The master database cannot be opened.") from error
    recovered(server, master, rolled, server.play["recovery_of_master"])
    server.name = master.facts["name"]
    server.databases.update({name: Database(*entry) for name, entry in master.facts["databases"].items()})
    for name in SYSTEM_DATABASES:
        if name not in server.databases:
            server.create_database(name)
    if "--reset-sa-password" in settings.flags:
        server.change(master, "logins", "sa", sa_login(settings.sa_password))


def play_recovery(server, database):
    """Time at which it is stuck does not count. It goes on saying how far it is, as a real one does."""
    spent, said, said_at, before = 0.0, None, 0.0, time.monotonic()
    while True:
        play, now = server.play.now(), time.monotonic()
        whole, stuck = play["recovery_s"], play["recovery_stuck_at"]
        spent, before = spent + now - before, now
        percent = int(100 * spent / whole) if whole else 100
        if stuck is not None and percent >= stuck:
            spent, percent = whole * stuck / 100, stuck
        elif percent >= 100:
            return
        if now - said_at >= play["second"] * (20 if percent == said else 1):
            said, said_at = percent, now
            server.say("spid30s", f"Recovery of database '{database.name}' ({database.number}) is {percent}% complete "
                                  f"(approximately {int(whole - spent) + 1} seconds remain). Phase 2 of 3. "
                                  + INFORMATIONAL)
        time.sleep(LOOK_S)


def recovered(server, database, rolled, played):
    if played:
        play_recovery(server, database)
    if rolled:
        server.say("spid30s", f"{rolled} transactions rolled forward in database '{database.name}' "
                              f"({database.number}:0). {INFORMATIONAL}")
    database.state = "ONLINE"


def recover_others(server, key_fits):
    for database in [d for d in server.databases.values() if d.state == "RECOVERING"]:
        users = database.name not in SYSTEM_DATABASES
        server.say("spid30s", f"Starting up database '{database.name}'.")
        try:
            if users and server.play["encrypted"] and not key_fits:
                raise ValueError("Please create a master key in the database or open the master key in the session")
            recovered(server, database, database.recover(), users and not server.play["recovery_of_master"])
        except (OSError, ValueError) as error:
            database.state = "RECOVERY_PENDING"
            server.say_error("spid30s", SqlError(945, database.name), more=f" {error}")


def listen(server):
    settings = server.settings
    shown = "'any'" if settings.address == "0.0.0.0" else settings.address
    context = tds.tls_context(settings.certificate, settings.certificate_key)
    which = f"The certificate [{settings.certificate}]" if settings.certificate else "A self-generated certificate"
    server.say("spid20s", f"{which} was successfully loaded for encryption.")
    try:
        listener = socket.create_server((settings.address, settings.port), backlog=200)
    except OSError as error:
        server.say("spid20s", "Error: 26023, Severity: 16, State: 1.")
        server.say("spid20s", f"Server TCP provider failed to listen on [ {shown} <ipv4> {settings.port}]. "
                              f"{error.strerror}.")
        raise Refused("Could not start the network library because of an internal error in it.") from error
    server.say("spid20s", f"Server is listening on [ {shown} <ipv4> {listener.getsockname()[1]}] accept sockets 1.")

    def accept():
        for spid in itertools.cycle(range(51, 32768)):
            with contextlib.suppress(OSError):
                threading.Thread(target=Session(server, spid).serve, args=(listener.accept()[0], context),
                                 daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    if settings.agent:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", listener.getsockname()[1])):
            server.agent_connected = True


def start(server):
    """Clients are let in before their databases are recovered."""
    settings = server.settings
    server.open_errorlog()
    server.say("Server", server.banner())
    server.say("Server", f"Server process ID is {os.getpid()}.")
    server.say("Server", f"Logging SQL Server messages in file '{settings.errorlog}'.")
    server.take("start_s")
    key = machine_key(settings)
    open_master(server, key)
    key_fits = key == server.master.facts["key"]
    if not key_fits:
        server.say("spid10s", "Service Master Key could not be decrypted using one of its encryptions. See "
                              "sys.key_encryptions for details.")
        server.say("spid10s", "An error occurred during Service Master Key initialization. SQLErrorCode=33095, "
                              "State=8, LastOsError=0.")
    server.say("spid10s", f"Server name is '{host_name()}'. {INFORMATIONAL}")
    server.upgrading = server.play["upgrade_s"] > 0
    server.databases_started, server.logins_ready = not server.play["databases_s"], not server.play["logins_s"]
    if not settings.flags & {"--setup", "--double-setup"}:
        listen(server)
        server.say("spid20s", "SQL Server is now ready for client connections. This is an informational message; no "
                              "user action is required.")
    server.take("databases_s")
    server.databases_started = True
    recover_others(server, key_fits)
    if server.upgrading:
        upgrade(server)
    server.say("spid10s", f"Recovery is complete. {INFORMATIONAL}")
    server.take("logins_s")
    server.logins_ready = True


def upgrade(server):
    began = time.monotonic()
    for step in itertools.count(1):
        server.say("spid10s", f"Database 'master' is upgrading script 'upgrade_{step}.sql' from level {step} to level "
                              f"{step + 1}.")
        time.sleep(server.play["second"])
        if time.monotonic() - began >= server.play["upgrade_s"]:
            break
    server.upgrading = False


def stop(server, checkpoint=True):
    server.stopping.set()
    server.take("stop_s")
    for database in list(server.databases.values()) if checkpoint else []:
        with contextlib.suppress(SqlError):
            database.checkpoint()
    server.say("spid10s", f"SQL Trace was stopped due to server shutdown. Trace ID = '1'. {INFORMATIONAL}")
    os._exit(0)


def start_or_end(server):
    try:
        start(server)
        if "--double-setup" in server.settings.flags:
            Session(server, 50).run_unconnected(sys.stdin.read())
        if server.settings.flags & {"--setup", "--double-setup"}:
            stop(server)
    except (Refused, OSError, SqlError) as error:
        print(f"sqlservr: {error}", file=sys.stderr, flush=True)
        os._exit(1)


def serve(settings):
    """The second process."""
    server = Server(settings)
    threading.Thread(target=start_or_end, args=(server,), daemon=True).start()
    server.ask_to_stop = lambda checkpoint: threading.Thread(target=stop, args=(server, checkpoint)).start()
    while signal.sigwait(ENDING | CRASHING) in CRASHING:
        os.kill(os.getppid(), signal.SIGABRT)
    server.stopping.set()
    server.say("spid10s", "SQL Server is terminating in response to a 'stop' request from Service Control Manager. "
                          + INFORMATIONAL)
    stop(server)


def dump(child, settings):
    """The first process outlives a crash while it writes the dump. Connections stay open but get no response."""
    print(f"This program has encountered a fatal error and cannot continue running at {time.ctime()}", flush=True)
    os.kill(child, signal.SIGSTOP)
    time.sleep(settings.play["dump_s"])
    os.kill(child, signal.SIGKILL)


def watch(child, settings):
    """The first process: it passes on the request to stop, and ends when the second has."""
    while True:
        received = signal.sigwait(ENDING | CRASHING | {signal.SIGCHLD})
        if received in CRASHING:
            dump(child, settings)
        elif received in ENDING:
            os.kill(child, signal.SIGTERM)
        ended, status = os.waitpid(child, os.WNOHANG)
        if ended:
            return 0 if status == 0 else 1


def main(argv):
    try:
        settings = Settings(argv)
        if not settings.licence_accepted:
            raise Refused("The SQL Server End-User License Agreement (EULA) must be accepted before SQL Server can "
                          "start: --accept-eula, ACCEPT_EULA in the environment, or mssql-conf.")
        claim_root(settings)
        with contextlib.suppress(OSError):
            os.unlink(settings.play_now)
        settings.play.add(settings.play_now)
    except Refused as error:
        print(f"sqlservr: {error}", file=sys.stderr)
        return 1
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_BLOCK, ENDING | CRASHING | {signal.SIGCHLD})
    child = os.fork()
    return watch(child, settings) if child else serve(settings)
