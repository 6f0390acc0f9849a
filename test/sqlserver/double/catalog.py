"""What a query can ask of the server: its functions and views, and the users' tables."""

import datetime
import os

from .errors import SqlError
from .server import host_name
from .settings import EDITIONS
from .storage import STATES

SERVER_ROLES = {"sysadmin", "serveradmin", "setupadmin", "securityadmin", "processadmin", "dbcreator", "diskadmin",
                "bulkadmin", "##ms_serverstatereader##"}
SERVER_PERMISSIONS = ("view server state", "view server performance state", "alter any linked server", "shutdown",
                      "control server", "alter server state", "alter settings", "view any definition",
                      "view any database", "connect any database", "connect sql", "alter any login",
                      "alter any connection", "create any database")
DATABASE_ROLES = {"db_owner", "db_backupoperator", "db_datareader", "db_datawriter"}
DATABASE_PERMISSIONS = ("select", "insert", "checkpoint", "connect", "create table")


def _server_property(session, name):
    """An unknown property is NULL. ServerName is the machine's, whatever sys.servers says."""
    server = session.server
    return {"servername": host_name(), "machinename": host_name(), "computernamephysicalnetbios": host_name(),
            "productversion": server.version, "productmajorversion": server.version.split(".")[0],
            "productlevel": "RTM", "edition": f"{server.settings.edition} Edition (64-bit)",
            "engineedition": EDITIONS[server.settings.edition.lower()], "isclustered": 0, "ishadrenabled": 0,
            "processid": os.getpid(), "collation": "SQL_Latin1_General_CP1_CI_AS",
            "instancedefaultdatapath": server.settings.data + "/", "instancedefaultlogpath": server.settings.logs + "/",
            "errorlogfilename": server.settings.errorlog}.get(name.lower())


def _finer(session):
    """From 2022 on VIEW SERVER STATE has parts."""
    return int(session.server.version.split(".")[0]) >= 16


def _has_permission(session, securable, of_class, permission):
    permission = permission.lower()
    if (of_class or "").lower() == "database" and permission in DATABASE_PERMISSIONS:
        name = securable[1:-1].replace("]]", "]") if securable.startswith("[") else securable
        database = session.server.databases.get(name.lower())
        return int(bool(database) and session.may_in(database, permission))
    if securable is not None or permission not in SERVER_PERMISSIONS:
        return None
    if permission == "view server performance state" and not _finer(session):
        return None
    return int(session.may(permission) or permission in ("connect sql", "view any database")
               or (permission == "view server performance state" and session.may("view server state")))


def _in_role(session, role, login=None):
    if role.lower() not in SERVER_ROLES or (login and login.lower() not in session.server.master.facts["logins"]):
        return None
    return int(bool({role.lower(), "sysadmin"} & set(session.rights(login))))


def _user_id(session, name):
    users = list(session.database.facts.get("users", {}))
    return 5 + users.index(name.lower()) if name.lower() in users else None


def _of_database(what):
    def function(session, which=None, *more):
        found = [d for d in session.server.databases.values()
                 if which in (d.number, d.name) or str(which).lower() == d.name.lower()]
        database = session.database if which is None else found[0] if found else None
        return what(session, database, *more) if database else None
    return function


def _strict(function):
    return lambda _, *values: None if None in values else function(*values)


FUNCTIONS = {       # name: (type, function of the session and the arguments)
    "@@servername": ("sysname", lambda session: session.server.name),
    "@@version": ("nvarchar", lambda session: session.server.banner()),
    "@@spid": ("smallint", lambda session: session.spid),
    "serverproperty": ("sql_variant", _server_property),
    "has_perms_by_name": ("int", _has_permission),
    "is_srvrolemember": ("int", _in_role),
    "suser_name": ("sysname", lambda session: session.login),
    "suser_sname": ("sysname", lambda session: session.login),
    "user_id": ("int", _user_id),
    "db_name": ("sysname", _of_database(lambda _, database: database.name)),
    "db_id": ("smallint", _of_database(lambda _, database: database.number)),
    "has_dbaccess": ("int", _of_database(lambda s, d: int(d.state == "ONLINE" and s.may_in(d, "connect")))),
    "databasepropertyex": ("sql_variant", _of_database(
        lambda _, d, name: {"status": d.state, "updateability": "READ_WRITE"}.get(name.lower()))),
    "getdate": ("datetime", lambda _: datetime.datetime.now()),
    "quotename": ("nvarchar", _strict(lambda name: "[" + name.replace("]", "]]") + "]")),
    "upper": ("nvarchar", _strict(str.upper)),
    "lower": ("nvarchar", _strict(str.lower)),
}


def needs_server_state(session):
    if not (session.may("view server state") or (_finer(session) and session.may("view server performance state"))):
        raise SqlError(300, "VIEW SERVER STATE", then=SqlError(297))


def _servers(session):
    name = session.server.master.facts["name"]
    return [("server_id", "int"), ("name", "sysname"), ("is_linked", "bit")], [[0, name, 0]] if name else []


def _databases(session):
    """A database that has not been started yet shows its stored state."""
    return ([("name", "sysname"), ("database_id", "int"), ("state", "tinyint"), ("state_desc", "nvarchar"),
             ("is_read_only", "bit"), ("is_in_standby", "bit"), ("user_access", "tinyint"),
             ("source_database_id", "int"), ("delayed_durability_desc", "nvarchar")],
            [[d.name, d.number, STATES[state], state, 0, 0, 0, None, d.facts.get("durability", "DISABLED")]
             for d in list(session.server.databases.values())
             for state in [d.state if session.server.databases_started else "ONLINE"]])


def _master_files(session):
    seen = list(session.server.databases.values()) if session.may("view any definition") else []
    return ([("database_id", "int"), ("type_desc", "nvarchar"), ("physical_name", "nvarchar")],
            [[d.number, kind, path] for d in seen for kind, path in (("ROWS", d.data), ("LOG", d.log))])


def _connections(session):
    """Only the one that asks."""
    needs_server_state(session)
    return ([("session_id", "int"), ("encrypt_option", "nvarchar")],
            [[session.spid, "TRUE" if session.wire.tls else "FALSE"]])


def _sessions(session):
    """Only that of SQL Server Agent."""
    needs_server_state(session)
    return [("program_name", "nvarchar")], [["SQLAgent - Generic Refresher"]] * session.server.agent_connected


VIEWS = {"servers": _servers, "databases": _databases, "master_files": _master_files,
         "dm_exec_connections": _connections, "dm_exec_sessions": _sessions}


def users_table(session, parts, permission):
    """Its database, and its name there."""
    database = session.enter(parts[0] if len(parts) == 3 else session.database.name)
    name = parts[-1].lower()
    if name not in database.tables or [part.lower() for part in parts[-2:-1]] not in ([], ["dbo"]):
        raise SqlError(208, ".".join(parts))
    if not (session.may_in(database, permission) or session.may_in(database, f"{permission} on {name}")):
        raise SqlError(229, permission.upper(), name, database.name)
    return database, name


def table(session, parts):
    """Columns and rows."""
    if [part.lower() for part in parts[-2:-1]] == ["sys"] and parts[-1].lower() in VIEWS:
        return VIEWS[parts[-1].lower()](session)
    database, name = users_table(session, parts, "select")
    return database.tables[name]["columns"], list(database.tables[name]["rows"])
