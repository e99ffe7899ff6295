#!/usr/bin/python3
"""Like postgres_client.py, but after one transaction on each connection it waits for a query that does not end."""

from __future__ import annotations

import sys

from postgres_client import PostgresClient
from record_client import main


class PostgresWaiter(PostgresClient):
    def _put(self, number: int) -> bool:
        if self._link is not None:
            try:
                self._query("SELECT pg_sleep(3600)")
            except OSError:
                self._close()
        return super()._put(number)


if __name__ == "__main__":
    sys.exit(main(PostgresWaiter, __doc__))
