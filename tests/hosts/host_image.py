"""Builds the Debian root directory of the containers and the Holdfast package for them. Both are cached."""
from __future__ import annotations

import hashlib
import os
import re
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lab"))
from holdfast_lab import config, images, platforms  # noqa: E402
from support import ROOT, Failure, tool  # noqa: E402

BUILD = Path(os.environ.get("HOLDFAST_BUILD", ROOT / "build/release")).resolve()
POSTGRESQL = config.POSTGRESQL

#: The packages of each service that tests can update. The image keeps their .deb files.
SERVICE_PACKAGES = {
    "postgresql": (f"postgresql-{POSTGRESQL}",),
    "mariadb": ("mariadb-server", "mariadb-server-core"),
    "nginx": ("nginx", "nginx-common"),
}
PACKAGES = (
    "systemd", "systemd-sysv", "dbus", "iproute2", "iputils-ping", "procps", "psmisc", "e2fsprogs", "nftables", "curl", "locales",
    "openssh-server", "needrestart", "unattended-upgrades", "resource-agents", "postgresql", "mariadb-server", "nginx",
    "python3-psycopg2", "python3-pymysql",  # for writer.py
    "libncursesw6", *(name for name in platforms.ROOT_PACKAGES if name.startswith("lib")),  # for Holdfast
)

#: Runs in mmdebstrap. Arguments: the root, the directory for .deb files, and the packages to keep there.
CUSTOMIZE = r"""
set -e
root=$1
cd "$2"
shift 2
APT_CONFIG=$MMDEBSTRAP_APT_CONFIG apt-get -o APT::Sandbox::User=root download "$@"
cd "$root"
# Site.install() enables the services that a test uses. A timer must not start an update in the middle of a test.
chroot . systemctl disable postgresql mariadb nginx apt-daily.timer apt-daily-upgrade.timer
chroot . ssh-keygen -q -t ed25519 -N '' -C root -f /root/.ssh/id_ed25519
cp root/.ssh/id_ed25519.pub root/.ssh/authorized_keys
echo "* $(cat etc/ssh/ssh_host_ed25519_key.pub)" >root/.ssh/known_hosts
echo LANG=C.UTF-8 >etc/default/locale
: >etc/resolv.conf
"""


def _digest(*parts: object) -> str:
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:16]


def image() -> Path:
    """Returns a directory with the Debian system in `root`, and the files of SERVICE_PACKAGES in `debs`."""
    kept = [name for names in SERVICE_PACKAGES.values() for name in names]
    target = config.CACHE / f"hosts-{_digest(config.SUITE, config.MIRROR, PACKAGES, kept, CUSTOMIZE)}"
    with images.locked("hosts"):
        if not target.exists():
            with tempfile.TemporaryDirectory(prefix="build-", dir=config.CACHE) as name:
                work = Path(name)
                work.chmod(0o755)  # apt downloads as its own user
                (work / "image/debs").mkdir(parents=True)
                (work / "customize").write_text(CUSTOMIZE)
                tool("mmdebstrap", "--variant=minbase", "--mode=root", f"--include={','.join(PACKAGES)}", '--aptopt=Acquire::Retries "5"',
                     f'--customize-hook=sh {work}/customize "$1" {work}/image/debs {" ".join(kept)}', config.SUITE, work / "image/root",
                     f"deb {config.MIRROR} {config.SUITE} main", f"deb {config.MIRROR} {config.SUITE}-updates main",
                     f"deb {config.SECURITY_MIRROR} {config.SUITE}-security main")
                (work / "image").rename(target)
    return target


def package() -> Path:
    """Returns the .deb that HOLDFAST_PACKAGE names, or else an uncompressed package of the build."""
    if "HOLDFAST_PACKAGE" in os.environ:
        return Path(os.environ["HOLDFAST_PACKAGE"]).resolve(strict=True)
    if not (BUILD / "bin/holdfastd").exists():
        raise Failure(f"Cannot package Holdfast: {BUILD}/bin has no holdfastd. Run: ./run build")
    source = Path(re.findall(r"^CMAKE_HOME_DIRECTORY:INTERNAL=(.*)", (BUILD / "CMakeCache.txt").read_text(), re.M)[0])
    inputs = [BUILD / "bin", BUILD / "lib", BUILD / "packaging", source / "packaging", source / "docs"]
    files = sorted(file for directory in inputs for file in directory.rglob("*") if file.is_file())
    cache = BUILD / "hosts-package"
    with images.locked(f"package-{_digest(BUILD)}"):
        target = cache / f"{_digest([(file, file.stat().st_mtime_ns) for file in files])}.deb"
        if not target.exists():
            shutil.rmtree(cache, ignore_errors=True)
            tool("cpack", "-G", "DEB", "-B", cache / "work", "-D", "CPACK_DEBIAN_COMPRESSION_TYPE=none",
                 "-D", "CPACK_DEBIAN_CLUSTER_PACKAGE_SHLIBDEPS=OFF", cwd=BUILD)
            next((cache / "work").glob("holdfast_*.deb")).rename(target)
            shutil.rmtree(cache / "work")
    return target


if __name__ == "__main__":
    print(image())
