"""The module's probes and fallbacks, with Debian's kernel headers. These tests only compile."""
import pathlib
import shutil
import subprocess

import pytest
from holdfast_lab import config, kernel_module

KMOD = config.REPOSITORY / "kmod"
KERNELS = {"6.1": r"^linux-headers-6\.1\.0-[0-9]+-cloud-amd64$", "6.12": kernel_module.NEWER_KERNEL}
FALLBACKS = ("HOLDFAST_SUBMIT_BIO_REMAP", "HOLDFAST_NETDEV_HOLD", "HOLDFAST_NETPOLL_TRACKER")


def headers(series: str) -> pathlib.Path:
    return kernel_module.headers(kernel_module.newest(KERNELS[series]))


def make(source: pathlib.Path, kernel: pathlib.Path, *options: str) -> str:
    """Builds the module, and returns the compiler options of one of its files."""
    shutil.copytree(KMOD, source)
    done = subprocess.run(["make", "-C", source, f"KERNEL={kernel}", "W=1", *options, "modules"], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and ": warning:" not in done.stderr, done.stderr
    return (source / ".gate.o.cmd").read_text().splitlines()[0]


@pytest.mark.parametrize("series", KERNELS)
def test_the_probes_find_the_features_of_a_supported_kernel(series, tmp_path):
    assert subprocess.run([KMOD / "check-kernel", headers(series)], check=False).returncode == 0
    options = make(tmp_path / "kmod", headers(series))
    assert all(f"-D{name}" in options for name in FALLBACKS), options


def test_the_fallbacks_compile(tmp_path):
    make(tmp_path / "kmod", headers("6.1"), "CFLAGS_MODULE=" + " ".join(f"-U{name}" for name in FALLBACKS))
    undefined = config.tool("nm", "--undefined-only", tmp_path / "kmod/holdfast.ko")
    assert "submit_bio_noacct" in undefined and "dm_submit_bio_remap" not in undefined


#: Arguments: a directory for the overlay, the source of the module, and the headers of a supported and of another kernel.
KERNEL_UPDATES = """
mount -t tmpfs none "$1"; mkdir "$1/upper" "$1/work"
mount -t overlay none -o "lowerdir=/usr/lib,upperdir=$1/upper,workdir=$1/work" /usr/lib
mkdir -p /lib/modules
for directory in /lib/modules /var/lib/dkms /usr/src; do mount -t tmpfs none $directory; done
cp -r "$2" /usr/src
dkms add "holdfast/${2##*-}"
good=${3##*/linux-headers-}
mkdir /lib/modules/$good /lib/modules/5.0.0-old
ln -s "$3" /lib/modules/$good/build; ln -s "$4" /lib/modules/5.0.0-old/build
for kernel in 5.0.0-old $good 5.0.0-old; do echo NEXT >&2; /etc/kernel/postinst.d/dkms $kernel; done
dkms status >"$1.status"
"""


def old_kernel(folder: pathlib.Path, lack: str) -> pathlib.Path:
    """Returns the headers of 6.1 without one header or one option, in two directories like those of Debian."""
    kernel, common = folder / "kernel", folder / "common"
    (real,) = headers("6.1").parent.glob("linux-headers-*-common")
    (common / "include/linux").mkdir(parents=True)
    for header in (real / "include/linux").glob("*.h"):
        if header.name != lack:
            (common / "include/linux" / header.name).symlink_to(header)
    (kernel / "include").mkdir(parents=True)
    (kernel / "Makefile").write_text("include ../common/Makefile\n")
    (kernel / ".config").write_text((headers("6.1") / ".config").read_text().replace(f"{lack}=y", ""))
    return kernel


@pytest.mark.parametrize("lack", ["panic_notifier.h", "CONFIG_NETPOLL"])
def test_the_check_names_the_missing_feature(tmp_path, lack):
    done = subprocess.run([KMOD / "check-kernel", old_kernel(tmp_path, lack)], capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (1, lack + "\n")


def test_a_kernel_update_skips_only_the_unsupported_kernel(unpacked, tmp_path):
    """Runs the hook that the installation of a kernel runs, before and after another kernel has the module."""
    (source,) = unpacked.glob("usr/src/holdfast-*")
    (tmp_path / "overlay").mkdir()
    done = subprocess.run(["unshare", "--mount", "sh", "-ec", KERNEL_UPDATES, "sh", tmp_path / "overlay", source, headers("6.1"),
                           old_kernel(tmp_path, "panic_notifier.h")], stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    message = "skipping the kernel module for Linux 5.0.0-old, which lacks: panic_notifier.h."
    assert [message in text for text in done.stderr.split("NEXT")[1:]] == [True, False, True], done.stderr
    (status,) = (tmp_path / "overlay.status").read_text().splitlines()
    assert ", 6.1." in status and ": installed" in status
