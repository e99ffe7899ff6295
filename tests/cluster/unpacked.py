"""Programs of Debian's packages that are not installed for a test: they would start a server, or take the place of another one."""
from __future__ import annotations

import os
import pathlib
import shutil

from hfcluster import run


class Unpacked:
    def __init__(self, folder: pathlib.Path, *packages: str) -> None:
        self.folder = folder
        # Whoever downloads for root is nobody special, and must be able to write there.
        archives = folder / "archives"
        (archives / "partial").mkdir(parents=True)
        for each in folder, archives, archives / "partial":
            each.chmod(0o777)
        run("apt-get", "install", "-y", "-qq", "--no-install-recommends", "--download-only", "-o", f"Dir::Cache::archives={archives}",
            "-o", "DPkg::Lock::Timeout=240", *packages, timeout=300)
        for package in archives.glob("*.deb"):
            run("dpkg", "-x", str(package), str(folder))
        libraries = {str(library.parent) for library in folder.rglob("*.so*")}
        self.environment = {**os.environ, "LD_LIBRARY_PATH": ":".join(sorted(libraries))}

    def file(self, path: str) -> pathlib.Path:
        """Returns the unpacked file, or the installed file, whose package apt does not download."""
        return self.folder / path if (self.folder / path).exists() else pathlib.Path("/", path)

    def program(self, name: str) -> str:
        """Of those, or of the machine if its package is there already."""
        found = shutil.which(name, path=f"{self.folder}/usr/bin:{self.folder}/usr/sbin:/usr/bin:/usr/sbin")
        assert found, f"no package has {name}"
        return found
