"""Runs on the client. Inserts numbered rows until standard input closes, and prints a line for each attempt.

Arguments: postgresql or mariadb, the address, and the first number. A line is the monotonic time, the number, and "ok" or the error.
"""
import select
import sys
import time
from typing import Any


def connect(kind: str, address: str) -> Any:
    if kind == "postgresql":
        import psycopg2
        connection = psycopg2.connect(host=address, user="app", password="secret", connect_timeout=2, tcp_user_timeout=5000,
                                      keepalives_idle=1, keepalives_interval=1)
        connection.autocommit = True
        return connection
    import pymysql
    return pymysql.connect(host=address, user="app", password="secret", database="app", autocommit=True, connect_timeout=2, read_timeout=5)


def main(kind: str, address: str, number: int) -> None:
    connection = None
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        try:
            connection = connection or connect(kind, address)
            connection.cursor().execute("CALL add_row(%s)", (number,))
            result = "ok"
        except Exception as error:
            connection, result = None, " ".join(repr(error).split())
        print(time.monotonic(), number, result, flush=True)
        number += 1


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]))
