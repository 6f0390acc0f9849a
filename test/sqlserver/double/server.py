"""What all sessions of a server share: its databases, logins and name, and the errorlog."""

import contextlib
import datetime
import hashlib
import os
import socket
import threading
import time

from .errors import SqlError
from .storage import Database

INFORMATIONAL = "This is an informational message only. No user action is required."
LOOK_S = 0.05       # how often somebody who is held up reads the play again
YEARS = {"14": 2017, "15": 2019, "16": 2022, "17": 2025}


def hashed(password):
    return hashlib.sha512(password.encode("utf-16-le")).hexdigest()


def complex_enough(password):
    kinds = (str.isupper, str.islower, str.isdigit, lambda c: not c.isalnum())
    return len(password) >= 8 and sum(any(map(kind, password)) for kind in kinds) >= 3


def host_name():
    return socket.gethostname().split(".")[0][:15]


class Server:
    """Master's facts: "name" (sys.servers), "key" (of the machine-key), "logins", "databases". Every database's:
    "users", {login: [role or permission]}. Names are kept in lower case where they are looked up."""

    def __init__(self, settings):
        self.settings, self.play = settings, settings.play
        self.version = self.play["version"]
        self.master = Database("master", 1, settings.master, settings.master_log)
        self.databases = {"master": self.master}
        self.name = None        # @@SERVERNAME: what sys.servers said at the start
        self.upgrading, self.stopping = False, threading.Event()
        self.databases_started, self.logins_ready, self.agent_connected = True, True, False
        self.ask_to_stop = None
        self.errorlog = None

    def banner(self):
        return (f"Microsoft SQL Server {YEARS.get(self.version.split('.')[0], '')} (RTM) - {self.version} (X64) \n"
                f"\tHoldfast's protocol double\n\t{self.settings.edition} Edition (64-bit) on Linux <X64>")

    def open_errorlog(self):
        path = self.settings.errorlog
        os.makedirs(os.path.dirname(path), exist_ok=True)
        names = [path, *(f"{path}.{number}" for number in range(1, 7))]
        for newer, older in reversed(list(zip(names, names[1:]))):
            with contextlib.suppress(FileNotFoundError):
                os.rename(newer, older)
        self.errorlog = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o660)

    def say(self, source, text):
        """Into the errorlog and to standard output, as far as they take it."""
        line = f"{datetime.datetime.now():%Y-%m-%d %H:%M:%S.%f}"[:22] + f" {source:<11} {text}\r\n"
        for fd in (self.errorlog, 1):
            with contextlib.suppress(OSError):
                os.write(fd, line.encode(errors="replace"))

    def say_error(self, source, error, state=1, more=""):
        self.say(source, f"Error: {error.number}, Severity: {error.severity}, State: {state}.")
        self.say(source, error.text + more)

    def take(self, key):
        """As many seconds as the play says, which may change its mind meanwhile."""
        began = time.monotonic()
        while (left := began + self.play[key] - time.monotonic()) > 0:
            time.sleep(min(left, LOOK_S))

    def before_sending(self):
        self.take("slow_s")
        while self.play["silent"]:
            time.sleep(LOOK_S)

    def change(self, database, fact, key, value):
        """One entry of a fact that is a dictionary."""
        with database.lock:
            database.commit("fact", fact, {**database.facts.get(fact, {}), key.lower(): value})

    def database(self, name):
        if name.lower() not in self.databases:
            raise SqlError(911, name)
        return self.databases[name.lower()]

    def create_database(self, name, data=None, log=None):
        """With the users and tables of model."""
        with self.master.lock:
            if name.lower() in self.databases:
                raise SqlError(1801, name)
            for path in filter(None, (data, log)):
                if os.path.exists(path):
                    raise SqlError(5170, path)
                if not os.path.isdir(os.path.dirname(path)):
                    raise SqlError(5133, path)
            made = Database(name, len(self.databases) + 1, data or f"{self.settings.data}/{name}.mdf",
                            log or f"{self.settings.logs}/{name}_log.ldf")
            model = self.databases.get("model")
            try:
                made.tables = model.tables if model else {}
                made.create(**model.facts if model else {})
                made.recover()
            except OSError as error:
                raise SqlError(1105, name) from error
            self.change(self.master, "databases", name, [name, made.number, made.data, made.log])
            made.state = "ONLINE"
            self.databases[name.lower()] = made
