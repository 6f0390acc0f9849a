"""Where a server finds what it is told: arguments, then MSSQL_* in the environment, then mssql.conf. And the play."""

import configparser
import json
import os

PLAY = {
    "root": "/var/opt/mssql",
    "version": "16.0.4165.4",
    "edition": None,
    "second": 1.0,
    "start_s": 0,
    "upgrade_s": 0,
    "databases_s": 0,
    "logins_s": 0,
    "dump_s": 0,
    "recovery_s": 0,
    "recovery_stuck_at": None,
    "recovery_of_master": False,
    "encrypted": False,
    "system": 1, "resource": 1, "query_processing": 1, "io_subsystem": 1,
    "silent": False,
    "diagnostics_silent": False,
    "queries_hang": False,
    "done_late": False,
    "slow_s": 0,
    "checkpoint_s": 0,
    "stop_s": 0,
}
PLAY_FILE, PLAY_NOW_FILE = "play.json", "play-now.json"
EDITIONS = {"developer": 3, "evaluation": 3, "enterprise": 3, "enterprisecore": 3, "standard": 2, "web": 2,
            "express": 4}     # and their EngineEdition


class Refused(Exception):
    """The server does not start; the text says why."""


class Play:
    """How the server behaves at this moment: files of JSON, of which a later one wins. A file that cannot be read,
    as on a disk that is gone or while it is written, goes on saying what it said."""

    def __init__(self, *files):
        self.files = {}
        self.add(*files)

    def add(self, *files):
        self.files = {**self.files, **{name: {} for name in files if name not in self.files}}
        unknown = self.now().keys() - PLAY.keys()
        if unknown:
            raise Refused(f"The play has no {', '.join(sorted(unknown))}; it has {', '.join(PLAY)}.")

    def now(self):
        found = dict(PLAY)
        for name in self.files:
            try:
                with open(name, encoding="utf-8") as file:
                    self.files[name] = json.load(file)
            except FileNotFoundError:
                self.files[name] = {}
            except (OSError, ValueError):
                pass
            found.update(self.files[name])
        return found

    def __getitem__(self, key):
        return self.now()[key]


class Settings:
    def __init__(self, argv):
        self.play = Play(os.path.join(os.path.dirname(os.path.abspath(argv[0])), PLAY_FILE))
        self.root = os.environ.get("MSSQL_DOUBLE_ROOT") or self.play["root"]
        self.conf = configparser.ConfigParser(interpolation=None, strict=False)
        try:
            self.conf.read(f"{self.root}/mssql.conf", encoding="utf-8")
        except configparser.Error as error:
            raise Refused(f"{self.root}/mssql.conf cannot be read: {error}") from error
        self.flags, given = self._arguments(argv[1:])
        told, files = self._told, "filelocation"
        self.data = told("MSSQL_DATA_DIR", files, "defaultdatadir", f"{self.root}/data")
        self.logs = told("MSSQL_LOG_DIR", files, "defaultlogdir", self.data)
        self.master = given.get("-d") or told("MSSQL_MASTER_DATA_FILE", files, "masterdatafile",
                                              f"{self.root}/data/master.mdf")
        self.master_log = given.get("-l") or told("MSSQL_MASTER_LOG_FILE", files, "masterlogfile",
                                                  f"{self.root}/data/mastlog.ldf")
        self.errorlog = given.get("-e") or told("MSSQL_ERROR_LOG_FILE", files, "errorlogfile",
                                                f"{self.root}/log/errorlog")
        self.address = told("MSSQL_IP_ADDRESS", "network", "ipaddress", "0.0.0.0")
        self.port = int(told("MSSQL_TCP_PORT", "network", "tcpport", "1433"))
        self.certificate, self.certificate_key = (self.conf.get("network", key, fallback=None)
                                                  for key in ("tlscert", "tlskey"))
        self.force_encryption = self.conf.get("network", "forceencryption", fallback="0") == "1"
        self.force_strict = self.conf.get("network", "forcestrict", fallback="0") == "1"
        self.agent = told("MSSQL_AGENT_ENABLED", "sqlagent", "enabled", "").lower() in ("1", "true")
        self.licence_accepted = "--accept-eula" in self.flags or bool(told("ACCEPT_EULA", "EULA", "accepteula", ""))
        self.sa_password = os.environ.get("MSSQL_SA_PASSWORD") or os.environ.get("SA_PASSWORD")
        self.play_now = os.path.join(os.path.dirname(self.master), PLAY_NOW_FILE)
        self.play.add(f"{self.root}/{PLAY_FILE}", os.path.join(os.path.dirname(self.master), PLAY_FILE))
        self.edition = self.play["edition"] or os.environ.get("MSSQL_PID", "Developer")
        if self.edition.lower() not in EDITIONS:
            raise Refused(f"The licensing PID '{self.edition}' is not valid.")

    def _told(self, variable, section, key, default):
        return os.environ.get(variable) or self.conf.get(section, key, fallback=default)

    @staticmethod
    def _arguments(words):
        flags, given = set(), {}
        for word in words:
            if word in ("--accept-eula", "--setup", "--reset-sa-password", "--double-setup"):
                flags.add(word)
            elif word[:2] in ("-d", "-l", "-e", "-T") and word[2:]:
                given[word[:2]] = word[2:]
            else:
                raise Refused(f"The protocol double does not know the argument {word}.")
        return flags, given
