"""A small NVMe target that runs in the test's process, and can make other choices than Linux. It has NVMe/TCP, and a socket for nvme_driver.c."""
from __future__ import annotations

import concurrent.futures
import contextlib
import ctypes
import dataclasses
import pathlib
import socket
import struct
import threading
import time
import uuid
from collections.abc import Callable

SUBSYSTEM = "nqn.2026-12.example.holdfast:test"
NAMESPACE_BYTES = 64 << 20
BLOCK_BYTES = 512
OK, INVALID_FIELD, INTERNAL_ERROR, INTERRUPTED, CONFLICT, INVALID_PARAMETERS = 0, 0x02, 0x06, 0x21, 0x83, 0x182
CLONE_NEWNET = 0x40000000


@dataclasses.dataclass
class Choices:
    portals: tuple[str, ...] = ("10.99.3.254",)
    #: The second portal has reservations of its own.
    separate_portals: bool = False
    has_abort: bool = True
    #: After this time, a Preempt and Abort that waits ends with Command Interrupted, as on SPDK.
    abort_limit_s: float | None = None
    same_key_counts: bool = True
    #: If set, other hosts see no namespace.
    known_hosts: tuple[str, ...] | None = None
    #: Connect fails with Invalid Parameters for the host ids that this function accepts.
    refuses_connect: Callable[[str], bool] = lambda host: False
    connect_takes_s: float = 0


@dataclasses.dataclass
class Command:
    host: str
    portal: int
    is_admin: bool
    opcode: int
    namespace: int
    size: int
    words: tuple[int, ...]

    @staticmethod
    def parse(entry: bytes, host: str, portal: int, is_admin: bool, size_at: int) -> Command:
        return Command(host, portal, is_admin, entry[0], *struct.unpack_from("<I", entry, 4), *struct.unpack_from("<I", entry, size_at),
                       struct.unpack_from("<6I", entry, 40))


@dataclasses.dataclass
class Reservation:
    keys: dict[str, int] = dataclasses.field(default_factory=dict)
    holder: str = ""
    generation: int = 0

    def remove(self, host: str) -> None:
        del self.keys[host]
        if self.holder == host:
            self.holder = ""

    def report(self) -> bytes:
        entries = (struct.pack("<2xB5xQ16s32x", host == self.holder, key, uuid.UUID(host).bytes) for host, key in self.keys.items())
        return struct.pack("<IBH57x", self.generation, bool(self.holder), len(self.keys)) + b"".join(entries)


def identity(namespace: int) -> uuid.UUID:
    return uuid.UUID(int=0x7e57 << 112 | namespace)


def receive(connection: socket.socket, size: int) -> bytes:
    data = connection.recv(size, socket.MSG_WAITALL) if size else b""
    if len(data) < size:
        raise ConnectionResetError
    return data


