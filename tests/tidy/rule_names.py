#!/usr/bin/python3
"""Checks that the headers define each rule name, such as Q3 or MEM2, only once."""
import re
import sys

from lint_scope import ROOT, project_files

#: A definition starts a comment line, as in "//   Q3  The owner writes". "// Q3: ..." and "// Q3 holds" are references.
DEFINITION = re.compile(r"\s*//[ -]+([A-Z]+\d+) [ A-Z]")


def problems(headers: dict[str, str]) -> list[str]:
    """`headers` maps each file name to its text."""
    places: dict[str, list[str]] = {}
    for name, source in headers.items():
        for number, line in enumerate(source.splitlines(), 1):
            if match := DEFINITION.match(line):
                places.setdefault(match[1], []).append(f"{name}:{number}")
    return [f"{place}: The rule {rule} is already defined at {first}. Choose an unused name."
            for rule, (first, *others) in places.items() for place in others]


def main() -> int:
    headers = {name: (ROOT / name).read_text() for name in project_files("*.h", "*.hpp")}
    found = problems(headers)
    print("\n".join(found) or f"rule names: {len(headers)} headers define no name twice")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())
