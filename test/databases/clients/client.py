"""client.py libpq|odbc|libmariadb USER: the drivers that are libraries of C."""

import ctypes
import os
import sys
from ctypes import POINTER, byref, c_char_p, c_void_p


class Failed(Exception):
    pass


def library(name, **results):
    loaded = ctypes.CDLL(name)
    for function, result in results.items():
        getattr(loaded, function).restype = result
    return loaded


class Handle(c_void_p):
    """ctypes hands a subclass back as it is, not as a number."""


class Libpq:
    def __init__(self, user):
        os.environ["PGUSER"] = user.decode()
        self.c = library("libpq.so.5", PQconnectdb=Handle, PQexec=Handle, PQerrorMessage=c_char_p, PQgetvalue=c_char_p)
        self.link = None

    def connect(self, string):
        self.c.PQfinish(self.link)
        self.link = self.c.PQconnectdb(string)
        if self.c.PQstatus(self.link) != 0:
            raise Failed(self.c.PQerrorMessage(self.link))

    def query(self, sql):
        rows = self.c.PQexec(self.link, sql)
        if self.c.PQntuples(rows) < 1:
            raise Failed(self.c.PQerrorMessage(self.link))
        return self.c.PQgetvalue(rows, 0, 0)


class Libmariadb:
    def __init__(self, user):
        self.c = library("libmariadb.so.3", mysql_init=Handle, mysql_real_connect=Handle, mysql_error=c_char_p,
                         mysql_store_result=Handle, mysql_fetch_row=POINTER(c_char_p))
        self.user, self.link = user, None

    def connect(self, string):
        self.c.mysql_close(self.link)
        self.link = self.c.mysql_init(None)
        if not self.c.mysql_real_connect(self.link, string, self.user, None, None, 0, None, ctypes.c_ulong(0)):
            raise Failed(self.c.mysql_error(self.link))

    def query(self, sql):
        if self.c.mysql_query(self.link, sql) != 0 or not (rows := self.c.mysql_store_result(self.link)):
            raise Failed(self.c.mysql_error(self.link))
        return self.c.mysql_fetch_row(rows)[0]


class Odbc:
    ENVIRONMENT, CONNECTION, STATEMENT, VERSION, ENDS_WITH_NUL = 1, 2, 3, 200, -3

    def __init__(self, user):
        self.c, self.user, self.link = library("libodbc.so.2"), user, None
        self.all = self.make(self.ENVIRONMENT, None)
        self.c.SQLSetEnvAttr(self.all, self.VERSION, c_void_p(3), 0)

    def make(self, kind, within):
        made = Handle()
        self.c.SQLAllocHandle(kind, within, byref(made))
        return made

    def call(self, kind, function, handle, *more):
        if ctypes.c_short(function(handle, *more)).value not in (0, 1):
            words = ctypes.create_string_buffer(500)
            self.c.SQLGetDiagRec(kind, handle, 1, ctypes.create_string_buffer(6), byref(ctypes.c_int()), words, 500,
                                 byref(ctypes.c_short()))
            raise Failed(words.value)

    def connect(self, string):
        if self.link:
            self.c.SQLDisconnect(self.link)
        self.link = self.make(self.CONNECTION, self.all)
        self.call(self.CONNECTION, self.c.SQLDriverConnect, self.link, None, string + b"UID=" + self.user + b";",
                  self.ENDS_WITH_NUL, None, 0, None, 0)

    def query(self, sql):
        statement, value = self.make(self.STATEMENT, self.link), ctypes.create_string_buffer(200)
        self.call(self.STATEMENT, self.c.SQLExecDirect, statement, sql, self.ENDS_WITH_NUL)
        self.call(self.STATEMENT, self.c.SQLFetch, statement)
        self.call(self.STATEMENT, self.c.SQLGetData, statement, 1, 1, value, ctypes.c_long(200), byref(ctypes.c_long()))
        return value.value


driver = {"libpq": Libpq, "libmariadb": Libmariadb, "odbc": Odbc}[sys.argv[1]](sys.argv[2].encode())
for line in sys.stdin:
    verb, _, text = line.rstrip("\n").partition(" ")
    try:
        print("ok", (getattr(driver, verb)(text.encode()) or b"").decode(), flush=True)
    except Failed as failure:
        print("error", *failure.args[0].decode().split(), flush=True)
