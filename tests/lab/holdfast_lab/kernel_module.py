"""holdfast.ko, built for the kernel of a guest and loaded there."""

from __future__ import annotations

import functools
import re
import shutil
import tempfile
import time
from pathlib import Path

from . import config, debug_kernel
from .images import locked
from .machine import Machine
from .platforms import AMD64, ARM64, Architecture

#: The newer kernel of Debian's archive that the module has to be built for as well.
NEWER_KERNEL = r"^linux-headers-6\.12\.[0-9]+\+deb1[23]-cloud-amd64$"

#: Where people get their kernel: each suite of Debian has its newest, which its own compiler builds modules for.
SUITES = ("bookworm", "trixie", "trixie-backports")
#: Kernels come out every few weeks.
SUITE_DAYS = 14


def newest(pattern: str) -> str:
    """Version of the newest kernel whose headers are in the archive under such a name."""
    found = config.tool("apt-cache", "search", "--names-only", pattern).split()
    names = [name for name in found if re.match(pattern, name)]
    newest = config.tool("sh", "-c", f"printf '%s\\n' {' '.join(names)} | sort -V | tail -1").strip()
    return newest.removeprefix("linux-headers-")


def _architecture_of(version: str) -> Architecture:
    return ARM64 if version.endswith(ARM64.debian) else AMD64


def headers(version: str) -> Path:
    """What a module is built against: Debian's packages, unpacked into the cache. Nothing is installed."""
    if version.endswith(debug_kernel.RELEASE):
        return debug_kernel.build() / "source"
    target = config.CACHE / f"headers-{version}"
    if not target.exists():
        config.CACHE.mkdir(parents=True, exist_ok=True)
        work = Path(tempfile.mkdtemp(prefix="build-", dir=config.CACHE))
        try:
            name = f"linux-headers-{version}"
            architecture = _architecture_of(version)
            # Another architecture needs package lists of its own. The kernel's build tools stay those of the host.
            apt = "" if architecture.is_native else f"-o APT::Architectures::={architecture.debian} -o Dir::State::Lists={work} -o Dir::Cache={work}"
            fetch = f"""
              needs=$(apt-cache {apt} depends {name} | sed -nE 's/.* Depends: <?(linux-(headers|kbuild)[^:>]*).*/\\1/p')
              apt-get {apt} -o APT::Sandbox::User=root download {name} $needs"""
            # Package lists may be older than what is in the archive now.
            config.tool("sh", "-c", f"set -e; ({fetch}) || (apt-get {apt} update -qq; {fetch})", cwd=work)
            for package in work.glob("*.deb"):
                config.tool("dpkg", "-x", package, work / "root")
            makefile = work / "root/usr/src" / name / "Makefile"
            makefile.write_text(makefile.read_text().replace("/usr/src/", f"{target}/usr/src/"))
            (work / "root").rename(target)
        finally:
            shutil.rmtree(work, ignore_errors=True)
    return target / "usr/src" / f"linux-headers-{version}"


#: The kernel's tools look into /proc.
_IN_ROOT = ("unshare", "--mount", "sh", "-ec", 'mount -t proc proc "$0/proc"; exec chroot "$0" "$@"')


def _make(kernel: Path, root: Path = Path("/"), sources: Path = config.REPOSITORY / "kmod") -> bytes:
    """The module for the kernel with these headers, built below `root`; a warning is an error, be it the compiler's or sparse's."""
    with tempfile.TemporaryDirectory(prefix="holdfast-kmod-", dir=root / "tmp") as work:
        source = Path(work) / "kmod"
        shutil.copytree(sources, source)
        there = Path("/") / source.relative_to(root)
        target = _architecture_of(kernel.name)
        cross = () if target.is_native else (f"ARCH={target.linux}", f"CROSS_COMPILE={target.gnu}-linux-gnu-")
        said = config.tool(*_IN_ROOT, root, "make", "-C", there, f"KERNEL={kernel}", *cross, "W=1", "C=1", "modules")
        complaints = [line for line in said.splitlines() if re.search("warning:|error:", line) and "compiler differs" not in line]
        if complaints:
            raise RuntimeError("\n".join(complaints))
        return (source / "holdfast.ko").read_bytes()


def build(version: str) -> bytes:
    """The module for this kernel, built by this machine's compiler unless that is older than the kernel wants."""
    return _build_for_suite("trixie-backports")[1] if config.KERNEL == "backports" else _make(headers(version))


def build_released(version: str, commit: str) -> bytes:
    """Builds the module of an earlier commit for this kernel."""
    with tempfile.TemporaryDirectory() as work:
        config.tool("git", "archive", "-o", f"{work}/kmod.tar", commit, "kmod", cwd=config.REPOSITORY)
        config.tool("tar", "-xf", "kmod.tar", cwd=Path(work))
        return _make(headers(version), sources=Path(work) / "kmod")


@functools.cache
def build_packaged(version: str, package: Path) -> bytes:
    """Builds the module for this kernel from the sources that a Debian package gives to DKMS."""
    with tempfile.TemporaryDirectory() as work:
        config.tool("dpkg-deb", "-x", package, work)
        (sources,) = Path(work).glob("usr/src/holdfast-*")
        return _make(headers(version), sources=sources)


def _suite_root(suite: str) -> Path:
    """A folder with the headers of the newest kernel there, and what compiles modules for it."""
    target = config.CACHE / f"kernel-{suite}"
    if target.exists() and time.time() - target.stat().st_mtime < SUITE_DAYS * 86400:
        return target
    work = Path(tempfile.mkdtemp(prefix="build-", dir=config.CACHE))
    try:
        release = suite.removesuffix("-backports")
        sources = [f"deb {config.MIRROR} {release} main", f"deb {config.SECURITY_MIRROR} {release}-security main"]
        headers_package = "linux-headers-cloud-amd64"
        if suite != release:
            sources.append(f"deb {config.MIRROR} {suite} main")
            headers_package += f"/{suite}"
        packages = f"{headers_package},gcc,make,sparse"
        how = ("--variant=essential", "--mode=root", "--dpkgopt=force-unsafe-io", f"--include={packages}")
        config.tool("mmdebstrap", *how, release, work / "root", *sources)
        shutil.rmtree(target, ignore_errors=True)
        (work / "root").rename(target)
    finally:
        shutil.rmtree(work, ignore_errors=True)
    return target


def _build_for_suite(suite: str) -> tuple[str, bytes]:
    with locked(f"kernel-{suite}"):
        root = _suite_root(suite)
    (found,) = root.glob("usr/src/linux-headers-*-cloud-amd64")
    return found.name.removeprefix("linux-headers-"), _make(Path("/") / found.relative_to(root), root)


def build_for_suite(suite: str) -> str:
    """The version of the newest kernel there, for which the module was built."""
    return _build_for_suite(suite)[0]


def load(*nodes: Machine) -> None:
    """Builds it and loads it on these nodes, until their next boot."""
    module = build(nodes[0].check("uname -r").strip())
    for node in nodes:
        node.put("/root/holdfast.ko", module)
        node.check("modprobe dm_mod && { test -d /sys/module/holdfast || insmod /root/holdfast.ko; } && udevadm settle && test -c /dev/holdfast")
