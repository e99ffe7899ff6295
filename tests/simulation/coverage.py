#!/usr/bin/python3
"""Measures how much of the simulated product code the scenarios, scripts and random histories reach. `./run test coverage` builds and runs it.

    coverage.py [--histories N] [--jobs N] [--list FILE]
    coverage.py --reuse [--list FILE]              evaluate the profile of the last run again
    coverage.py --check-rules                      only validate AREAS, NOT_SIMULATED and unreached.txt, without a build

Counts the lines, and both outcomes of each condition, except assertions. --list writes the lines that were not reached.
Fails if an area is below its limits, or if a function was never called and unreached.txt does not name it.
"""
import argparse
import os
import re
import subprocess
import sys
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/coverage"
PROGRAM = BUILD / "bin/holdfast-sim"
PROFILE = BUILD / "profiles/all.profdata"


@dataclass(frozen=True)
class Area:
    name: str
    lines_min: int  # percent
    branches_min: int  # percent
    paths: tuple[str, ...]


#: The product code that the simulation is meant to run. Code that makes system calls or reads the user's files has other tests.
AREAS = (
    Area("protocols", 95, 85, tuple(
        f"daemon/core/{name}" for name in ("connectivity", "failover", "fencing", "log", "membership", "quorum", "update"))),
    # These areas do not reach 95 % and 85 %, because histories seldom send invalid input or get malformed answers. Their limits are
    # about two points below the measured values, and only detect a loss. Raise them when the coverage grows.
    Area("requests", 87, 81, tuple(f"daemon/core/{name}" for name in ("checkpoint", "cluster", "reports", "commands", "waits", "explain", "status"))),
    Area("model", 84, 73, tuple(
        f"daemon/model/{name}" for name in ("database", "fencing", "lun", "mirror", "relations", "schema", "state", "configuration/rebuild.cc"))),
    Area("runtime", 85, 77, (
        *(f"daemon/service/{name}" for name in ("runtime", "monitors/pool", "quorum_disk/lun_executor.cc", "quorum_disk/shared_host_guard.cc")),
        *(f"daemon/monitor/runtime/{name}.cc"
          for name in ("monitor", "resource", "resource_checks", "resource_end", "start_queue", "watchdog_feeder")))),
    Area("storage", 80, 65, (
        *(f"daemon/resources/physical-disk/{name}.cc" for name in ("acquire", "retry")),
        *(f"iscsi/{name}.cc" for name in ("scsi/scsi_lun", "scsi/paths_lun", "scsi/reset", "nvme/nvme_lun", "nvme/host_fence", "nvme/victims")))),
)
#: The files in these areas that the simulation is not meant to run.
NOT_SIMULATED = (
    # These write explanations for people, and decide nothing. explain_test.cc checks the text.
    "daemon/core/explain/explain.cc",
    "daemon/core/explain/explain_relations.cc",
    # The copy of the database for the API thread. Simulated clients ask the core directly. See read_model_test.cc.
    "daemon/core/cluster/read_model.cc",
    # Parses and prints placement questions, and decides nothing. See placement_test.cc.
    "daemon/core/failover/placement/placement_text.cc",
)
UNIT_TEST = re.compile(r"_test\.cc$|/tests/")
PRESETS = ("--administrator", "--policy", "--daily", "--network", "--relations", "--fencing", "--mirror", "--nvme", "--witnesses")
NEVER = re.compile(r"HOLDFAST_ASSERT|__builtin_unreachable")


@dataclass
class FileProfile:
    lines: dict[int, int] = field(default_factory=dict)  # line: executions
    branches: dict[int, list[int]] = field(default_factory=lambda: defaultdict(list))  # line: executions of each outcome
    functions: dict[int, list[tuple[str, int]]] = field(default_factory=lambda: defaultdict(list))  # line: (symbol, calls) of each instance