class NvmeTarget:
    """Has the namespaces 1 and 2. Each Preempt and Abort waits only for its own victims, and a write is checked when its data has arrived."""

    def __init__(self, network_namespace: str, driver_socket: pathlib.Path, choices: Choices) -> None:
        self.choices = choices
        self.media = {number: bytearray(NAMESPACE_BYTES) for number in (1, 2)}
        self.reservations = {(number, portal): Reservation() for number in self.media for portal in (0, 1)}
        self.changed = threading.Condition()
        self.stall_from: tuple[int, int] | None = None
        #: The namespace and the host of the write that stall_next_write() has caught.
        self.stalled: tuple[int, str] | None = None
        self.waiting_preempts = 0
        #: The first report that follows the next preempt and its own report fails.
        self.fails_after_preempt = False
        self.reports_until_failure = 0
        self.listeners = [socket.create_server(str(driver_socket), family=socket.AF_UNIX)]
        with concurrent.futures.ThreadPoolExecutor(1) as thread:  # Only that thread changes its network namespace.
            self.listeners += thread.submit(self.listen_in, network_namespace).result()
        for portal, listener in enumerate(self.listeners, -1):
            threading.Thread(target=self.accept, args=(listener, portal), daemon=True).start()

    def listen_in(self, network_namespace: str) -> list[socket.socket]:
        with open(f"/run/netns/{network_namespace}") as handle:
            assert ctypes.CDLL(None).setns(handle.fileno(), CLONE_NEWNET) == 0
        return [socket.create_server((address, 4420)) for address in self.choices.portals]

    def close(self) -> None:
        self.finish_write()
        for listener in self.listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def stall_next_write(self, namespace: int, from_byte: int = 0) -> None:
        """The write stays in flight until finish_write(), also if its host fails."""
        self.stall_from = namespace, from_byte

    def finish_write(self) -> None:
        with self.changed:
            self.stall_from = None
            self.changed.notify_all()
            self.changed.wait_for(lambda: not self.stalled)

    def accept(self, listener: socket.socket, portal: int) -> None:
        def serve(connection: socket.socket) -> None:
            with connection, contextlib.suppress(OSError):  # The host has closed the connection.
                self.serve_driver(connection) if portal < 0 else self.serve_queue(connection, portal)

        with contextlib.suppress(OSError):  # close() has been called.
            while True:
                threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    def serve_driver(self, connection: socket.socket) -> None:
        request = receive(connection, 101)
        command = Command.parse(request[37:], request[:36].decode(), 0, bool(request[36]), 36)
        status, data = self.execute(command, receive(connection, command.size) if command.opcode & 1 else b"")
        connection.sendall(struct.pack("<H", status) + data)

    def serve_queue(self, connection: socket.socket, portal: int) -> None:
        def send(kind: int, fields: bytes, data: bytes = b"") -> None:
            connection.sendall(struct.pack("<BxBBI", kind, 24, 24 if data else 0, 24 + len(data)) + fields + data)

        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        receive(connection, 128)
        connection.sendall(struct.pack("<BxBxI4xI112x", 1, 128, 128, 1 << 20))
        host, is_admin = "", True
        while True:
            header = receive(connection, 72)
            data = receive(connection, struct.unpack_from("<I", header, 4)[0] - 72)
            command, number = Command.parse(header[8:], host, portal, is_admin, 32), header[10:12]
            if command.opcode == 0x7f and data:  # Connect
                host, is_admin = str(uuid.UUID(bytes=data[:16])), command.words[0] >> 16 == 0
                time.sleep(self.choices.connect_takes_s)
            elif command.opcode & 1 and command.size > len(data):
                send(9, number + struct.pack("<6xI4x", command.size))
                data = receive(connection, 24 + command.size)[24:]
            status, answer = (OK, b"") if command.opcode == 0x7f else self.execute(command, data)
            if command.opcode == 0x7f and self.choices.refuses_connect(host):
                status = INVALID_PARAMETERS
            if answer:
                send(7, number + struct.pack("<6xI4x", len(answer)), answer)
            ready_and_keep_alive_ms = 2001
            send(5, struct.pack("<Q4x2sH", ready_and_keep_alive_ms, number, status << 1))

    def execute(self, command: Command, data: bytes) -> tuple[int, bytes]:
        if command.is_admin:
            return OK, self.identify(command).ljust(command.size, b"\0")
        reservation = self.reservations[command.namespace, command.portal if self.choices.separate_portals else 0]
        at = command.words[0] * BLOCK_BYTES
        with self.changed:
            if command.opcode == 0x02:
                return OK, bytes(self.media[command.namespace][at:at + command.size])
            if command.opcode == 0x0e:
                self.reports_until_failure -= 1
                if self.reports_until_failure == 0:
                    return INTERNAL_ERROR, bytes(command.size)
                return OK, reservation.report().ljust(command.size, b"\0")[:command.size]
            run = {0x01: self.write, 0x0d: self.register, 0x11: self.acquire, 0x15: self.release}[command.opcode]
            return run(reservation, command, data), b""

    def identify(self, command: Command) -> bytes:
        page, what = bytearray(command.size), command.words[0]
        is_visible = self.choices.known_hosts is None or command.host in self.choices.known_hosts
        if command.opcode == 0x06 and what == 1:
            page[520], page[1792] = 0x20, 8  # reservations, and 64 bytes of data in a command
        elif command.opcode == 0x06 and what == 0 and is_visible:
            struct.pack_into("<Q", page, 0, NAMESPACE_BYTES // BLOCK_BYTES)
            page[31], page[130] = 0x03, 9  # Write Exclusive through a power loss, and the block size
        elif command.opcode == 0x06 and is_visible:
            page[:20] = bytes([3, 16, 0, 0]) + identity(command.namespace).bytes
        return bytes(page)

    def write(self, reservation: Reservation, command: Command, data: bytes) -> int:
        if reservation.holder not in ("", command.host):
            return CONFLICT
        at = command.words[0] * BLOCK_BYTES
        if not self.stalled and self.stall_from and self.stall_from[0] == command.namespace and at >= self.stall_from[1]:
            self.stalled = command.namespace, command.host
            self.changed.wait_for(lambda: not self.stall_from)
            self.stalled = None
            self.changed.notify_all()
        self.media[command.namespace][at:at + len(data)] = data
        return OK

    def register(self, reservation: Reservation, command: Command, data: bytes) -> int:
        (given, wanted), present = struct.unpack("<QQ", data), reservation.keys.get(command.host)
        action, ignores_key = command.words[0] & 7, command.words[0] & 8
        if not (present in (None, wanted) if action == 0 else present is not None and (ignores_key or present == given)):
            return CONFLICT
        reservation.generation += self.choices.same_key_counts or present != wanted
        if action == 1:
            reservation.remove(command.host)
        else:
            reservation.keys[command.host] = wanted
        return OK

    def acquire(self, reservation: Reservation, command: Command, data: bytes) -> int:
        (own, victim), preempts = struct.unpack("<QQ", data), command.words[0] & 7
        if reservation.keys.get(command.host) != own or (not preempts and reservation.holder not in ("", command.host)):
            return CONFLICT
        if preempts and not self.choices.has_abort:
            return INVALID_FIELD
        if not preempts or reservation.keys.get(reservation.holder) == victim:
            reservation.holder = command.host
        if not preempts:
            return OK
        victims = [(command.namespace, host) for host, key in reservation.keys.items() if key == victim and host != reservation.holder]
        for _, host in victims:
            reservation.remove(host)
        reservation.generation += 1
        if self.fails_after_preempt:
            self.fails_after_preempt, self.reports_until_failure = False, 2
        self.waiting_preempts += self.stalled in victims
        return OK if self.changed.wait_for(lambda: self.stalled not in victims, self.choices.abort_limit_s) else INTERRUPTED

    def release(self, reservation: Reservation, command: Command, data: bytes) -> int:
        if reservation.keys.get(command.host) != struct.unpack("<Q", data)[0]:
            return CONFLICT
        clears = command.words[0] & 7 == 1
        if clears:
            reservation.keys.clear()
        if clears or reservation.holder == command.host:
            reservation.holder = ""
        return OK
