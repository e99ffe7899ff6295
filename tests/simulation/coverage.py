#!/usr/bin/python3
"""Measures how much of the simulated product code the scenarios and random histories reach. `./run test coverage` builds and runs it.

    coverage.py [--histories N] [--list FILE]
    coverage.py --check-rules                      only validate unreached.txt, without a build

Counts the lines in SIMULATED, and both outcomes of each condition, except assertions. --list writes the lines that were not
reached. Fails if the coverage is too low, or if unreached.txt gives no reason for such a line.
"""
import argparse
import os
import re
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/coverage"
PROFILES = BUILD / "profiles"
#: The product code that the simulation is meant to run. Code that makes system calls or reads the user's files has other tests.
SIMULATED = (
    "daemon/core",
    *(f"daemon/model/{name}" for name in ("database", "fencing", "lun", "relations", "schema", "state", "time", "configuration/rebuild.cc")),
    *(f"daemon/service/{name}" for name in ("runtime", "monitors/pool", "quorum_disk/lun_executor.cc", "quorum_disk/shared_host_guard.cc")),
    *(f"daemon/monitor/runtime/{name}.cc" for name in ("monitor", "resource", "resource_checks", "resource_end", "start_queue", "watchdog_feeder")),
    *(f"daemon/resources/physical-disk/{name}.cc" for name in ("acquire", "host_fence", "retry")),
    *(f"iscsi/{name}.cc" for name in ("scsi/scsi_lun", "scsi/paths_lun", "scsi/reset", "nvme/nvme_lun")),
)
UNIT_TEST = re.compile(r"_test\.cc$|/tests/")
#: The options of holdfast-sim for the other kinds of history.
KINDS = ("--administrator", "--policy", "--daily", "--network", "--relations", "--fencing", "--nvme")
NEVER = re.compile(r"HOLDFAST_ASSERT|__builtin_unreachable")


def play(histories):
    """The profile of the scenarios, the comparison with the model, and random histories."""
    PROFILES.mkdir(exist_ok=True)
    for old in PROFILES.iterdir():
        old.unlink()
    program = BUILD / "bin/holdfast-sim"
    half = str(histories // 2)
    runs = [["--scenario", ROOT / "tests/simulation/scenarios"], ["--seed", "1", "--count", half],
            ["--mixed", "--expected", ROOT / "tests/expected_failures", "--no-shrink", "--seed", "1", "--count", half]]
    runs += [["--seed", "1", "--count", str(histories // 10), kind] for kind in KINDS]
    environment = dict(os.environ, LLVM_PROFILE_FILE=str(PROFILES / "%p.profraw"))
    with ThreadPoolExecutor(2) as pool:
        for done in pool.map(lambda what: subprocess.run([program, *what], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                                                         env=environment), runs):
            print(done.stdout.strip().splitlines()[-1] if done.stdout else done.stderr[-300:], flush=True)
    merged = PROFILES / "all.profdata"
    subprocess.run(["llvm-profdata", "merge", "-o", merged, *PROFILES.glob("*.profraw")], check=True)
    return merged


def measure(profile):
    """{file: {line: (count, [count of each branch])}}"""
    done = subprocess.run(["llvm-cov", "export", "-format=lcov", f"-instr-profile={profile}", BUILD / "bin/holdfast-sim",
                           *(ROOT / name for name in SIMULATED)],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, check=True)
    files, lines = {}, {}
    for record in done.stdout.splitlines():
        kind, _, rest = record.partition(":")
        if kind == "SF":
            name = str(Path(rest).relative_to(ROOT))
            lines = {} if UNIT_TEST.search(name) else files.setdefault(name, {})
        elif kind == "DA":
            number, count = map(int, rest.split(",")[:2])
            lines.setdefault(number, [0, []])[0] = count
        elif kind == "BRDA":
            number, _, _, count = rest.split(",")
            lines.setdefault(int(number), [0, []])[1].append(0 if count == "-" else int(count))
    return files


def reasons():
    """Returns [(file, source, why)]. Exits if a rule excuses a whole directory, or matches no simulated file."""
    if missing := [name for name in SIMULATED if not (ROOT / name).exists()]:
        sys.exit(f"Cannot measure {missing[0]}: the path does not exist. Update SIMULATED in coverage.py.")
    paths = [path for name in SIMULATED for path in (ROOT / name, *(ROOT / name).rglob("*")) if path.suffix in (".cc", ".h")]
    names = [name for path in paths if not UNIT_TEST.search(name := str(path.relative_to(ROOT)))]
    rules = []
    for line in (Path(__file__).parent / "unreached.txt").read_text().splitlines():
        if line and not line.startswith("#"):
            file, rest = line.split(" | ", 1)
            source, why = rest.rsplit(" | ", 1)
            matching = [name for name in names if re.search(file, name)]
            if not matching:
                sys.exit(f"Cannot use the rule for '{file}' in unreached.txt: it matches no simulated file. Update or remove the rule.")
            if len(matching) > 1 and re.search(source, "any_statement();"):
                sys.exit(f"Cannot use the rule for '{file}' in unreached.txt: it excuses every line of {len(matching)} files. Name one file.")
            rules.append((re.compile(file), re.compile(source), why))
    return rules


def share(part: int, whole: int) -> str:
    return f"{100 * part / whole:5.1f} %" if whole else "   -   "


def main():
    options = argparse.ArgumentParser()
    options.add_argument("--histories", type=int, default=2000)
    options.add_argument("--list", type=Path)
    options.add_argument("--check-rules", action="store_true")
    o = options.parse_args()
    rules = reasons()
    if o.check_rules:
        return 0
    if not (BUILD / "bin/holdfast-sim").exists():
        sys.exit("coverage: there is no build: cmake --preset coverage && cmake --build --preset coverage")
    profile = play(o.histories)
    totals, unreached = [0, 0, 0, 0], []
    for name, lines in sorted(measure(profile).items()):
        text = (ROOT / name).read_text().splitlines()
        found = [0, 0, 0, 0]
        for number, (count, branches) in sorted(lines.items()):
            source = text[number - 1].strip() if number <= len(text) else ""
            if NEVER.search(source):
                continue
            found[1] += 1
            found[0] += count > 0
            found[3] += len(branches)
            found[2] += sum(1 for taken in branches if taken)
            if not count:
                unreached.append(f"{name}:{number}: never: {source}")
            elif not all(branches):
                never = branches.count(0)
                unreached.append(f"{name}:{number}: {never} of {len(branches)} branches: {source}")
        totals = [a + b for a, b in zip(totals, found)]
        print(f"{name:60} lines {share(found[0], found[1])} of {found[1]:4}   branches {share(found[2], found[3])} of {found[3]:4}")
    print(f"all files: {100 * totals[0] / totals[1]:.1f} % of {totals[1]} lines, {100 * totals[2] / totals[3]:.1f} % of {totals[3]} branches")
    unexplained, told = 0, []
    for entry in unreached:
        name, _, _, source = entry.split(":", 3)
        why = next((why for file, text, why in rules if file.search(name) and text.search(source.strip())), None)
        unexplained += why is None
        told.append(f"{entry}\n    {why or 'NO REASON IS GIVEN'}")
    if o.list:
        o.list.write_text("\n".join(told) + "\n")
    print(f"{len(unreached)} lines with something that was not reached, {unexplained} of them without a reason in unreached.txt")
    return 0 if totals[0] >= 0.95 * totals[1] and totals[2] >= 0.85 * totals[3] and not unexplained else 1


if __name__ == "__main__":
    sys.exit(main())
