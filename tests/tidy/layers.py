#!/usr/bin/python3
"""Checks the structure that docs/ARCHITECTURE.md describes: layers, cycles, directory sizes and the purity of the core."""
import collections
import graphlib
import pathlib
import re
import sys

from lint_scope import ROOT, project_files

FILES_PER_DIRECTORY = 25
# The components that each component may include, besides itself and base. Paths are relative to daemon/ where that applies.
ALLOWED = {
    "base": "",
    "kmod": "",
    "iscsi": "kmod",
    "netaddr": "",
    "fs-hooks": "kmod",
    "config": "",
    "pki": "proto",
    "proto": "",
    "witness": "proto config pki iscsi/scsi",
    "model": "proto",
    "core": "proto model",
    "journal": "proto",
    "storage": "proto model config pki witness/client iscsi core/log",
    "client": "proto model config pki iscsi/block",
    "resources": "kmod iscsi netaddr fs-hooks",
    "monitor": "proto resources/sdk",
    "ops": "proto model config pki storage client",
    "check": "proto model config storage journal client ops iscsi netaddr fs-hooks monitor resources/sdk resources/physical-disk",
    "service": "proto model core config pki witness/client storage journal check/node kmod iscsi netaddr",
    "main": "config pki witness journal service monitor check/probes",
    "frontends": "proto model config pki witness/client storage client ops check kmod iscsi netaddr fs-hooks resources/ocf-agent",
}
INCLUDE_DIRECTORIES = ("", "daemon", "daemon/client/include", "daemon/resources/sdk/include", "daemon/resources/sdk/cxx")
IMPURE = re.compile(r"#include <(sys/|unistd|thread|mutex|random|condition_variable|atomic|time\.h|ctime|errno|cerrno|"
                    r"unordered_|fcntl|poll|netinet|spdlog|asio)")
#: What the cluster keeps has a type: model/properties/fields.h. A test may write the name, as people do.
READS = re.compile(r"\.(?:get|number|text|list|find|find_value|set|unset|require_\w+)\((?:[^()\"]|\([^()]*\))*\"([A-Z]\w+)\"")
FIELDS = "daemon/model/properties/"
#: <chrono> is there for its calendar; its clocks are not.
CALLS = re.compile(r"\b(getenv|clock_gettime|gettimeofday|rand|std::random_device)\s*\(|\b(system|steady|high_resolution)_clock::now\b")


def fields() -> set[str]:
    """Names of all values that the cluster itself keeps."""
    rows = "".join(path.read_text() for path in (ROOT / FIELDS / "rows.inc", *ROOT.glob("daemon/resources/*/type.inc")))
    state = (ROOT / FIELDS / "fields.h").read_text()
    return set(re.findall(r"^[A-Z]+\(\w+, (\w+),", rows, re.M)) | set(re.findall(r"(\w+)\{\"\1\"\}", state))


def includes(path: pathlib.Path) -> list[pathlib.Path]:
    """Returns the project files that a source includes."""
    names = [name.replace(".pb.h", ".proto") for name in re.findall(r'^#include "(.+)"', (ROOT / path).read_text(), re.M)]
    candidates = (pathlib.Path(directory, name) for name in names for directory in INCLUDE_DIRECTORIES)
    return [candidate for candidate in candidates if (ROOT / candidate).exists()]


def component(path: pathlib.Path) -> str:
    return str(path).removeprefix("daemon/").split("/")[0]


def structure_problems(sources: list[pathlib.Path]) -> list[str]:
    sizes = collections.Counter(path.parent for path in sources)
    problems = [f"{directory} has {size} sources. Split it." for directory, size in sizes.items() if size > FILES_PER_DIRECTORY]
    graph: graphlib.TopologicalSorter[str] = graphlib.TopologicalSorter()
    for path in sources:
        allowed = tuple(f"{name}/" for name in ("base", component(path), *ALLOWED[component(path)].split()))
        for header in includes(path):
            if not str(header).removeprefix("daemon/").startswith(allowed):
                problems.append(f"{path}: {component(path)} may not include {header}")
            # Compare siblings: the subdirectories of the common ancestor, and the files directly in it.
            user, used = (*path.parent.parts, "*"), (*header.parent.parts, "*")
            if depth := next((i for i, (a, b) in enumerate(zip(user, used), 1) if a != b), 0):
                graph.add("/".join(user[:depth]), "/".join(used[:depth]))
    try:
        graph.prepare()
    except graphlib.CycleError as error:
        problems.append("These directories include each other: " + " <- ".join(error.args[1]))
    return problems


def line_problem(path: pathlib.Path, line: str, known_fields: set[str], type_names: re.Pattern[str]) -> str:
    part = component(path)
    if (name := READS.search(line)) and name[1] in known_fields and part in ("core", "model", "service", "storage"):
        return f'"{name[1]}" has a type: model/properties/fields.h'
    if part in ("core", "model") and (IMPURE.match(line) or CALLS.search(line)) and "_doc_main" not in path.name:
        return f"{part} is pure, but this is {line.strip()}"
    if "remove_all(" in line:
        return "remove_all() crosses mount points. Use remove_tree() of base/io/file_io.h"
    if "std::condition_variable" in line.split("//")[0]:
        return "Its timeouts can depend on the wall clock. Use base/threads/steady_condition.h"
    if part != "resources" and type_names.search(line.split("//")[0]):
        return "Use a trait of the resource type, or its constant type_name"
    if part != "base" and re.search(r"\b(v?fork|clone|posix_spawnp?|popen|system)\(", line.split("//")[0]):
        return "Start processes with base/process/child.h"
    return ""


def main() -> int:
    files = [pathlib.Path(name) for name in project_files("*.cc", "*.h", "*.c")]
    sources = [path for path in files if "tests" not in path.parts and path.parts[0] != "packaging"]
    problems = structure_problems(sources)
    problems += [f"{path}: move the test into tests/ of its component" for path in sources if path.name.endswith("_test.cc")]
    known_fields = fields()
    type_names = re.compile("|".join(f'"{path.parent.name}"' for path in ROOT.glob("daemon/resources/*/type.inc")))
    for path in sources:
        for number, line in enumerate((ROOT / path).read_text().splitlines(), 1):
            if problem := line_problem(path, line, known_fields, type_names):
                problems.append(f"{path}:{number}: {problem}")
    print("\n".join(problems) if problems else "layers: no include points upwards, there is no cycle, and the core is pure")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
