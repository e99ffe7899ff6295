"""Fixtures for tests on virtual machines.

A module says what lab it wants with `LAB = dict(nodes=2, …)` (the arguments of `holdfast_lab.Lab`) and asks for the
fixture `lab`; the machines boot once a module. A module that must compute them overrides the fixture `lab_options`. When a
test fails or is slow, consoles, journals and states of all machines are saved below $HOLDFAST_ARTIFACTS/<test>.
"""

from __future__ import annotations

import contextlib
import os
import re
import shutil
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from holdfast_lab import Lab, config

BUILD = Path(os.environ.get("HOLDFAST_BUILD", config.REPOSITORY / "build" / "release"))
_figures: list[str] = []
_failed_setups: set[str] = set()  # modules
_report_key = pytest.StashKey[dict[str, pytest.CollectReport]]()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if "lab" in getattr(item, "fixturenames", ()):
            item.add_marker(pytest.mark.lab)
            if os.geteuid() != 0 or not shutil.which("qemu-system-x86_64"):
                item.add_marker(pytest.mark.skip(reason="needs root and QEMU (tests/lab/lab.py deps)"))


@pytest.hookimpl(tryfirst=True, hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item, call: pytest.CallInfo[None]) -> Iterator[None]:
    outcome = yield
    report = outcome.get_result()  # type: ignore[attr-defined]
    item.stash.setdefault(_report_key, {})[report.when] = report
    if report.failed:  # pytest shows the cause only at the end of the run, which can take hours
        folder = _artifacts(item.nodeid.rpartition("/")[2])
        folder.mkdir(parents=True, exist_ok=True)
        (folder / f"failure-in-{report.when}.txt").write_text(report.longreprtext)
    if report.when == "setup" and report.failed:
        _failed_setups.add(item.module.__name__)  # type: ignore[attr-defined]


@pytest.fixture(scope="session")
def product(tmp_path_factory: pytest.TempPathFactory) -> Path | None:
    """The build under test as a DESTDIR tree: $HOLDFAST_STAGE, or installed from $HOLDFAST_BUILD (build/release)."""
    stage = os.environ.get("HOLDFAST_STAGE")
    if stage:
        return Path(stage)
    if not (BUILD / "cmake_install.cmake").exists():
        return None
    target = tmp_path_factory.mktemp("stage")
    subprocess.run(
        ["cmake", "--install", str(BUILD), "--prefix", "/usr", "--strip"],
        check=True, stdout=subprocess.DEVNULL, env={**os.environ, "DESTDIR": str(target)},
    )  # fmt: skip
    return target


@pytest.fixture(scope="session")
def deb(tmp_path_factory) -> Path:
    """The package as ./run package makes it."""
    if not (BUILD / "CPackConfig.cmake").exists():
        pytest.skip("no build to package (HOLDFAST_BUILD)")
    folder = tmp_path_factory.mktemp("deb")
    subprocess.run(["cpack", "-G", "DEB", "-B", str(folder)], cwd=BUILD, check=True, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
    (made,) = folder.glob("holdfast_*.deb")
    return made


def _artifacts(name: str) -> Path:
    return config.ARTIFACTS / re.sub(r"[^A-Za-z0-9_.-]+", "-", name).strip("-")


@pytest.fixture(scope="module")
def lab_options(request: pytest.FixtureRequest) -> dict[str, Any]:
    """Arguments of `Lab` for this module."""
    return dict(getattr(request.module, "LAB", {}))


@pytest.fixture(scope="module")
def start_lab() -> Callable[[Lab], object]:
    """Boots a new lab. A module overrides this fixture to give its machines more devices, or another order."""
    return Lab.start


@pytest.fixture(scope="module")
def lab(request: pytest.FixtureRequest, lab_options: dict[str, Any], start_lab: Callable[[Lab], object]) -> Iterator[Lab]:
    """A booted lab as the module's LAB says; "product": True lays the build under test over the nodes.

    With "keep", the lab outlives pytest, and the next run with the same "name" uses it again.
    """
    wanted = dict(lab_options)
    if wanted.get("product") is True:
        wanted["product"] = request.getfixturevalue("product")
        if wanted["product"] is None:
            pytest.skip("no build to install (HOLDFAST_BUILD or HOLDFAST_STAGE)")
    made = Lab.attach(wanted["name"]) if wanted.get("name") in Lab.running() else Lab(**wanted)
    with contextlib.nullcontext() if wanted.get("keep") else made:
        try:
            start_lab(made)
        except BaseException:
            made.dump(_artifacts(request.module.__name__ + "-boot"))
            raise
        yield made
        if request.module.__name__ in _failed_setups:
            print(f"consoles and journals: {made.dump(_artifacts(request.module.__name__ + '-setup'))}")
        if config.KERNEL == "debug":
            assert not made.kernel_complaints()


@pytest.fixture
def figures(capsys: pytest.CaptureFixture[str]) -> Callable[[str], None]:
    """Prints a measured figure at once, past pytest's capture (campaigns take hours), and again at the end of the run."""

    def note(text: str) -> None:
        _figures.append(text)
        with capsys.disabled():
            print(f"\n  {text}", end="", flush=True)

    return note


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    if _figures:
        terminalreporter.section("figures")
        for text in _figures:
            terminalreporter.line(text)


@pytest.fixture(autouse=True)
def _save_what_happened(request: pytest.FixtureRequest) -> Iterator[None]:
    wanted = "lab" in request.fixturenames
    made: Lab | None = request.getfixturevalue("lab") if wanted else None
    yield
    reports = request.node.stash.get(_report_key, {}).values()
    seconds = sum(report.duration for report in reports)
    is_slow = seconds > config.SLOW_TEST_SECONDS
    if made and (is_slow or any(report.failed for report in reports)):
        where = made.dump(_artifacts(request.node.nodeid.rpartition("/")[2]))
        print(f"\nconsoles and journals: {where}")
        if is_slow:
            _figures.append(f"{request.node.nodeid} took {seconds:.0f} s; consoles and journals: {where}")
