"""A crash kernel, as kdump has one: the machine's own kernel starts it when it panics. This one says that it runs, and restarts the machine."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from pathlib import Path

from . import accel
from .machine import Machine

#: What a node has to boot with (`Lab(boot_words=…)`), and the memory that it then has less.
RESERVED_MB = 128
BOOT_WORDS = f"crashkernel={RESERVED_MB}M"
SAYS = "the crash kernel runs"

# Through the kernel's log, which has reached the console when the write returns.
INIT = f"""#!/bin/busybox sh
/bin/busybox mount -t devtmpfs dev /dev
echo '<1>{SAYS}' >/dev/kmsg
exec /bin/busybox reboot -f
"""

# kexec_file_load(2), which has no function in the C library, with KEXEC_FILE_ON_CRASH.
LOAD = """
import ctypes, os, sys
libc, line = ctypes.CDLL(None, use_errno=True), sys.argv[1].encode() + bytes(1)
kernel, initramfs = (os.open(f"/root/crash-{name}", os.O_RDONLY) for name in ("kernel", "initramfs"))
if libc.syscall(320, kernel, initramfs, ctypes.c_ulong(len(line)), line, ctypes.c_ulong(2)):
    sys.exit(f"no crash kernel: {os.strerror(ctypes.get_errno())}")
"""


def load(node: Machine) -> None:
    """Until its next boot."""
    with tempfile.TemporaryDirectory(prefix="holdfast-kdump-") as work:
        tree = Path(work)
        for folder in ("bin", "dev"):
            (tree / folder).mkdir()
        shutil.copy2("/bin/busybox", tree / "bin/busybox")
        (tree / "init").write_text(INIT)
        (tree / "init").chmod(0o755)
        made = subprocess.run(["cpio", "--quiet", "-o", "-H", "newc", "-R", "0:0"], cwd=tree,
                              input=b"bin\nbin/busybox\ndev\ninit\n", capture_output=True, check=True)
        node.put("/root/crash-initramfs", made.stdout)
    node.put("/root/crash-kernel", node.images.kernel)
    node.put("/root/crash-load.py", LOAD.encode())
    node.check(f"python3 /root/crash-load.py 'console=ttyS0 {accel.KERNEL_ARGUMENTS} reset_devices'", timeout=60)
    assert node.check("cat /sys/kernel/kexec_crash_loaded").strip() == "1"
