#!/usr/bin/python3
"""Operates a cluster of real daemons at random, and checks seven general rules after each step. See README.md."""
from __future__ import annotations

import argparse
import itertools
import os
import pathlib
import random
import sys
import time

from generator import Generator
from rig import ROOT, clean_up_on_signals
from runner import Violation, new_runner
from script import read_script
from verbs import verb_problems

ARTIFACTS = pathlib.Path(os.environ.get("HOLDFAST_ARTIFACTS", ROOT / "build/artifacts"))


def live(seed: int, deadline: float, steps: int | None) -> tuple[int, str | None]:
    """Operates one cluster until a violation, the deadline or the last step. Returns the number of steps, and the violation."""
    chance, lines = random.Random(seed), []

    def report(line: str) -> None:
        lines.append(line)
        print(line, flush=True)

    report(f"# seed: {seed}")
    try:
        with new_runner(chance.choice((2, 2, 3)), report) as runner:
            for line in itertools.islice(Generator(runner, chance).steps(), steps):
                runner.run(line)
                if time.monotonic() > deadline:
                    break
    except Violation as violation:
        report(f"# violation of {violation}")
        path = ARTIFACTS / f"seed-{seed}.life"
        path.write_text("\n".join(lines) + "\n")
        return len(lines) - 3, f"{path}: {violation}"
    return len(lines) - 2, None


def live_for(seconds: float, first_seed: int, steps: int | None) -> int:
    deadline, total, violations = time.monotonic() + seconds, 0, []
    for seed in itertools.count(first_seed):
        count, violation = live(seed, deadline, steps)
        total += count
        violations += [violation] if violation else []
        if steps or time.monotonic() > deadline:
            break
    print(*violations, f"life: {total} steps on {seed - first_seed + 1} clusters, {len(violations)} violations", sep="\n")
    return int(bool(violations))


def replay(path: pathlib.Path) -> int:
    script = read_script(path)
    try:
        with new_runner(script.nodes, lambda line: print(line, flush=True)) as runner:
            for line in script.lines:
                runner.run(line)
    except Violation as violation:
        print(f"# violation of {violation}")
        return 1
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("seconds", nargs="?", type=float, default=600, help="Run for this time (default: 600)")
    parser.add_argument("seed", nargs="?", type=int, default=int(time.time()) * 1000, help="Use this seed for the first cluster (default: a new seed)")
    parser.add_argument("--steps", type=int, help="Use one cluster, and stop after this many steps")
    parser.add_argument("--replay", type=pathlib.Path, metavar="SCRIPT", help="Run the steps of a script")
    options = parser.parse_args()
    if os.geteuid() != 0:
        sys.exit("Cannot create network namespaces: this user is not root. Run: sudo ./run test life")
    clean_up_on_signals()
    if options.replay:
        return replay(options.replay)
    if problems := verb_problems():
        sys.exit("\n".join(problems))
    return live_for(options.seconds, options.seed, options.steps)


if __name__ == "__main__":
    sys.exit(main())
