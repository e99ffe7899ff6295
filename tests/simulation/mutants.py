#!/usr/bin/python3
"""Mutation test: the simulation must catch each mutant of tests/mutants. `./run test mutants` builds the programs and runs this script.

    mutants.py [--count HISTORIES] [--seed FIRST] [--jobs N] [MUTANT…]

A mutant counts as caught only if the same scenario, unit test or seeds pass without it.
"""
import argparse
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/mutants"))
from replacements import read_mutants  # noqa: E402

MUTANTS = read_mutants()
BUILD = ROOT / "build/mutants/build/release"
PROGRAM = BUILD / "bin/holdfast-sim"
#: The mutants that a unit test catches, with its program and filter. part_mutants in tests/runner/parts.sh builds these programs.
UNIT_TESTS = {
    # Needs a damaged medium, after which a history promises little.
    "replay_across_a_seam": ("core_quorum_test", "Damage*"),
    # Needs a target that fails every retry of one query, and then executes the next command.
    "asks_again_for_abort": ("quorum_disk_test", "LunExecutor.WhetherATakeoverAborts*"),
    # Needs a restarted node that reuses the number of a request before the recovery has committed that request.
    "answers_another_life": ("core_update_test", "Updates.ARestartedNode*"),
    # Need an exact order of commands on several witnesses.
    **dict.fromkeys(["equal_promise_counts", "votes_without_promise", "votes_over_promise", "higher_epoch_wins", "validates_before_taking",
                     "one_witness_proves", "silent_is_unchanged", "longest_log_wins", "catch_up_shows_epoch_early", "change_needs_one_set",
                     "change_over_any_superblock", "one_log_is_durable", "catch_up_commits", "vote_over_newer_copy", "idle_before_mark",
                     "idle_after_write", "idle_without_sessions", "one_log_is_read", "damaged_log_counts"], ("core_quorum_test", "Majority*")),
}


@dataclass
class Failure:
    position: int  # The number of the history that failed, counted from 1. Always 1 for a scenario, a script or a unit test.
    message: str


@dataclass(frozen=True)
class Check:
    command: tuple[str | Path, ...]
    first_seed: int | None = None  # Set for random histories.

    def run(self, mutant: str, count: int) -> Failure | None:
        """Returns the first failure. Random histories stop after `count`. Exits on a crash, which proves nothing about the checkers."""
        seeds = () if self.first_seed is None else ("--seed", str(self.first_seed), "--count", str(count), "--first")
        done = subprocess.run([*self.command, *seeds], env={**os.environ, "HOLDFAST_MUTANT": mutant}, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True)
        if done.returncode == 0:
            return None
        position, output = 1, done.stdout
        if seeds and (last := re.match(r"(?s).*(?:^|\n)seed (\d+) (.*)", output)):
            position, output = int(last[1]) - self.first_seed + 1, last[2]
        if done.returncode < 0 and "assertion failed" in done.stderr:
            return Failure(position, done.stderr.strip().splitlines()[-1])
        if done.returncode != 1:
            sys.exit(f"Cannot test the mutant {mutant}: {self.command[0]} exited with status {done.returncode}: {done.stderr[-500:]}")
        unit_test = re.search(r"\[  FAILED  \] (\S+)", output)
        return Failure(position, f"unit test {unit_test[1]}" if unit_test else output.splitlines()[0])


def check_for(mutant: str, first_seed: int) -> Check:
    """Returns the unit test, scenario or script that names a mutant, and otherwise the random histories of its file."""
    if mutant in UNIT_TESTS:
        program, tests = UNIT_TESTS[mutant]
        return Check((BUILD / "tests" / program, f"--gtest_filter={tests}"))
    for option, pattern in (("--scenario", "scenarios/*.scn"), ("--script", "scripts/*.sim")):
        for path in sorted((ROOT / "tests/simulation").glob(pattern)):
            if f"# Catches the mutant {mutant}." in path.read_text():
                return Check((PROGRAM, option, path))
    histories = MUTANTS[mutant].histories
    return Check((PROGRAM, "--conform" if histories == "faults" else f"--{histories}"), first_seed)


def is_violation(failure: Failure | None) -> bool:
    """A changed golden trace is not a violation, because a harmless change of the timing also causes it."""
    return failure is not None and ".trace, line " not in failure.message


def main():
    options = argparse.ArgumentParser()
    options.add_argument("--count", type=int, default=2000)
    options.add_argument("--seed", type=int, default=1)
    options.add_argument("--jobs", type=int, default=2)
    options.add_argument("mutants", nargs="*")
    o = options.parse_args()
    if unknown := [name for name in o.mutants if name not in MUTANTS]:
        options.error(f"Cannot run the mutant {unknown[0]}: tests/mutants does not define it")
    checks = {name: check_for(name, o.seed) for name in o.mutants or MUTANTS}
    caught, lengths = {}, {}
    with ThreadPoolExecutor(o.jobs) as pool:
        for (name, check), failure in zip(checks.items(), pool.map(lambda name: checks[name].run(name, o.count), checks)):
            if is_violation(failure):
                caught[name] = failure.position
                lengths[check] = max(lengths.get(check, 1), failure.position)
                print(f"{name:30} caught in history {failure.position:4}: {failure.message}", flush=True)
            else:
                print(f"{name:30} NOT CAUGHT by {' '.join(map(str, check.command))}", flush=True)
        controls = dict(zip(lengths, pool.map(lambda check: check.run("none", lengths[check]), lengths)))
    for name, position in list(caught.items()):
        if (control := controls[checks[name]]) and control.position <= position:
            print(f"{name:30} NOT CAUGHT: history {control.position} also fails without a mutant: {control.message}")
            del caught[name]
    missed = [name for name in checks if name not in caught]
    print(f"{len(caught)} of {len(checks)} mutants were caught" + (". Not caught: " + ", ".join(missed) if missed else ""))
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
