"""Lets a node of `Lab(servers=True)` install packages with apt, and boot a kernel that it has installed."""

from __future__ import annotations

import dataclasses
import re
import tempfile
from collections.abc import Sequence
from pathlib import Path

from . import config, images
from .machine import Disk, Node

_MOUNT_POINT = "/srv/packages"


def attach_repository(node: Node, packages: Sequence[str], directory: Path) -> None:
    """From its next power-on, the node has a disk with these packages of the host's archive, and the dependencies that the node lacks."""
    image = directory / "packages.squashfs"
    if not image.exists():
        with tempfile.TemporaryDirectory(dir=directory) as name:
            work = Path(name)
            (work / "pool/partial").mkdir(parents=True)
            (work / "status").write_text(config.tool("unsquashfs", "-cat", node.images.root, "var/lib/dpkg/status"))
            options = (f"Dir::State::status={work}/status", f"Dir::Cache={work}", f"Dir::Cache::archives={work}/pool", "APT::Sandbox::User=root")
            config.tool("apt-get", *(f"-o{option}" for option in options), "install", "-y", "--download-only", "--no-install-recommends", *packages)
            config.tool("sh", "-ec", "dpkg-scanpackages . >Packages", cwd=work / "pool")
            config.tool("mksquashfs", work / "pool", image, *images.PACK)
    node.spec.disks.append(Disk("packages", image, readonly=True))


def use_repository(node: Node) -> None:
    """Makes the disk of `attach_repository` the only source of apt, also after a reboot. apt then asks no questions."""
    node.put("/etc/apt/sources.list", f"deb [trusted=yes] file:{_MOUNT_POINT} ./\n")
    node.put("/etc/apt/apt.conf.d/lab", 'APT::Get::Assume-Yes "true";\nAPT::Install-Recommends "false";\n')
    node.put("/etc/fstab", f"/dev/disk/by-id/virtio-packages {_MOUNT_POINT} squashfs ro 0 0\n")
    node.check(f"mkdir -p {_MOUNT_POINT} && mount {_MOUNT_POINT} && apt-get update", timeout=600)
    node.check("rm /etc/kernel/postinst.d/initramfs-tools")  # The host builds the initramfs.


def installed_kernel(node: Node, version: str, directory: Path) -> images.Images:
    """Returns the images that boot a kernel from the node's /boot. Assign them to `node.images` before a power-on."""
    system = directory / f"kernel-{version}"
    if not system.exists():
        with tempfile.TemporaryDirectory(dir=directory) as name:
            work = Path(name)
            # The initramfs needs only these parts of the modules, and reads them from an image.
            needed = node.check(f"modprobe -S {version} --show-depends -a {' '.join(images.BOOT_MODULES)}", timeout=120)
            files = " ".join(sorted(set(re.findall(r"kernel/\S+", needed))))
            node.check(f"tar -C /usr/lib/modules/{version} -cf /run/modules.tar modules.dep modules.builtin {files}", timeout=120)
            (work / "modules.tar").write_bytes(node.get("/run/modules.tar", timeout=300))
            modules = work / "root/usr/lib/modules" / version
            modules.mkdir(parents=True)
            config.tool("tar", "-xf", work / "modules.tar", "-C", modules)
            (work / "system").mkdir()
            config.tool("mksquashfs", work / "root", work / "system/root.squashfs", *images.PACK)
            (work / "system/vmlinuz").write_bytes(node.get(f"/boot/vmlinuz-{version}", timeout=300))
            (work / "system/kernel-version").write_text(version)
            (work / "system").rename(system)
    initramfs = images.build_initramfs(system, node.images.architecture)
    return dataclasses.replace(node.images, kernel=system / "vmlinuz", initramfs=initramfs, kernel_version=version)
