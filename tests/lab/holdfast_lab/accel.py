"""Which accelerator QEMU uses. Found out by booting, since a /dev/kvm that opens may still not run a stock kernel."""

from __future__ import annotations

import os
import re
import subprocess
import time
from pathlib import Path

from . import config, images
from .platforms import Architecture

KERNEL_ARGUMENTS = (
    f"{'loglevel=5' if config.KERNEL == 'debug' else 'quiet'} panic=-1 net.ifnames=0 mitigations=off tsc=reliable no_timer_check "
    "audit=0 random.trust_cpu=on "
    # An emulator translates the code of libraries anew for each address that it finds them at. These save a fifth.
    "norandmaps init_on_alloc=0 cryptomgr.notests"
)


def qemu(architecture: Architecture, accel: str) -> list[str]:
    """The beginning of every QEMU command, for `kvm` or `tcg`."""
    argv = [f"qemu-system-{architecture.gnu}", "-nodefaults", "-no-user-config", "-nographic", "-machine", architecture.machine, "-smp", "1"]
    if accel == "kvm":
        return [*argv, "-accel", "kvm", "-cpu", "host"]
    # With a smaller cache, QEMU translates the programs of a server again every minute.
    return [*argv, "-accel", "tcg,thread=multi,tb-size=512", "-cpu", architecture.emulated_cpu]


def clock_prefix(divisor: int, origin: float) -> list[str]:
    """Returns the words before QEMU's command that slow its clocks. Guests with the same `origin`, a Unix time, agree on the time."""
    if divisor == 1:
        return []
    rate = 1 / divisor
    behind = round((time.time() - origin) * (1 - rate))
    return ["env", "LD_PRELOAD=/usr/$LIB/faketime/libfaketime.so.1", f"FAKETIME=-{behind} x{rate}", "FAKETIME_DISABLE_SHM=1"]


def clock_rate_argument(accel: str, divisor: int) -> str:
    """Returns the kernel argument with the rate of an emulated guest's TSC, which is the host's TSC.

    On a busy host, a guest can measure that rate wrongly by a factor of six, and all its timeouts expire early.
    """
    if accel == "kvm" or os.uname().machine != "x86_64":
        return ""
    # Unlike "cpu MHz", this value does not follow the processor's present speed. It is twice the rate in MHz.
    bogomips = re.search(r"^bogomips\s*: ([\d.]+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return f"tsc_early_khz={round(float(bogomips[1]) * 500 * divisor)}" if bogomips else ""


def _kvm_boots(built: images.Images) -> bool:
    if not os.access("/dev/kvm", os.R_OK | os.W_OK):
        return False
    argv = [
        *qemu(built.architecture, "kvm"), "-m", "256M", "-no-reboot",
        "-kernel", str(built.kernel), "-initrd", str(built.initramfs),
        "-append", f"console=ttyS0 {KERNEL_ARGUMENTS} lab.role=probe", "-serial", "stdio", "-monitor", "none",
    ]  # fmt: skip
    try:
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, timeout=config.patient(20))
        return b"HOLDFAST-PROBE-OK" in done.stdout
    except subprocess.TimeoutExpired as error:
        return b"HOLDFAST-PROBE-OK" in (error.stdout or b"")
    except OSError:
        return False


def choose(built: images.Images) -> str:
    """`kvm` if a guest boots with it, else `tcg`. HOLDFAST_ACCEL overrides; the answer is kept per boot of the host."""
    if not built.architecture.is_native:
        return "tcg"
    forced = os.environ.get("HOLDFAST_ACCEL")
    if forced:
        return forced
    with open("/proc/sys/kernel/random/boot_id") as handle:
        boot = handle.read().strip()
    known = images.recall("accel")
    if isinstance(known, dict) and known.get("boot") == boot and known.get("kernel") == built.kernel_version:
        return str(known["accel"])
    accel = "kvm" if _kvm_boots(built) else "tcg"
    images.remember("accel", {"boot": boot, "kernel": built.kernel_version, "accel": accel})
    return accel
