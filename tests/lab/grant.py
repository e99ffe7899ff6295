#!/usr/bin/python3
"""Holds a grant of the write gates: grant.py serve SOCKET, and grant.py ask SOCKET WORDS…, with the words

    renew OPEN_MS CLOSE_MS   writes pass so long from now on, and wait as long as that; prints "ok" or the error
    status                   the structure of HOLDFAST_STATUS as JSON
    token                    what a gate's table line names
    take PID DIRECTORY       takes the files of that file system from a process; prints what it took

docs/internals/formats/kernel-module.md describes the interface.
"""

from __future__ import annotations

import ctypes
import fcntl
import json
import os
import socket
import struct
import sys
import time

HELLO = 0x80106801  # _IOR('h', 1, 16 bytes)
RENEW = 0x40106802  # _IOW('h', 2, 16 bytes)
STATUS = 0x80306803  # _IOR('h', 3, 48 bytes)
TAKE = 0xC0206804  # _IOWR('h', 4, 32 bytes)
LAST_GASP = 0x40186805  # _IOW('h', 5, 24 bytes)
STATES = {1: "open", 2: "held", 3: "closed"}


def answer(fd: int, words: list[str]) -> str:
    if words[0] == "token":
        return f"{struct.unpack('IIQ', fcntl.ioctl(fd, HELLO, bytes(16)))[2]:016x}"
    if words[0] == "renew":
        now = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
        lease = struct.pack("QQ", *(now + int(ms) * 1_000_000 for ms in words[1:3]))
        try:
            fcntl.ioctl(fd, RENEW, lease)
            return "ok"
        except OSError as error:
            return error.strerror
    if words[0] == "status":
        names = ("state", "gates", "open_until", "close_at", "held", "refused", "waiting")
        status = dict(zip(names, struct.unpack("IIQQQQQ", fcntl.ioctl(fd, STATUS, bytes(48))), strict=True))
        return json.dumps(status | {"state": STATES[status["state"]]})
    if words[0] == "gasp":
        frame = ctypes.create_string_buffer(60)
        try:
            fcntl.ioctl(fd, LAST_GASP, struct.pack("IIIIQ", 0, 1, socket.if_nametoindex(words[1]), len(frame), ctypes.addressof(frame)))
            return "ok"
        except OSError as error:
            return error.strerror
    if words[0] == "take":
        device = os.stat(words[2]).st_dev
        take = struct.pack("iIIIIIII", int(words[1]), os.major(device), os.minor(device), int(words[3]) if words[3:] else 2000, 0, 0, 0, 0)
        try:
            names = ("descriptors", "mappings", "directories", "left")
            return json.dumps(dict(zip(names, struct.unpack("iIIIIIII", fcntl.ioctl(fd, TAKE, take))[4:], strict=True)))
        except OSError as error:
            return json.dumps({"error": error.strerror})
    return f"what is {words[0]!r}?"


def serve(path: str) -> None:
    fd = os.open("/dev/holdfast", os.O_RDWR | os.O_CLOEXEC)
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(path)
        server.listen()
        while True:
            client, _ = server.accept()
            with client:
                client.sendall(answer(fd, client.recv(1000).decode().split()).encode())


def ask(path: str, words: list[str]) -> None:
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(path)
        client.sendall(" ".join(words).encode())
        print(client.recv(10000).decode())


if __name__ == "__main__":
    serve(sys.argv[2]) if sys.argv[1] == "serve" else ask(sys.argv[2], sys.argv[3:])
