#!/usr/bin/python3
"""Writes increasing numbers to one block of a disk, without the page cache, for ever: scribbler.py DISK OFFSET STATUS [scsi|nvme]

STATUS holds "TRIED REFUSED WHY": how many writes were tried, how many of them failed, and the first failure. It is replaced
atomically, and only after the write has ended, so TRIED never runs ahead of the disk. STATUS.log has a line "BEGUN ENDED ERRNO" for
each write, in seconds since the boot.

With `scsi` or `nvme` each write is a command of its own. The kernel does not ask for those whether it holds the disk read-only, so
that only the disk can refuse them.
"""

import ctypes
import errno
import fcntl
import mmap
import os
import struct
import sys
import time

SG_IO, BLKSSZGET = 0x2285, 0x1268
SG_IO_HDR = "iiBBHIPPPIIiPBBBBHHiII"  # <scsi/sg.h>
GOOD, RESERVATION_CONFLICT = 0x00, 0x18
NVME_IOCTL_ID, NVME_IOCTL_IO_CMD, NVME_RESERVATION_CONFLICT = 0x4E40, 0xC0484E43, 0x83
NVME_PASSTHRU_CMD = "<B3xI16xQ4xIQI20x"  # <linux/nvme_ioctl.h>


def write_by_command(fd: int, block: mmap.mmap, offset: int) -> None:
    """WRITE (10) until the disk takes it or refuses it for a reservation: unit attentions and lost sessions are no answers."""
    size = struct.unpack("i", fcntl.ioctl(fd, BLKSSZGET, b"\0" * 4))[0]
    command = ctypes.create_string_buffer(struct.pack(">BBIBHB", 0x2A, 0, offset // size, 0, len(block) // size, 0), 10)
    sense = ctypes.create_string_buffer(32)
    data = ctypes.addressof(ctypes.c_char.from_buffer(block))
    while True:
        header = bytearray(struct.pack(SG_IO_HDR, ord("S"), -2, 10, 32, 0, len(block), data, ctypes.addressof(command), ctypes.addressof(sense),
                                       30000, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0))  # fmt: skip
        try:
            fcntl.ioctl(fd, SG_IO, header)
        except OSError as failure:
            if failure.errno != errno.ENODEV:  # The kernel takes the disk offline until a lost session is back.
                raise
            time.sleep(0.01)
            continue
        status, host = (struct.unpack(SG_IO_HDR, header)[i] for i in (13, 17))
        if status == GOOD and host == 0:
            return
        if status == RESERVATION_CONFLICT:
            raise OSError(errno.EBADE, "reservation conflict")
        time.sleep(0.01)


def write_by_nvme_command(fd: int, block: mmap.mmap, offset: int) -> None:
    """Repeats a write until the namespace takes it or reports a reservation conflict."""
    size = struct.unpack("i", fcntl.ioctl(fd, BLKSSZGET, b"\0" * 4))[0]
    data = ctypes.addressof(ctypes.c_char.from_buffer(block))
    while True:
        try:
            command = struct.pack(NVME_PASSTHRU_CMD, 1, fcntl.ioctl(fd, NVME_IOCTL_ID), data, len(block), offset // size, len(block) // size - 1)
            status = fcntl.ioctl(fd, NVME_IOCTL_IO_CMD, bytearray(command)) & 0x7FF
        except (BlockingIOError, InterruptedError):  # no path, or a path that has just failed
            status = None
        if status == 0:
            return
        if status == NVME_RESERVATION_CONFLICT:
            raise OSError(errno.EBADE, "reservation conflict")
        time.sleep(0.01)


def main() -> None:
    disk, offset, status = sys.argv[1], int(sys.argv[2]), sys.argv[3]
    write = {"scsi": write_by_command, "nvme": write_by_nvme_command}.get("".join(sys.argv[4:]), os.pwrite)
    block = mmap.mmap(-1, 4096)  # O_DIRECT wants an aligned buffer
    fd = os.open(disk, os.O_RDWR | os.O_DIRECT)
    # Every life of the scribbler begins above all earlier ones.
    number, tried, refused, why = time.time_ns() // 1000, 0, 0, ""
    log = open(status + ".log", "w", buffering=1)  # noqa: SIM115 - for ever
    while True:
        number += 1
        block[:8] = number.to_bytes(8, "little")
        tried += 1
        error, begun = 0, time.clock_gettime(time.CLOCK_BOOTTIME)
        try:
            write(fd, block, offset)
        except OSError as failure:
            refused, why, error = refused + 1, why or str(failure), failure.errno
        log.write(f"{begun:.6f} {time.clock_gettime(time.CLOCK_BOOTTIME):.6f} {error}\n")
        with open(status + ".new", "w") as out:
            out.write(f"{tried} {refused} {why}")
        os.rename(status + ".new", status)
        time.sleep(0.01)


if __name__ == "__main__":
    main()
