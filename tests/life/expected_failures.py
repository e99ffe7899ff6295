#!/usr/bin/python3
"""Checks that each life script in tests/expected_failures still violates its rule at its last step."""
from __future__ import annotations

import argparse
import pathlib
import sys

from rig import ROOT, clean_up_on_signals
from runner import Violation, new_runner
from script import Script, read_script

DIRECTORY = ROOT / "tests/expected_failures"
RACE_ATTEMPTS = 20


def attempt(script: Script, lines: list[str]) -> Violation | None:
    """Returns the violation of the last step. Raises the violation of an earlier step."""
    with new_runner(script.nodes, lines.append) as runner:
        for line in script.lines[:-1]:
            runner.run(line)
        try:
            runner.run(script.lines[-1])
        except Violation as violation:
            return violation
    return None


def problem_of(script: Script) -> str | None:
    if not {"reason", "rule"} <= script.header.keys():
        return "the header needs '# reason:' and '# rule:'"
    for _ in range(RACE_ATTEMPTS if is_race(script) else 1):
        lines: list[str] = []
        try:
            violation = attempt(script, lines)
        except Violation as early:
            return "\n".join([f"a step before the last violates {early}", *lines])
        if violation:
            print(violation)
            return None if violation.rule == script.header["rule"] else "\n".join([f"the script violates another rule: {violation}", *lines])
    return "\n".join(["the script passes. If the fault is fixed, turn the script into a test and remove it from the list", *lines])


def is_race(script: Script) -> bool:
    return script.header.get("race") == "yes"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("scripts", nargs="*", type=pathlib.Path, help="Check these scripts (default: all)")
    clean_up_on_signals()
    status = 0
    for path in parser.parse_args().scripts or sorted(DIRECTORY.glob("*.life")):
        problem = problem_of(read_script(path))
        print(f"{path.name}: {problem or 'fails as expected'}", flush=True)
        status |= bool(problem)
    return status


if __name__ == "__main__":
    sys.exit(main())
