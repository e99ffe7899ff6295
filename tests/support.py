"""Helpers that the namespace tests and the virtual machine lab share."""
from __future__ import annotations

import os
import pathlib
import subprocess
import time
from collections.abc import Callable
from typing import Any, TypeVar

ROOT = pathlib.Path(__file__).resolve().parents[1]
PATIENCE = float(os.environ.get("HOLDFAST_PATIENCE", "4" if os.environ.get("HOLDFAST_LAB_KERNEL") == "debug" else "1"))
T = TypeVar("T")


class Failure(AssertionError):
    """A command failed, or a condition did not come true."""


class Timeout(Failure, TimeoutError):
    """A condition did not come true in time."""


def patient(seconds: float) -> float:
    """Returns the timeout multiplied by HOLDFAST_PATIENCE."""
    return seconds * PATIENCE


def run(*argv: str | pathlib.Path, check: bool = True, timeout: float | None = 60, **options: Any) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(list(argv), capture_output=True, text=True, timeout=timeout, **options)
    if check and done.returncode != 0:
        raise Failure(f"{' '.join(map(str, argv))}: exit {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
    return done


def tool(*argv: str | pathlib.Path, **options: Any) -> str:
    """Runs a set-up command without a timeout or a terminal. Returns stdout, followed by stderr."""
    done = run(*argv, **{"timeout": None, "stdin": subprocess.DEVNULL, **options})
    return done.stdout + done.stderr


def wait_for(what: str, condition: Callable[[], T], timeout: float = 30, every: float = 0.02,
             transient: tuple[type[Exception], ...] = (Failure, subprocess.TimeoutExpired, OSError, KeyError, StopIteration, ValueError)) -> T:
    """Returns the first true result of `condition`. A transient exception counts as false."""
    deadline = time.monotonic() + patient(timeout)
    while True:
        seen: object
        try:
            if seen := (result := condition()):
                return result
        except transient as error:
            seen = error
        if time.monotonic() > deadline:
            raise Timeout(f"not within {patient(timeout):g} s: {what}; last seen: {seen}")
        time.sleep(every)


def outage_phases(postmortem: dict[str, Any], fault: float, served: float) -> dict[str, float]:
    """Splits a client's outage into the steps of `holdfast postmortem --json`, and the client's own delay after them.

    Times are in seconds, on the clock of the node that gave the postmortem. Steps with the same name are added up.
    """
    phases: dict[str, float] = {}
    at = fault
    for step in postmortem["steps"]:
        end = max(at, min(served, (step["begun_us"] + step["duration_us"]) / 1e6))
        phases[step["name"]] = phases.get(step["name"], 0) + end - at
        at = end
    return phases | {"reconnect": served - at}