def files_of(names: tuple[str, ...]) -> list[str]:
    paths = [path for name in names for path in (ROOT / name, *(ROOT / name).rglob("*")) if path.suffix in (".cc", ".h")]
    return sorted(name for path in paths if not UNIT_TEST.search(name := str(path.relative_to(ROOT))) and name not in NOT_SIMULATED)


def read_excuses() -> set[tuple[str, str]]:
    """Returns the (file, function) pairs of unreached.txt. Exits if a path or a function no longer exists."""
    for name in (*NOT_SIMULATED, *(path for area in AREAS for path in area.paths)):
        if not (ROOT / name).exists():
            sys.exit(f"Cannot measure the coverage: {name} does not exist. Update coverage.py.")
    measured = {name for area in AREAS for name in files_of(area.paths)}
    if unassigned := sorted(set(files_of(("daemon/core",))) - measured):
        sys.exit(f"Cannot measure the coverage: {unassigned[0]} is in no area. Add its directory to AREAS in coverage.py.")
    excuses = set()
    for number, line in enumerate((Path(__file__).parent / "unreached.txt").read_text().splitlines(), 1):
        if not line or line.startswith("#"):
            continue
        problem = f"Cannot use line {number} of unreached.txt"
        if not (rule := re.fullmatch(r"(\S+) \| ([\w ]+) \| \S.*", line)):
            sys.exit(f"{problem}: it does not have the form FILE | FUNCTION… | REASON")
        if rule[1] not in measured:
            sys.exit(f"{problem}: {rule[1]} is not a measured file. Update or remove the line.")
        for function in rule[2].split():
            if not re.search(rf"\b{function}\(", (ROOT / rule[1]).read_text()):
                sys.exit(f"{problem}: {rule[1]} has no function {function}. Update or remove the line.")
            excuses.add((rule[1], function))
    return excuses


