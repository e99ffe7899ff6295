#!/usr/bin/python3
"""Every property that can be set has a test that sets it and looks at what comes of it. --list: which. docs/reference/properties.md says which exist."""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLE = ROOT / "docs/reference/properties.md"
#: These prove that values are taken or refused, not that anything obeys them.
OF_VALUES = ("properties_test.cc", "refusals_test.cc", "random_test.cc", "status_test.cc", "node_config_test.cc", "commands_test.cc",
             "verbs_test.cc", "output_test.cc")
PLACES = ("daemon", "fs-hooks", "netaddr", "tests/cluster", "tests/lab", "tests/cli", "tests/simulation")
BEGIN = re.compile(r"^(?:TEST(?:_F|_P)?\((\w+), (\w+)\)|def (test_\w+)\()")


def tests() -> list[tuple[str, str, str]]:
    """File, name and text of every test and scenario."""
    found = []
    for place in PLACES:
        for path in sorted((ROOT / place).rglob("*")):
            name = str(path.relative_to(ROOT))
            if path.suffix == ".scn":
                found.append((name, path.stem, path.read_text()))
            is_test = path.suffix == ".cc" and ("/tests/" in name or name.endswith("_test.cc")) or path.name.startswith("test_")
            if not is_test or path.name in OF_VALUES or path.suffix not in (".cc", ".py"):
                continue
            current, lines = "", []  # what comes before the first test belongs to all of them
            for line in [*path.read_text().splitlines(), "TEST(End, End)"]:
                if begin := BEGIN.match(line):
                    found.append((name, current, "\n".join(lines)))
                    current, lines = begin[3] or f"{begin[1]}.{begin[2]}", []
                lines.append(line)
    return found


def stem(kind: str) -> str:
    """How files about a resource type are called."""
    return kind.replace("-", "_")


def main() -> int:
    known, listed, missing = tests(), [], []
    for line in TABLE.read_text().splitlines():
        if line.startswith("## "):
            section = line[3:]
            kind = section.removeprefix("Resources of type ") if "of type" in section else ""
        if not (row := re.match(r"\| `(\w+)` \|(.*)\|", line)) or "| by `" in row[2]:
            continue
        uses = re.compile(rf"\"{row[1]}\"|\b{row[1]}=|::{row[1]}\b")
        hits = [(file, name) for file, name, body in known if uses.search(body) and (kind in body or stem(kind) in file)]
        # A test of the type itself tells most, then one of the policies.
        hits.sort(key=lambda hit: (stem(kind) not in hit[0], not hit[1], "policy_test" not in hit[0], "test_" in hit[0], hit))
        if hits:
            listed.append(f"{section}: {row[1]}: {' in '.join(filter(None, hits[0][::-1]))}")
        elif not kind:
            missing.append(f"{section}: {row[1]}")
    if missing:
        print("no test sets these:\n  " + "\n  ".join(missing))
    elif "--list" in sys.argv:
        print("\n".join(listed))
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
