"""Where things are and how patient the lab is. Everything here can be changed by environment variables."""

from __future__ import annotations

import os
import platform
import sys
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

sys.path.append(str(Path(__file__).resolve().parents[2]))
import support  # noqa: E402
from support import PATIENCE, patient, tool  # noqa: E402, F401

LAB_DIR = Path(__file__).resolve().parent.parent
REPOSITORY = LAB_DIR.parent.parent

#: Images that take a minute to build; disks of running labs are kept there too.
CACHE = Path(os.environ.get("HOLDFAST_CACHE", "/var/cache/holdfast-lab"))
#: Sockets, process ids and descriptions of running labs. A short path: Unix sockets allow 107 characters.
RUN = Path(os.environ.get("HOLDFAST_LAB_RUN", "/run/holdfast-lab"))
#: Consoles and journals of failed tests.
ARTIFACTS = Path(os.environ.get("HOLDFAST_ARTIFACTS", str(REPOSITORY / "build" / "artifacts")))
#: A test that takes longer, including its fixtures, keeps the consoles and journals although it passed.
SLOW_TEST_SECONDS = float(os.environ.get("HOLDFAST_LAB_SLOW", "300"))
MIRROR = os.environ.get("HOLDFAST_MIRROR", "http://deb.debian.org/debian")
SECURITY_MIRROR = os.environ.get("HOLDFAST_SECURITY_MIRROR", "http://deb.debian.org/debian-security")
#: Each release of Debian that guests can have, with the versions of its kernel, its PostgreSQL and its libfmt.
RELEASES = {"bookworm": ("6.1", 15, 9), "trixie": ("6.12", 17, 10)}
#: They have that of this machine: what is built here runs in them.
SUITE = platform.freedesktop_os_release().get("VERSION_CODENAME", "")
if SUITE not in RELEASES:
    SUITE = "bookworm"
#: What the guests boot: Debian 12 has the kernels 6.1, 6.12, `backports`, the newest one there is for Debian 13, and `debug`, a 6.1 that
#: watches itself and is several times slower.
KERNEL = os.environ.get("HOLDFAST_LAB_KERNEL", RELEASES[SUITE][0])
#: The default for `platform` of a lab.
PLATFORM = os.environ.get("HOLDFAST_LAB_PLATFORM", "default")
POSTGRESQL, FMT = RELEASES[SUITE][1:]
#: KASAN needs an eighth of the memory for its shadow, and keeps for a while what was freed.
MEMORY_TIMES = 3 if KERNEL == "debug" else 1
#: The default for `clock_divisor` of a lab.
CLOCK_DIVISOR = int(os.environ.get("HOLDFAST_LAB_CLOCK_DIVISOR", "1"))


#: What the lab needs on a bare Debian (`lab.py deps`).
DEBIAN_PACKAGES = (
    "qemu-system-x86",
    "qemu-block-extra",
    "qemu-utils",
    "libfaketime",
    "mmdebstrap",
    "squashfs-tools",
    "busybox-static",
    "cpio",
    "e2fsprogs",
    "iproute2",
    "nftables",
    "util-linux",
    "procps",
    "gcc",
    "libc6-dev",
    "make",
    "pahole",
    "sparse",
    "debian-archive-keyring",
    "ca-certificates",
    "python3",
    "python3-pytest",
)

T = TypeVar("T")


def wait_for(what: str, condition: Callable[[], T], timeout: float, interval: float = 0.1) -> T:
    """A machine that boots or crashes can raise any error, so all errors are retried."""
    return support.wait_for(what, condition, timeout, interval, (Exception,))