def play(histories: int, jobs: int) -> None:
    """Writes PROFILE. A violation only shows in the output, because other tests check the histories. Exits on a crash, which loses a profile."""
    PROFILE.parent.mkdir(exist_ok=True)
    for old in PROFILE.parent.iterdir():
        old.unlink()
    runs = [["--mixed", "--expected", ROOT / "tests/expected_failures", "--count", str(histories // 2)], ["--count", str(histories // 2)],
            ["--scenario", ROOT / "tests/simulation/scenarios"], *([preset, "--count", str(histories // 10)] for preset in PRESETS),
            *(["--script", script] for script in sorted((ROOT / "tests/simulation/scripts").glob("*.sim")))]
    environment = dict(os.environ, LLVM_PROFILE_FILE=str(PROFILE.parent / "%m.profraw"))  # With %m, all runs add to one file.

    def run(options):
        return subprocess.run([PROGRAM, *options, "--no-shrink"], stdin=subprocess.DEVNULL, capture_output=True, text=True, env=environment)

    with ThreadPoolExecutor(jobs) as pool:
        for done in pool.map(run, runs):
            command = " ".join(map(str, done.args))
            if done.returncode not in (0, 1):
                sys.exit(f"Cannot measure the coverage: {command} exited with status {done.returncode}: {done.stderr[-300:]}")
            print(command, *re.findall(r"(?m)^seed \d+: .*", done.stdout), done.stdout.splitlines()[-1], sep="\n    ", flush=True)
    subprocess.run(["llvm-profdata-22", "merge", "-o", PROFILE, *PROFILE.parent.glob("*.profraw")], check=True)


def measure(area: Area) -> dict[str, FileProfile]:
    sources = [ROOT / name for name in files_of(area.paths)]
    done = subprocess.run(["llvm-cov-22", "export", "-format=lcov", f"-instr-profile={PROFILE}", PROGRAM, *sources],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True)
    files, starts = {}, {}
    for record in done.stdout.splitlines():
        kind, _, rest = record.partition(":")
        values = rest.split(",")
        if kind == "SF":
            file = files[str(Path(rest).relative_to(ROOT))] = FileProfile()
        elif kind == "FN":
            starts[values[1]] = int(values[0])
        elif kind == "FNDA":
            file.functions[starts[values[1]]].append((values[1].rpartition(":")[2], int(values[0])))
        elif kind == "DA":
            file.lines[int(values[0])] = int(values[1])
        elif kind == "BRDA":
            file.branches[int(values[0])].append(0 if values[3] == "-" else int(values[3]))
    return files


def uncalled_functions(file: FileProfile) -> set[str]:
    """Returns unqualified names. Lambdas and operators have no name, and count only as lines."""
    symbols = [instances[0][0] for instances in file.functions.values() if not any(calls for _, calls in instances)]
    names = subprocess.run(["c++filt", "--no-params"], input="\n".join(symbols), capture_output=True, text=True, check=True).stdout
    return {re.findall(r"\w+", re.sub(r"\[abi:\w+\]|<.*>", "", name))[-1] for name in names.splitlines() if "::operator" not in name}


@dataclass
class Counts:
    lines: int = 0
    lines_reached: int = 0
    branches: int = 0
    branches_reached: int = 0

    def add(self, executions: int, branches: list[int]) -> None:
        self.lines += 1
        self.lines_reached += executions > 0
        self.branches += len(branches)
        self.branches_reached += len(branches) - branches.count(0)

    def __str__(self) -> str:
        def share(part, whole):
            return (f"{100 * part / whole:5.1f} %" if whole else "   -   ") + f" of {whole:5}"
        return f"lines {share(self.lines_reached, self.lines)}   branches {share(self.branches_reached, self.branches)}"

    def meets(self, area: Area) -> bool:
        return 0 < area.lines_min * self.lines <= 100 * self.lines_reached and area.branches_min * self.branches <= 100 * self.branches_reached


def main():
    options = argparse.ArgumentParser()
    options.add_argument("--histories", type=int, default=1000)
    options.add_argument("--jobs", type=int, default=2)
    options.add_argument("--list", type=Path)
    options.add_argument("--reuse", action="store_true")
    options.add_argument("--check-rules", action="store_true")
    o = options.parse_args()
    excuses = read_excuses()
    if o.check_rules:
        return 0
    if not (PROFILE if o.reuse else PROGRAM).exists():
        sys.exit(f"Cannot measure the coverage: {PROFILE if o.reuse else PROGRAM} does not exist. Run: ./run test coverage")
    if not o.reuse:
        play(o.histories, o.jobs)
    totals, uncalled, unreached = {area: Counts() for area in AREAS}, set(), []
    for area, total in totals.items():
        for name, file in sorted(measure(area).items()):
            counts = Counts()
            for number, source in enumerate((ROOT / name).read_text().splitlines(), 1):
                if number not in file.lines or NEVER.search(source):
                    continue
                executions, branches = file.lines[number], file.branches[number]
                counts.add(executions, branches)
                total.add(executions, branches)
                if not executions or not all(branches):
                    gap = f"{branches.count(0)} of {len(branches)} branches" if executions else "never"
                    unreached.append(f"{name}:{number}: {gap}: {source.strip()}\n")
            uncalled |= {(name, function) for function in uncalled_functions(file)}
            print(f"{name:60} {counts}")
    if o.list:
        o.list.write_text("".join(unreached))
    for name, function in sorted(excuses - uncalled):
        print(f"{name}: {function}() was called. Remove it from unreached.txt, unless histories reach it only rarely.")
    for name, function in sorted(uncalled - excuses):
        print(f"FAILED: {name}: {function}() was never called. Reach it with a history, or give the reason in unreached.txt.")
    for area, total in totals.items():
        print(f"{area.name:10} {total}   limits {area.lines_min} % and {area.branches_min} %" + ("" if total.meets(area) else "   FAILED"))
    print(f"{len(uncalled)} functions were never called, {len(uncalled - excuses)} of them without a reason in unreached.txt")
    return 0 if uncalled <= excuses and all(total.meets(area) for area, total in totals.items()) else 1


if __name__ == "__main__":
    sys.exit(main())
