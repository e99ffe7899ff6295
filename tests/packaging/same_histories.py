#!/usr/bin/python3
"""Checks that two builds of holdfast-sim print the same trace for the same seeds, in each kind of history."""
import argparse
import itertools
import pathlib
import shlex
import subprocess
import sys

KINDS = ([], ["--administrator"], ["--policy"], ["--daily"], ["--network"], ["--relations"], ["--fencing"], ["--nvme"], ["--mirror"], ["--witnesses"],
         ["--mixed", "--expected", str(pathlib.Path(__file__).resolve().parents[1] / "expected_failures")])


def trace(command: str, arguments: list[str]) -> list[str]:
    """Returns the output without its last line, which contains processor time."""
    done = subprocess.run([*shlex.split(command), "--trace", *arguments], capture_output=True, text=True, errors="replace", check=True)
    return done.stdout.splitlines()[:-1]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commands", nargs=2)
    parser.add_argument("--seed", default="1", help="the first seed")
    parser.add_argument("--count", default="4", help="the number of histories of each kind")
    options = parser.parse_args()
    failed = 0
    for kind in KINDS:
        arguments = [*kind, "--seed", options.seed, "--count", options.count]
        first, second = (trace(command, arguments) for command in options.commands)
        difference = next(((a, b) for a, b in itertools.zip_longest(first, second) if a != b), None)
        print(" ".join(arguments), f"differs:\n  {difference[0]}\n  {difference[1]}" if difference else f"is equal in {len(first)} lines", flush=True)
        failed += bool(difference) or not first
    print(f"{len(KINDS) - failed} passed, {failed} failed")
    return int(failed > 0)


if __name__ == "__main__":
    sys.exit(main())
