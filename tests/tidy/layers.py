#!/usr/bin/python3
"""The dependency rule: base <- proto <- core <- host <- adapters <- main. Fails on an include that points upwards.

The core must stay pure: no system headers, no clocks, threads or randomness of its own (docs/ARCHITECTURE.md).
"""
import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Which prefixes of include paths each part may use, besides its own.
ALLOWED = {
    "base": [],
    "daemon/core": ["base/", "proto/"],
    "daemon/host": ["base/", "proto/", "core/"],
    "daemon/pki": ["base/", "proto/"],
    "daemon/config": ["base/"],
    "daemon/monitor": ["base/", "proto/", "iscsi/", "netaddr/", "fs-hooks/", "gates/", "units/", "resources/", "holdfast/"],
    "daemon/adapters": ["base/", "proto/", "core/", "host/", "pki/", "config/", "iscsi/", "gates/"],
    "daemon/main": ["base/", "proto/", "core/", "host/", "adapters/", "pki/", "config/", "iscsi/", "gates/", "netaddr/"],
    "iscsi": ["base/"],
    "gates": ["base/"],
    "netaddr": ["base/"],
    "fs-hooks": ["base/"],
    "units": ["base/"],
    "resources": ["base/", "iscsi/", "netaddr/", "fs-hooks/", "gates/", "units/", "holdfast/", "monitor/"],
    "client": ["base/", "proto/", "pki/", "config/", "gates/", "holdfast/"],
    "dbus": ["base/", "proto/", "holdfast/", "model/properties/secrets.h"],
    "alerts": ["base/", "proto/", "core/", "holdfast/"],
    "metrics": ["base/", "proto/", "holdfast/"],
    "cli": ["base/", "proto/", "client/", "config/", "pki/", "iscsi/", "fs-hooks/", "gates/", "netaddr/", "holdfast/", "service/quorum_disk/",
            "storage/replica/", "storage/files/", "core/", "alerts/"],
}
OWN = {"base": "base/", "daemon/core": "core/", "daemon/host": "host/", "daemon/pki": "pki/", "daemon/config": "config/",
       "daemon/monitor": "monitor/", "daemon/adapters": "adapters/", "daemon/main": "main/", "iscsi": "iscsi/", "netaddr": "netaddr/",
       "fs-hooks": "fs-hooks/", "gates": "gates/", "units": "units/", "resources": "resources/", "client": "client/", "cli": "cli/", "dbus": "dbus/",
       "metrics": "metrics/", "alerts": "alerts/"}
KNOWN = tuple(sorted({p for ps in ALLOWED.values() for p in ps} | set(OWN.values())))
IMPURE = re.compile(r"#include <(sys/|unistd|thread|mutex|random|condition_variable|atomic|time\.h|ctime|errno|cerrno|"
                    r"unordered_|fcntl|poll|netinet|spdlog|asio)")
#: What the cluster keeps has a type: model/properties/fields.h. A test may write the name, as people do.
READS = re.compile(r"\.(?:get|number|text|list|find|find_value|set|unset|require_\w+)\((?:[^()\"]|\([^()]*\))*\"([A-Z]\w+)\"")
FIELDS = "daemon/model/properties/"
#: <chrono> is there for its calendar; its clocks are not.
CALLS = re.compile(r"\b(getenv|clock_gettime|gettimeofday|rand|std::random_device)\s*\(|\b(system|steady|high_resolution)_clock::now\b")


def fields() -> set[str]:
    """Names of all values that the cluster itself keeps."""
    rows = (ROOT / FIELDS / "rows.inc").read_text()
    state = (ROOT / FIELDS / "fields.h").read_text()
    return set(re.findall(r"^[A-Z]+\(\w+, (\w+),", rows, re.M)) | set(re.findall(r"(\w+)\{\"\1\"\}", state))


def main() -> int:
    problems = []
    known = fields()
    for part, allowed in ALLOWED.items():
        for path in sorted((ROOT / part).rglob("*")):
            if path.suffix not in (".h", ".cc", ".c") or "/tests/" in str(path) or path.name.startswith("test_") or path.name.endswith("_test.cc"):
                continue
            for number, line in enumerate(path.read_text().splitlines(), 1):
                where = f"{path.relative_to(ROOT)}:{number}"
                include = re.match(r'\s*#include "([^"]+)"', line)
                if include and include[1].startswith(KNOWN) and not include[1].startswith((OWN[part], *allowed)):
                    problems.append(f"{where}: {part} may not include {include[1]}")
                if name := READS.search(line):
                    if part.startswith("daemon/") and name[1] in known:
                        problems.append(f"{where}: \"{name[1]}\" has a type: model/properties/fields.h")
                if part == "daemon/core" and IMPURE.match(line) and "_doc_main" not in path.name:
                    problems.append(f"{where}: the core is pure, but this is {line.strip()}")
                if re.search(r"\b(if|while) \([^;]*co_await[^;]*\{$|(&&|\|\||\?) co_await", line):
                    problems.append(f"{where}: GCC 12 makes wrong code of an await in a condition: give its result a name")
                if "remove_all(" in line:
                    problems.append(f"{where}: remove_all() crosses mount points. Use remove_tree() of base/io/file_io.h")
                if part == "daemon/core" and CALLS.search(line):
                    problems.append(f"{where}: the core is pure, but calls {line.strip()}")
    print("\n".join(problems) if problems else "layers: no include points upwards, and the core is pure")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
