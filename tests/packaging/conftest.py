"""Fixtures of the package tests. They package the build in $HOLDFAST_BUILD, and install nothing on this machine."""
import os
import pathlib
import subprocess
import sys

import pytest

ROOT = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("HOLDFAST_BUILD", ROOT / "build/release"))
sys.path.insert(0, str(ROOT / "tests/lab"))


def cpack(folder: pathlib.Path, generator: str) -> list[pathlib.Path]:
    """Returns the packages cockpit-holdfast and holdfast."""
    subprocess.run(["cpack", "-G", generator, "-B", folder], cwd=BUILD, check=True)
    packages = sorted(folder.glob(f"*.{generator.lower()}"))
    assert len(packages) == 2, packages
    return packages


@pytest.fixture(scope="session")
def debs(tmp_path_factory):
    return cpack(tmp_path_factory.mktemp("deb"), "DEB")


@pytest.fixture(scope="session")
def rpms(tmp_path_factory):
    return cpack(tmp_path_factory.mktemp("rpm"), "RPM")


@pytest.fixture(scope="session")
def unpacked(debs, tmp_path_factory):
    """The files of the Debian package holdfast."""
    folder = tmp_path_factory.mktemp("unpacked")
    subprocess.run(["dpkg-deb", "-x", debs[1], folder], check=True)
    return folder
