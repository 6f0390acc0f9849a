"""workers.py USER COUNT STRING...: the psycopg workers of bench/drivers, each with its own connection."""

import os
import sys
import threading
import time
from contextlib import closing, suppress

import psycopg2  # type: ignore[import]

PAUSE_S = 0.05


def work(user: str, string: str, route: int, worker: int) -> None:
    while True:
        with suppress(psycopg2.Error), closing(psycopg2.connect(string, user=user)) as connection:
            while True:
                began_ms = time.time_ns() // 1_000_000
                with connection, connection.cursor() as cursor:
                    cursor.execute("INSERT INTO beats VALUES (%s)", (worker,))
                os.write(1, f"{route} {worker} {began_ms} {time.time_ns() // 1_000_000}\n".encode())
                time.sleep(PAUSE_S)
        time.sleep(PAUSE_S)


def main(user: str, count: str, *strings: str) -> None:
    for route, string in enumerate(strings):
        for worker in range(int(count)):
            threading.Thread(target=work, args=(user, string, route, worker)).start()


if __name__ == "__main__":
    main(*sys.argv[1:])
