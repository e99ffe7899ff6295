#!/usr/bin/python3
"""Mutation test: the simulation must catch each mutant of tests/mutants. `./run test mutants` builds the programs and runs this script.

    mutants.py [--count HISTORIES] [--seed FIRST] [--jobs N] [MUTANT…]

The same seeds also run without a mutant, and must pass.
"""
import argparse
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.append(str(ROOT / "tests/mutants"))
from replacements import read_mutants  # noqa: E402

MUTANTS = read_mutants()
BUILD = ROOT / "build/mutants/build/release"
PROGRAM = BUILD / "bin/holdfast-sim"
#: Errors that only a damaged medium brings to light. Of that a history promises little, so these are played against the damage test.
OF_DAMAGE = {"replay_across_a_seam": BUILD / "tests/core_quorum_test"}


def kind_of(mutant):
    """Returns the option of holdfast-sim for the histories that catch a mutant."""
    histories = MUTANTS[mutant].histories
    return "--conform" if histories == "faults" else f"--{histories}"


def run_with(mutant, *command):
    return subprocess.run(command, env={**os.environ, "HOLDFAST_MUTANT": mutant}, stdin=subprocess.DEVNULL, capture_output=True, text=True)


def scenario_of(mutant):
    """Returns the scenario that names a mutant, or None. Random histories seldom reach the state that such a mutant needs."""
    scenarios = (ROOT / "tests/simulation/scenarios").glob("*.scn")
    return next((path for path in scenarios if f"# Catches the mutant {mutant}." in path.read_text()), None)


def hunt(mutant, seed, count, kind=None):
    """(histories until it was caught or None, how)"""
    if mutant in OF_DAMAGE:
        done = run_with(mutant, OF_DAMAGE[mutant], "--gtest_filter=Damage*")
        return (1, "the damage test: " + re.findall(r"Failure\n(.*)", done.stdout)[0]) if done.returncode == 1 else (None, "")
    if scenario := scenario_of(mutant):
        done = run_with(mutant, PROGRAM, "--scenario", scenario)
        return (1, done.stdout.splitlines()[0]) if done.returncode == 1 else (None, "")
    done = run_with(mutant, PROGRAM, kind or kind_of(mutant), "--seed", str(seed), "--count", str(count), "--first")
    seeds = re.findall(r"seed (\d+)", done.stdout)
    if done.returncode == 0:
        return None, ""
    if done.returncode == 1:
        return int(seeds[-1]) - seed + 1, done.stdout.rsplit(f"seed {seeds[-1]} ", 1)[-1].strip()
    if done.returncode < 0 and re.search("assertion failed|terminate called after throwing", done.stderr):
        return int(seeds[-1]) - seed + 1, done.stderr.strip().splitlines()[-1]
    sys.exit(f"mutants: {mutant}: holdfast-sim ended with {done.returncode}: {done.stderr[-500:]}")


def main():
    options = argparse.ArgumentParser()
    options.add_argument("--count", type=int, default=20_000)
    options.add_argument("--seed", type=int, default=1)
    options.add_argument("--jobs", type=int, default=2)
    options.add_argument("mutants", nargs="*")
    o = options.parse_args()
    if unknown := [name for name in o.mutants if name not in MUTANTS]:
        options.error(f"Cannot run the mutant {unknown[0]}: tests/mutants does not define it")
    names = o.mutants or list(MUTANTS)
    missed, latest = [], {}
    with ThreadPoolExecutor(o.jobs) as pool:
        found = {name: pool.submit(hunt, name, o.seed, o.count) for name in names}
        for name in names:
            after, how = found[name].result()
            latest[kind_of(name)] = max(latest.get(kind_of(name), 1), after or 0)
            if after is None:
                missed.append(name)
            print(f"{name:28} " + (f"caught in history {after:5}: {how}" if after else f"NOT CAUGHT in {o.count} histories"), flush=True)
    after, how = max((hunt("none", o.seed, count, kind) for kind, count in latest.items()), key=lambda result: result[0] or 0)
    if after:
        print(f"without any error history {after} fails too: {how}")
    print(f"{len(names) - len(missed)} of {len(names)} mutants were caught" + (": not " + ", ".join(missed) if missed else ""))
    return 1 if missed or after else 0


if __name__ == "__main__":
    sys.exit(main())
