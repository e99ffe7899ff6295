#!/usr/bin/python3
"""Keeps a file system busy in one way: holder.py KIND DIRECTORY STATUS

STATUS says "holds" once it does, and later what became of it, such as "OSError 5". The process does not end when asked to, and
lives on; for some kinds it is a child that holds, and STATUS says "ended" when that has.
"""

from __future__ import annotations

import array
import ctypes
import fcntl
import mmap
import os
import shutil
import signal
import socket
import sys
import threading
import time


def write_on(fd: int, block: bytes | mmap.mmap, sync: bool = True) -> None:
    while True:
        os.pwrite(fd, block, 0)
        if sync:
            os.fsync(fd)


def child(work) -> int:
    """A process of its own; returns its pid when `work` has ended there."""
    ready, done = os.pipe()
    pid = os.fork()
    if pid == 0:
        work()
        os.write(done, b"x")
        while True:
            time.sleep(1)
    os.close(done)
    os.read(ready, 1)
    return pid


def register_with_io_uring(fd: int) -> int:
    """A ring with this file; the descriptor itself can be closed then."""
    libc = ctypes.CDLL(None, use_errno=True)
    ring = libc.syscall(425, 1, bytes(120))  # io_uring_setup
    files = (ctypes.c_int * 1)(fd)
    if ring < 0 or libc.syscall(427, ring, 2, files, 1) != 0:  # io_uring_register, IORING_REGISTER_FILES
        raise OSError(ctypes.get_errno(), "io_uring")
    return ring


def hold(kind: str, directory: str, say) -> None:
    path = os.path.join(directory, f"{kind}-{os.getpid()}")
    create = os.O_RDWR | os.O_CREAT
    if kind == "write":
        fd = os.open(path, create)
        say("holds")
        write_on(fd, b"x" * 4096)
    elif kind == "direct":
        fd = os.open(path, create | os.O_DIRECT)
        block = mmap.mmap(-1, 4096)  # O_DIRECT wants an aligned buffer
        say("holds")
        write_on(fd, block, sync=False)
    elif kind == "threads":
        fd = os.open(path, create)

        def one() -> None:
            try:
                write_on(fd, b"y" * 8192, sync=False)
            except OSError:
                pass

        others = [threading.Thread(target=one) for _ in range(4)]
        for other in others:
            other.start()
        say("holds")
        for other in others:
            other.join()
        os.pwrite(fd, b"z", 0)
    elif kind == "directory":
        os.mkdir(path)
        os.chdir(path)
        say("holds")
        while any(os.access(name, os.F_OK) for name in (".", "..", "../..", "/proc/self/cwd/..")):
            time.sleep(0.02)
        os.open("saved", create)
    elif kind == "saver":
        fd = os.open(os.path.join(directory, "saved"), create)
        signal.signal(signal.SIGTERM, lambda *_: os.write(fd, b"last save") and os._exit(0))
        say("holds")
    elif kind == "many-mappings":
        fd = os.open(path, create)
        libc = ctypes.CDLL(None)
        for _ in range(20000):
            libc.mmap(None, 4096, mmap.PROT_READ, mmap.MAP_SHARED, fd, ctypes.c_long(0))
        say("holds")
    elif kind == "lock":
        first, second = os.open(path, create), os.open(path, create)
        fcntl.flock(first, fcntl.LOCK_EX)
        say("holds")
        fcntl.flock(second, fcntl.LOCK_EX)  # waits for itself, for ever
    elif kind == "record-lock":
        fd = os.open(path, create)
        child(lambda: fcntl.lockf(fd, fcntl.LOCK_EX))
        say("holds")
        fcntl.lockf(fd, fcntl.LOCK_EX)
    elif kind == "socket":
        fd = os.open(path, create)
        one, other = socket.socketpair()
        one.sendmsg([b"x"], [(socket.SOL_SOCKET, socket.SCM_RIGHTS, array.array("i", [fd]))])
        os.close(fd)
        say("holds")
        while os.path.ismount(directory):
            time.sleep(0.02)
        _, [(_, _, sent)], _, _ = other.recvmsg(1, socket.CMSG_SPACE(4))
        write_on(array.array("i", sent)[0], b"x")
    elif kind == "ring":
        fd = os.open(path, create)
        ring = register_with_io_uring(fd)
        os.close(fd)
        say("holds")
        signal.pause()
        os.close(ring)
    elif kind in ("program", "root", "debugger"):
        if kind == "program":
            shutil.copy("/bin/sleep", path)
            pid = os.spawnv(os.P_NOWAIT, path, [path, "100000"])
            while os.readlink(f"/proc/{pid}/exe") != path:
                time.sleep(0.01)
        elif kind == "root":
            pid = child(lambda: os.chroot(directory))
        else:
            pid = child(lambda: os.open(path, create))
            if ctypes.CDLL(None).ptrace(16, pid, None, None) != 0:  # PTRACE_ATTACH
                raise OSError(0, "ptrace")
            os.waitpid(pid, 0)
        say("holds")
        while not os.WIFSIGNALED(os.waitpid(pid, 0)[1]):
            pass
        say("ended")
    elif kind == "hung":
        os.open(path, create)
        device = os.open("/dev/mapper/hung", os.O_RDONLY)  # suspended: whoever reads waits in the kernel
        say("holds")
        os.read(device, 4096)
        say("goes on")
    elif kind == "fifo":
        os.mkfifo(path)
        fd = os.open(path, os.O_RDWR)
        say("holds")
        os.read(fd, 1)
    elif kind == "mapping":
        fd = os.open(path, create)
        os.ftruncate(fd, 1 << 20)
        area = mmap.mmap(fd, 1 << 20)
        os.close(fd)
        say("holds")
        while True:  # a SIGBUS ends it
            area[:8] = time.time_ns().to_bytes(8, "little")
    else:
        raise SystemExit(f"what is {kind!r}?")


def main() -> None:
    kind, directory, status = sys.argv[1:]
    signal.signal(signal.SIGTERM, signal.SIG_IGN)

    def say(text: str) -> None:
        with open(status + ".new", "w") as out:
            out.write(text)
        os.rename(status + ".new", status)

    try:
        hold(kind, directory, say)
    except OSError as error:
        say(f"OSError {error.errno}")
    while True:
        time.sleep(1)


if __name__ == "__main__":
    main()
