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
PLACES = ("daemon", "fs-hooks", "netaddr", "tests/cluster", "tests/hosts", "tests/lab", "tests/cli", "tests/simulation")
#: A property of a resource type needs a test that runs the plug-in. The tests in NO_PLUGIN only store or convert values.
PLUGIN_PLACES = ("daemon/monitor/tests/", "daemon/resources/", "tests/cluster/", "tests/hosts/", "tests/lab/")
NO_PLUGIN = ("tests/cluster/test_import.py", "tests/cluster/test_compatibility.py", "tests/cluster/test_input.py")
COMMENT = re.compile(r"(^\s*|  )(#|//) .*")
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
                lines.append(COMMENT.sub("", line))
    return found


def stem(kind: str) -> str:
    """How files about a resource type are called."""
    return kind.replace("-", "_")


def properties() -> list[tuple[str, str, str]]:
    """Returns the section, the resource type (or "") and the name of each property that can be set."""
    found = []
    for line in TABLE.read_text().splitlines():
        if line.startswith("## "):
            section = line[3:]
            kind = section.removeprefix("Resources of type ") if "of type" in section else ""
        if (row := re.match(r"\| `(\w+)` \|(.*)\|", line)) and "| by `" not in row[2]:
            found.append((section, kind, row[1]))
    return found


def main() -> int:
    known, settable, listed, missing = tests(), properties(), [], []
    for section, kind, name in settable:
        uses = re.compile(rf"\"{name}\"|\b{name}=|::{name}\b")
        hits = [(file, test, body) for file, test, body in known if uses.search(body)]
        if kind:
            hits = [hit for hit in hits if hit[0].startswith(PLUGIN_PLACES) and hit[0] not in NO_PLUGIN]
        # If several types have a property of this name, the test or its file must name the type.
        if sum(other == name for _, _, other in settable) > 1:
            hits = [hit for hit in hits if kind in hit[2] or stem(kind) in hit[0]]
        # A test of the type itself tells most, then one of the policies.
        hits.sort(key=lambda hit: (stem(kind) not in hit[0], not hit[1], "policy_test" not in hit[0], "test_" in hit[0], hit))
        if hits:
            listed.append(f"{section}: {name}: {' in '.join(filter(None, hits[0][1::-1]))}")
        else:
            missing.append(f"{section}: {name}")
    if missing:
        print("no test sets these:\n  " + "\n  ".join(missing))
    elif "--list" in sys.argv:
        print("\n".join(listed))
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
