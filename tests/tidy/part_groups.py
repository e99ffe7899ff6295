#!/usr/bin/python3
"""Checks that each lab test file and each benchmark section belongs to exactly one part of the long tier."""
import ast
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
GROUPS = "tests/runner/groups.txt"


def benchmark_sections(root: pathlib.Path) -> set[str]:
    statements = ast.parse((root / "tests/cluster/bench.py").read_text()).body
    (table,) = [node.value for node in statements if isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "ALL"]
    return {key.value for key in table.keys}


def problems(root: pathlib.Path) -> list[str]:
    existing = {"lab": {path.stem.removeprefix("test_") for path in (root / "tests/lab").glob("test_*.py")}, "bench": benchmark_sections(root)}
    rows = [line.split() for line in (root / GROUPS).read_text().splitlines() if line and not line.startswith("#")]
    found = []
    for kind, names in existing.items():
        listed = [name for part, *members in rows if part.startswith(f"{kind}-") for name in members]
        found += [f"'{name}' belongs to no part. Add it to a line that starts with '{kind}-'." for name in sorted(names - set(listed))]
        found += [f"'{name}' does not exist. Remove it from its {kind} part." for name in sorted(set(listed) - names)]
        found += [f"'{name}' belongs to several {kind} parts. Keep it in one." for name in sorted(names) if listed.count(name) > 1]
    return found


if __name__ == "__main__":
    sys.exit("\n".join(f"{GROUPS}: {problem}" for problem in problems(ROOT)) or 0)
