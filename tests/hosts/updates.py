"""Publishes new versions of Debian's packages in a local apt repository. They keep Debian's files and maintainer scripts."""
from __future__ import annotations

import hashlib
import re
import shutil
from pathlib import Path

from host_image import SERVICE_PACKAGES, images
from hosts import Host, Site
from services import Service
from support import run, tool

UPGRADE = "DEBIAN_FRONTEND=noninteractive apt-get upgrade -y"
UNATTENDED_UPGRADE = "unattended-upgrade --verbose"
UNRELATED = "unrelated"
PHASES = ("unpack", "configure")
GATES = "/run/package-gates"

#: Added to the end of a program, where the loader ignores it.
MARKER = "\nlocal update "

#: The start of a maintainer script. It waits while the file PHASE.hold exists, and fails if PHASE.fail exists.
GATE = """
if [ "$1" = {action} ]; then
  gate={gates}/{package}.{phase}
  if [ -e $gate.hold ]; then : >$gate.reached; while [ -e $gate.hold ]; do sleep 0.1; done; rm $gate.reached; fi
  if [ -e $gate.fail ]; then echo "Cannot {phase} {package}: $gate.fail exists" >&2; exit 1; fi
fi
"""


class Updates:
    """The repository of a site. Run UPGRADE or UNATTENDED_UPGRADE on a node to install what publish() has offered.

    A node can hold or fail a phase of a package:
      unpack      at the end of the new preinst. The old prerm has run, and the old files are still in place.
      configure   at the start of the new postinst. The new files are in place. Only nginx has restarted, because nginx-common does that.
    """

    def __init__(self, site: Site) -> None:
        self.site, self.number = site, 0
        self.directory = site.shared / "updates"
        self.directory.mkdir()
        self._index: dict[str, str] = {}
        self._add(self._unrelated_tree("dpkg"), UNRELATED)
        site.each(f"dpkg --install /mnt/updates/{UNRELATED}.deb\n"
                  "rm -f /etc/apt/sources.list.d/*\n"
                  "echo 'deb [trusted=yes] file:/mnt/updates ./' >/etc/apt/sources.list")

    def publish(self, service: Service, unrelated: bool = False) -> int:
        """Offers the next version of the service's packages to all running nodes, and returns its number, from 1.

        With `unrelated`, the package UNRELATED gets an update too. apt configures it after the service's packages.
        """
        self.number += 1
        for package in SERVICE_PACKAGES[service.kind]:
            tree = self.site.directory / package
            tool("cp", "-a", self._unpacked(package), tree)
            if (program := tree / service.program[1:]).exists():
                program.write_bytes(program.read_bytes() + f"{MARKER}{self.number}\n".encode())
                sums = tree / "DEBIAN/md5sums"
                digest = hashlib.md5(program.read_bytes()).hexdigest()
                sums.write_text(re.sub(rf"(?m)^\w+(?=  {service.program[1:]}$)", digest, sums.read_text()))
            self._add(tree, package)
        if unrelated:
            self._add(self._unrelated_tree(SERVICE_PACKAGES[service.kind][0]), UNRELATED)
        index = "\n".join(self._index.values()).encode()
        (self.directory / "Packages").write_bytes(index)
        # unattended-upgrades accepts this origin by default.
        (self.directory / "Release").write_text(
            f"Origin: Debian\nLabel: Debian-Security\nCodename: {images.config.SUITE}-security\nDate: {tool('date', '-Ru').strip()}\n"
            f"SHA256:\n {hashlib.sha256(index).hexdigest()} {len(index)} Packages\n")
        self.site.each("rm -f /var/lib/apt/lists/_mnt_*; apt-get update")
        return self.number

    def running(self, node: Host, service: Service) -> set[int]:
        """Returns the update numbers of the service's processes on the node. Debian's own program has the number 0."""
        # The readiness check of a standby runs the program with --version. A process that is starting has no arguments yet.
        ends = node.sh(f"for pid in $(pgrep -x {Path(service.program).name}); do\n"
                       "  case $(tr '\\0' ' ' </proc/$pid/cmdline) in '' | *' --version ') continue ;; esac\n"
                       f"  if end=$(tail -c 32 /proc/$pid/exe | tr -cd '[:print:]'); [ -e /proc/$pid/exe ]; then echo \"=$end\"; fi\n"
                       "done")
        return {int(end.partition(MARKER[1:])[2] or 0) for end in ends.splitlines()}

    def hold(self, node: Host, package: str, phase: str) -> None:
        """Makes dpkg wait in this phase until release()."""
        node.write(f"{gate(package, phase)}.hold", "")

    def fail(self, node: Host, package: str, phase: str) -> None:
        """Makes this phase fail until release(). A phase that is held fails when the hold ends."""
        node.write(f"{gate(package, phase)}.fail", "")

    def is_held(self, node: Host, package: str, phase: str) -> bool:
        """Whether dpkg waits in this phase now."""
        return node.run(f"test -e {gate(package, phase)}.reached").returncode == 0

    def release(self, node: Host, package: str, phase: str) -> None:
        node.sh(f"rm -f {gate(package, phase)}.{{fail,hold}}")

    def _unpacked(self, package: str) -> Path:
        target = self.site.image / "unpacked" / package
        with images.locked("hosts"):
            if not target.exists():
                partial = target.with_name("partial")
                shutil.rmtree(partial, ignore_errors=True)
                partial.parent.mkdir(exist_ok=True)
                tool("dpkg-deb", "--raw-extract", next((self.site.image / "debs").glob(f"{package}_*.deb")), partial)
                partial.rename(target)
        return target

    def _unrelated_tree(self, after: str) -> Path:
        """The dependency on `after` fixes the order in which dpkg configures the packages."""
        tree = self.site.directory / UNRELATED
        (tree / "DEBIAN").mkdir(0o755, parents=True)
        (tree / "DEBIAN/control").write_text(
            f"Package: {UNRELATED}\nVersion: 1\nArchitecture: all\nDepends: {after}\n"
            "Maintainer: Test <test@example.org>\nDescription: no service uses this package\n")
        return tree

    def _add(self, tree: Path, package: str) -> None:
        """Packs the tree with the current number in its version, and removes it."""
        control = re.sub(r"(?m)^Version: .*", rf"\g<0>+local{self.number}", (tree / "DEBIAN/control").read_text())
        (tree / "DEBIAN/control").write_text(control)
        for name, action, phase in ("preinst", "upgrade", "unpack"), ("postinst", "configure", "configure"):
            script, code = tree / "DEBIAN" / name, GATE.format(action=action, gates=GATES, package=package, phase=phase)
            interpreter, _, body = (script.read_text() if script.exists() else "#!/bin/sh\n").partition("\n")
            # The subshell keeps an `exit` of Debian's script from skipping the gate.
            text = f"(\n:\n{body}\n)\nstatus=$?\n[ $status = 0 ] || exit $status\n{code}" if name == "preinst" else code + body
            script.write_text(f"{interpreter}\n{text}")
            script.chmod(0o755)
        deb = self.directory / f"{package}.deb"
        run("dpkg-deb", "-Znone", "--build", tree, self.directory / "partial")
        (self.directory / "partial").rename(deb)
        shutil.rmtree(tree)
        content = deb.read_bytes()
        self._index[package] = f"{control.rstrip()}\nFilename: ./{deb.name}\nSize: {len(content)}\nSHA256: {hashlib.sha256(content).hexdigest()}\n"


def gate(package: str, phase: str) -> str:
    assert phase in PHASES, phase
    return f"{GATES}/{package}.{phase}"
