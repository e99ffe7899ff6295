"""Fixtures of the page's tests: a real cluster, Cockpit as it is installed, and a real browser."""
from __future__ import annotations

import os
import pathlib
import shutil
import sys
from collections.abc import Iterator

import pytest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from desk import WS, Desk  # noqa: E402
from hfcluster import BUILD, Cluster, run  # noqa: E402
from scenario import two_with_web  # noqa: E402


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", 'long: runs only in "./run test --long"')
    if os.geteuid() != 0:
        pytest.exit("the tests of the page make network namespaces: run them as root", 2)
    for program in (str(BUILD / "bin/holdfast-dbus"), WS, "cockpit-bridge", "chromium"):
        if not shutil.which(program):
            pytest.exit(f"there is no {program}: './run test cockpit' builds and installs what is needed", 2)


@pytest.fixture(scope="module")
def two() -> Iterator[Cluster]:
    with two_with_web() as cluster:
        yield cluster


@pytest.fixture
def desk(two: Cluster) -> Iterator[Desk]:
    made = Desk(two, two.nodes[0])
    try:
        yield made
    finally:
        made.close()


@pytest.fixture
def pictures() -> pathlib.Path:
    """Where pictures of the page are kept for whoever wants to look."""
    folder = pathlib.Path(os.environ.get("HOLDFAST_ARTIFACTS", BUILD.parent / "artifacts")) / "cockpit"
    run("mkdir", "-p", str(folder))
    return folder
