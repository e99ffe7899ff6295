#!/usr/bin/python3
"""Mutation test: each deliberate protocol error of base/mutants.inc must be caught.

    mutants.py [--count HISTORIES] [--seed FIRST] [--jobs N] [MUTANT…]      needs: cmake --preset mutants && cmake --build --preset mutants

Each history is also compared with the model. The same seeds are played without an error first: whatever they find then is no
tooth.
"""
import argparse
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROGRAM = ROOT / "build/mutants/bin/holdfast-sim"
#: Errors that only a damaged medium brings to light. Of that a history promises little, so these are played against the damage test.
OF_DAMAGE = {"replay_across_a_seam": ROOT / "build/mutants/tests/core_quorum_test"}


def kind_of(mutant):
    """The option for the histories that catch a mutant: the last one that a comment names above it in mutants.inc."""
    above = (ROOT / "base/mutants.inc").read_text().split(f"({mutant},")[0]
    return ["--conform", *re.findall(r"^// Caught with (--\w+)", above, re.M)][-1]


def scenario_of(mutant):
    """Returns the scenario that names a mutant, or None. Random histories seldom reach the state that such a mutant needs."""
    scenarios = (ROOT / "tests/simulation/scenarios").glob("*.scn")
    return next((path for path in scenarios if f"# Catches the mutant {mutant}." in path.read_text()), None)


def hunt(mutant, seed, count, kind=None):
    """(histories until it was caught or None, how)"""
    if mutant in OF_DAMAGE:
        done = subprocess.run([OF_DAMAGE[mutant], "--gtest_filter=Damage*"], env={**os.environ, "HOLDFAST_MUTANT": mutant},
                              stdin=subprocess.DEVNULL, capture_output=True, text=True)
        return (1, "the damage test: " + re.findall(r"Failure\n(.*)", done.stdout)[0]) if done.returncode == 1 else (None, "")
    if scenario := scenario_of(mutant):
        done = subprocess.run([PROGRAM, "--mutant", mutant, "--scenario", scenario], stdin=subprocess.DEVNULL, capture_output=True, text=True)
        return (1, done.stdout.splitlines()[0]) if done.returncode == 1 else (None, "")
    done = subprocess.run([PROGRAM, "--mutant", mutant, kind or kind_of(mutant), "--seed", str(seed), "--count", str(count), "--first"],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True)
    seeds = re.findall(r"seed (\d+)", done.stdout)
    if done.returncode == 0:
        return None, ""
    if done.returncode == 1:
        return int(seeds[-1]) - seed + 1, done.stdout.rsplit(f"seed {seeds[-1]} ", 1)[-1].strip()
    if done.returncode < 0 and "assertion failed" in done.stderr:
        return int(seeds[-1]) - seed + 1, done.stderr.strip().splitlines()[-1]
    sys.exit(f"mutants: {mutant}: holdfast-sim ended with {done.returncode}: {done.stderr[-500:]}")


def main():
    options = argparse.ArgumentParser()
    options.add_argument("--count", type=int, default=20_000)
    options.add_argument("--seed", type=int, default=1)
    options.add_argument("--jobs", type=int, default=2)
    options.add_argument("mutants", nargs="*")
    o = options.parse_args()
    names = o.mutants or subprocess.run([PROGRAM, "--list-mutants"], capture_output=True, text=True, check=True).stdout.split()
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
