"""Connections to a node's socket without libholdfast, which would behave: as many as one likes, of any user, read or not."""
from __future__ import annotations

import contextlib
import os
import selectors
import socket
import threading
from collections.abc import Iterator

from hfcluster import Node

#: Requests of daemon/proto/api.proto: number 1, versions 2 to 2, and what is asked.
HEAD = bytes.fromhex("0801 1002 1802")
STATUS = HEAD + bytes.fromhex("5200")
OVERVIEW = HEAD + bytes.fromhex("5202 1001")  # what `holdfast cluster status` asks
KEY_OF_THE_CLUSTER = HEAD + bytes.fromhex("6a09 0a07") + b"cluster"


class Connection(socket.socket):
    def __init__(self, node: Node, user: int) -> None:
        super().__init__(socket.AF_UNIX)
        os.seteuid(user)  # the kernel notes who connects
        try:
            self.connect(str(node.socket))
        finally:
            os.seteuid(0)
        self.settimeout(60)

    def ask(self, request: bytes) -> None:
        self.sendall(len(request).to_bytes(4, "little") + request)

    def read(self, size: int) -> bytearray:
        out = bytearray()
        while len(out) < size:
            if not (more := self.recv(size - len(out))):
                raise ConnectionError("the service has closed the connection")
            out += more
        return out

    def answer(self) -> bytearray:
        return self.read(int.from_bytes(self.read(4), "little"))


@contextlib.contextmanager
def connected(node: Node, counts: dict[int, int]) -> Iterator[list[Connection]]:
    """`counts`: how many, by user."""
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(Connection(node, user)) for user, count in counts.items() for _ in range(count)]


@contextlib.contextmanager
def greedy(node: Node, counts: dict[int, int], request: bytes) -> Iterator[list[int]]:
    """Each connection asks again as soon as it has its answer. Yields the sizes of the answers so far."""
    sizes: list[int] = []
    enough = threading.Event()

    def go_on() -> None:
        while not enough.is_set():
            for key, _ in waiting.select(0.1):
                sizes.append(len(key.data.answer()))
                key.data.ask(request)

    with connected(node, counts) as connections, selectors.DefaultSelector() as waiting:
        for one in connections:
            waiting.register(one, selectors.EVENT_READ, one)
            one.ask(request)
        thread = threading.Thread(target=go_on)
        thread.start()
        try:
            yield sizes
            assert thread.is_alive(), "a connection broke"
        finally:
            enough.set()
            thread.join()
        sizes += [len(one.answer()) for one in connections]
