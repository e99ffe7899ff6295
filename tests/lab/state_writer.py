#!/usr/bin/python3
"""Changes state of the cluster without a pause, for `test_state.py`. Runs in a guest.

    state_writer.py database KEY LOG       counts in the cluster's database; LOG, on a disk that lasts, says what was acknowledged
    state_writer.py files FOLDER LOG       a program that knows of no cluster: counts in two files; LOG says what it found at each start
"""

from __future__ import annotations

import ctypes
import os
import sys
import time

PADDING = "." * 6000  # the log on the quorum LUN wants a checkpoint soon
LINES = 3000


class Error(ctypes.Structure):
    _fields_ = [("code", ctypes.c_int), ("message", ctypes.c_char * 1024), ("hint", ctypes.c_char * 512)]


def library() -> ctypes.CDLL:
    found = ctypes.CDLL("libholdfast.so.0" if os.path.exists("/usr/lib/libholdfast.so.0") else "libholdfast.so")
    found.holdfast_connect.restype = found.holdfast_begin.restype = ctypes.c_void_p
    found.holdfast_connect.argtypes = [ctypes.c_char_p, ctypes.c_int, ctypes.POINTER(Error)]
    found.holdfast_close.argtypes = [ctypes.c_void_p]
    found.holdfast_set_number.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_char_p, ctypes.c_uint64]
    found.holdfast_set_text.argtypes = [ctypes.c_void_p, ctypes.c_char_p, ctypes.c_char_p, ctypes.c_char_p]
    found.holdfast_commit.argtypes = [ctypes.c_void_p, ctypes.c_void_p, ctypes.c_char_p, ctypes.c_void_p, ctypes.POINTER(Error)]
    return found


def durable(descriptor: int, text: str) -> None:
    os.write(descriptor, text.encode())
    os.fdatasync(descriptor)


def database(key: str, log: str) -> None:
    api, error = library(), Error()
    acknowledged = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o644)
    number, client = 0, None
    while True:
        client = client or api.holdfast_connect(b"state_writer", 2000, ctypes.byref(error))
        if not client:
            time.sleep(0.1)
            continue
        number += 1
        update = api.holdfast_begin()
        # Each update has its own value, so that a later update cannot hide its loss.
        api.holdfast_set_number(update, key.encode(), b"Number%d" % number, number)
        api.holdfast_set_text(update, key.encode(), b"Padding", (str(number) + PADDING).encode())
        if api.holdfast_commit(client, update, b"", None, ctypes.byref(error)) == 0:
            durable(acknowledged, f"{number}\n")
        else:
            api.holdfast_close(client)
            client = None


def whole(path: str) -> int:
    """Returns the number in the file, 0 if the file is missing, or -1 if it is incomplete."""
    if not os.path.exists(path):
        return 0
    with open(path) as file:
        lines = file.read().split("\n")
    return int(lines[0]) if len(lines) == LINES + 1 and set(lines[:-1]) == {lines[0]} and lines[0].isdigit() else -1


def files(folder: str, log: str) -> None:
    os.makedirs(folder, exist_ok=True)
    first, second, new = (f"{folder}/{name}" for name in ("first", "second", "new"))
    notes = os.open(log, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o644)
    number = whole(second)
    durable(notes, f"{whole(first)} {number}\n")
    while True:
        number += 1
        for path in (first, second):
            with open(new, "w") as file:
                file.write(f"{number}\n" * LINES)
            os.rename(new, path)
        time.sleep(0.2)


if __name__ == "__main__":
    {"database": database, "files": files}[sys.argv[1]](*sys.argv[2:])
