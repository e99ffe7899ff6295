"""Runs the programs of a released package in place of a build."""
from __future__ import annotations

import contextlib
import os
import pathlib
import tempfile
from collections.abc import Iterator

from hfcluster import BUILD, run

#: The benchmarks compare their costs with this release.
LATEST = "0.4.0"


def find_package(version: str) -> pathlib.Path | None:
    """Returns None if HOLDFAST_RELEASED is not set, or names the package of another version."""
    if not os.environ.get("HOLDFAST_RELEASED"):
        return None
    given, pattern = pathlib.Path(os.environ["HOLDFAST_RELEASED"]), f"holdfast_{version}*.deb"
    if given.is_file():
        return given if given.match(pattern) else None
    packages = sorted(given.glob(pattern))
    assert packages, f"{given} has no {pattern}"
    return packages[0]


def unpack_as_build(package: pathlib.Path, directory: pathlib.Path) -> pathlib.Path:
    run("dpkg-deb", "-x", package, directory / "package")
    usr, build = directory / "package/usr", directory / "build"
    (build / "bin").mkdir(parents=True)
    for program in (usr / "bin/holdfast", usr / "sbin/holdfastd", usr / "lib/holdfast/holdfast-monitor", *usr.glob("libexec/holdfast/holdfast-witness")):
        (build / "bin" / program.name).symlink_to(program)
    (build / "lib").symlink_to(usr / "lib")
    return build


@contextlib.contextmanager
def compared_builds() -> Iterator[list[dict[int, pathlib.Path]]]:
    """Yields the `builds` of three nodes for this build, and then for the latest release if its package is available."""
    with tempfile.TemporaryDirectory() as directory:
        builds = [BUILD]
        if package := find_package(LATEST):
            builds.append(unpack_as_build(package, pathlib.Path(directory)))
        yield [dict.fromkeys((1, 2, 3), build) for build in builds]
