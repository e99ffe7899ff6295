"""The platforms that the guests of a lab can boot. `Lab(platform=NAME)` selects one. Each has the Debian release of the host."""

from __future__ import annotations

import os
from dataclasses import dataclass

from . import config

#: Enough for a cluster with a disk, a file system, a virtual IP and a program.
BASE_PACKAGES = (
    "systemd", "systemd-sysv", "dbus", "udev", "kmod", "iproute2", "iputils-ping", "iputils-arping",
    "e2fsprogs", "xfsprogs", "open-iscsi", "sg3-utils", "util-linux", "procps", "psmisc", "python3",
    "libiscsi7", "liburing2", "libnl-3-200", "libnl-route-3-200", "libprotobuf-lite32", "libsqlite3-0", "libarchive13", "libssl3",
    "libcivetweb1", f"libfmt{config.FMT}",
    "libncurses6", "ca-certificates",
)  # fmt: skip

ROOT_PACKAGES = (
    "openssh-client", "openssh-server", *BASE_PACKAGES,
    "netcat-openbsd", "nftables", "dmsetup", "strace", "openssl", "nfs-kernel-server", "fio", "fdisk",
    "multipath-tools",
    # What test_agents.py runs under the cluster.
    "lvm2", "mdadm", "thin-provisioning-tools", "quota", "resource-agents", f"postgresql-{config.POSTGRESQL}", "nginx-light", "apache2", "rsync", "wget",
    # And test_containers.py.
    "podman", "docker.io",
    # And test_neighbours.py.
    "chrony",
    # And test_stacks.py.
    "cryptsetup-bin", "samba", "smbclient", "cifs-utils",
    # The target's commands in the manual.
    "targetcli-fb",
    # The commands of the NVMe guide.
    "nvme-cli",
)  # fmt: skip

#: Matches the version of each series of kernels in a package name. The series `debug` is built by debug_kernel.py.
KERNEL_VERSIONS = {
    "6.1": r"6\.1\.0-[0-9]+",
    "6.12": r"6\.12\.[0-9]+\+deb1[23]",
    "backports": r"[7-9]\.[0-9.]+\+deb1[34]",
}


@dataclass(frozen=True)
class Architecture:
    """The name that Debian, GNU, Linux and QEMU each have for a processor."""

    debian: str
    gnu: str
    linux: str
    machine: str
    emulated_cpu: str
    console: str

    @property
    def is_native(self) -> bool:
        return self.gnu == os.uname().machine


# No HPET and no USB: both only cost interrupts under emulation.
AMD64 = Architecture("amd64", "x86_64", "x86", "q35,usb=off,hpet=off", "Nehalem", "ttyS0")
ARM64 = Architecture("arm64", "aarch64", "arm64", "virt", "cortex-a72", "ttyAMA0")


@dataclass(frozen=True)
class Platform:
    """A kernel and the packages of a root file system."""

    kernel: str = config.KERNEL
    #: The end of the kernel's package name. A cloud kernel boots faster, but lacks the drivers of physical adapters.
    flavour: str = "cloud-amd64"
    packages: tuple[str, ...] = ROOT_PACKAGES
    architecture: Architecture = AMD64

    @property
    def kernel_package(self) -> str:
        """A regular expression for the names of the kernel's packages."""
        return rf"^linux-image-{KERNEL_VERSIONS[self.kernel]}-{self.flavour}(-unsigned)?$"


PLATFORMS = {
    "default": Platform(),
    "generic": Platform(flavour="amd64"),
    "arm64": Platform(flavour="cloud-arm64", packages=(*BASE_PACKAGES, "mawk", "mount", "dmsetup", "busybox-static"), architecture=ARM64),
    # The reservations of the NVMe target need a newer kernel than the nodes have.
    "nvme-target": Platform(kernel="backports", packages=("kmod", "iproute2", "procps")),
}
