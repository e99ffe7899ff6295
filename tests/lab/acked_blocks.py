#!/usr/bin/python3
"""Writes numbered blocks to a file of a file server, and logs each acknowledged number: acked_blocks.py write|verify FILE LOG [lock]

No write is flushed, so the server's answer alone counts. With `lock`, the program takes a lock first and exits at the first error, which is
how a lost lock shows. Without it, the program reopens the file after an error. `verify` prints the numbers of acknowledged and lost blocks.
"""

import fcntl
import os
import sys
import time

BLOCK = 512


def block(number: int) -> bytes:
    return b"%15d\n" % number * (BLOCK // 16)


def write(path: str, log: str, lock: bool) -> None:
    file, number = -1, 0
    while True:
        try:
            if file < 0:
                file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_DIRECT, 0o666)
                if lock:
                    fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
            if os.pwrite(file, block(number), number * BLOCK) == BLOCK:
                number += 1
                with open(log, "a") as numbers:
                    print(number, file=numbers)
        except OSError:
            if lock:
                raise
            file = -1  # The old descriptor stays open, because closing it could block.
        time.sleep(0.2)


def verify(path: str, log: str) -> None:
    with open(log) as numbers, open(path, "rb") as file:
        count, data = len(numbers.readlines()), file.read()
    print(count, sum(data[n * BLOCK:(n + 1) * BLOCK] != block(n) for n in range(count)))


if __name__ == "__main__":
    if sys.argv[1] == "write":
        write(sys.argv[2], sys.argv[3], sys.argv[4:] == ["lock"])
    else:
        verify(sys.argv[2], sys.argv[3])
