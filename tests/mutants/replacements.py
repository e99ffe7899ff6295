#!/usr/bin/python3
"""Reads the mutants of this directory, and applies them to a copy of the source. README.md describes the format.

    replacements.py              check that each replacement matches exactly once
    replacements.py DIRECTORY    also write the source, with a run-time switch for each mutant, to DIRECTORY
"""
import re
import shutil
import subprocess
import sys
from collections import defaultdict
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
SWITCH_HEADER = "base/mutant_switch.h"
SWITCH_TEMPLATE = """\
#pragma once
#include <cstdio>
#include <cstdlib>
#include <cstring>

enum class Mutant { none, %(enumerators)s };

inline const Mutant active_mutant = [] {
  const char* const wanted = std::getenv("HOLDFAST_MUTANT");
  if (wanted == nullptr) return Mutant::none;
  int index = 0;
  const char* const names[] = {"none", %(names)s};
  for (const char* name : names) {
    if (std::strcmp(name, wanted) == 0) return static_cast<Mutant>(index);
    ++index;
  }
  std::fprintf(stderr, "Cannot activate the mutant '%%s': tests/mutants does not define it\\n", wanted);
  std::exit(2);
}();
"""


class MutantError(Exception):
    pass


@dataclass
class Replacement:
    mutant: str
    origin: str  # FILE:LINE of the definition
    path: str
    pattern: str
    text: str


@dataclass
class Mutant:
    name: str
    histories: str  # the stem of its file: the kind of simulated history that catches the mutant
    replacements: list[Replacement] = field(default_factory=list)


def read_mutants(directory: Path = ROOT / "tests/mutants") -> dict[str, Mutant]:
    mutants = {}
    for file in sorted(directory.glob("*.txt")):
        mutant = path = pattern = None
        for number, line in enumerate(file.read_text().splitlines(), 1):
            origin = f"{file.name}:{number}"
            if pattern and line.startswith("  + "):
                mutant.replacements.append(Replacement(mutant.name, f"{file.name}:{number - 1}", path, pattern, line[4:]))
                pattern = None
            elif pattern:
                raise MutantError(f"{origin}: Cannot read the mutant: a '+' line must follow the '-' line")
            elif (heading := re.fullmatch(r"(\w+): .+", line)) and heading[1] not in mutants:
                mutant = mutants[heading[1]] = Mutant(heading[1], file.stem)
                path = None
            elif mutant and line.startswith("  in "):
                path = line[5:]
            elif path and line.startswith("  - ") and line.count("`") == 2:
                pattern = line[4:]
            elif line:
                raise MutantError(f"{origin}: Cannot read the mutant: the line is malformed or repeats a name")
        if pattern:
            raise MutantError(f"{file.name}: Cannot read the last mutant: a '+' line must follow the '-' line")
    if empty := [name for name, mutant in mutants.items() if not mutant.replacements]:
        raise MutantError(f"Cannot read the mutant {empty[0]}: no replacement follows its name")
    return mutants


def locate(replacement: Replacement, source: str) -> tuple[int, int]:
    """Returns the range of the marked text in `source`. White space between tokens is ignored."""
    def tokens(text: str) -> str:
        return r"\s*".join(rf"\b{token}\b" if re.match(r"\w", token) else re.escape(token) for token in re.findall(r"\w+|\S", text))

    before, marked, after = map(tokens, replacement.pattern.split("`"))
    # A statement is inserted directly after the preceding text, so it never becomes part of a comment.
    expression = before + (r"\s*" if before and marked else "") + f"({marked})" + (r"\s*" if after and (before or marked) else "") + after
    matches = list(re.finditer(expression, source))
    if len(matches) != 1:
        raise MutantError(f"{replacement.origin}: Cannot apply the mutant {replacement.mutant}: its text occurs {len(matches)} times in "
                          f"{replacement.path}. Update the '-' line so that it matches once.")
    return matches[0].span(1)


def switch_around(replacement: Replacement, original: str) -> tuple[str, str]:
    """Returns the code to insert before and after the original text, which runs unchanged while the mutant is inactive."""
    is_active = f"::active_mutant == ::Mutant::{replacement.mutant}"
    if not original:
        return f" if ({is_active}) {{ {replacement.text} }} ", ""
    if original.endswith(";"):
        return f"{{ if ({is_active}) {{ {replacement.text} }} else {{ ", " } }"
    return f"({is_active} ? ({replacement.text}) : (", "))"


def mutate(source: str, replacements: list[Replacement]) -> str:
    """Adds the switches to `source`, and keeps its line numbers. Marked texts may be equal or nested."""
    located = sorted(((*locate(replacement, source), replacement) for replacement in replacements),
                     key=lambda item: (item[0], item[0] != item[1], -item[1]))
    opening, closing = defaultdict(str), defaultdict(str)
    for index, (start, end, replacement) in enumerate(located):
        for _, earlier_end, earlier in located[:index]:
            if start < earlier_end < end:
                raise MutantError(f"{replacement.origin}: Cannot apply the mutant {replacement.mutant}: its text partly overlaps {earlier.mutant}")
        prefix, suffix = switch_around(replacement, source[start:end])
        opening[start] += prefix
        closing[end] = suffix + closing[end]
    for position in sorted({*opening, *closing}, reverse=True):
        source = source[:position] + closing[position] + opening[position] + source[position:]
    return f'#include "{SWITCH_HEADER}"\n#line 1\n{source}'


def mutated_files(mutants: dict[str, Mutant], root: Path = ROOT) -> dict[str, str]:
    """Returns the content of each changed or added file. The error lists every file that a mutant no longer matches."""
    by_path = defaultdict(list)
    for mutant in mutants.values():
        for replacement in mutant.replacements:
            by_path[replacement.path].append(replacement)
    files = {SWITCH_HEADER: SWITCH_TEMPLATE % {"enumerators": ", ".join(mutants), "names": ", ".join(f'"{name}"' for name in mutants)}}
    problems = []
    for path, replacements in by_path.items():
        try:
            files[path] = mutate((root / path).read_text(), replacements)
        except FileNotFoundError:
            problems.append(f"{replacements[0].origin}: Cannot apply the mutant {replacements[0].mutant}: {path} does not exist")
        except MutantError as error:
            problems.append(str(error))
    if problems:
        raise MutantError("\n".join(problems))
    return files


def write_copy(changed: dict[str, str], target: Path, root: Path = ROOT) -> None:
    """Updates the copy of the source in `target`. Unchanged files keep their times, so the next build is incremental."""
    listed = subprocess.run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=root, stdout=subprocess.PIPE,
                            text=True, check=True).stdout.split("\0")
    names = {name for name in listed if (root / name).is_file()} | set(changed)
    manifest = target / "copied-files.txt"
    for name in set(manifest.read_text().splitlines() if manifest.exists() else ()) - names:
        (target / name).unlink(missing_ok=True)
    for name in names:
        content = changed[name].encode() if name in changed else (root / name).read_bytes()
        copy = target / name
        if copy.exists() and copy.read_bytes() == content:
            continue
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_bytes(content)
        if name not in changed:
            shutil.copymode(root / name, copy)
    manifest.write_text("\n".join(sorted(names)))


def main() -> None:
    try:
        mutants = read_mutants()
        changed = mutated_files(mutants)
    except MutantError as error:
        sys.exit(str(error))
    if len(sys.argv) > 1:
        write_copy(changed, Path(sys.argv[1]))
    print(f"mutants: all replacements of {len(mutants)} mutants match")


if __name__ == "__main__":
    main()
