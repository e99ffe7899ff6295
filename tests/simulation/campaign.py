#!/usr/bin/python3
"""Mixed histories on every core, for hours: campaign.py [--histories N] [--minutes N] [--seed FIRST] [--nodes N] [--program FILE]

Ends when so many were played, or so much time has passed. Names each seed that failed; `holdfast-sim --mixed --seed N` shows it.
"""
import argparse
import os
import re
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BATCH = 100
BATCH_MAX_S = 1800  # a history that does not end is a failure too


def main():
    options = argparse.ArgumentParser()
    options.add_argument("--histories", type=int, default=200_000)
    options.add_argument("--minutes", type=float, default=float("inf"))
    options.add_argument("--seed", type=int, default=int(time.time()) * 1000)
    options.add_argument("--nodes", type=int, help="of each cluster; without it each seed draws a size")
    options.add_argument("--program", type=Path, default=ROOT / "build/campaign/bin/holdfast-sim")
    o = options.parse_args()
    end = time.monotonic() + o.minutes * 60
    print(f"seeds from {o.seed}", flush=True)
    total, failures = [0, 0.0, 0.0], []

    def play(first):
        if time.monotonic() >= end:
            return
        command = [o.program, "--mixed", "--expected", ROOT / "tests/expected_failures", "--seed", str(first), "--count", str(BATCH), "--no-shrink",
                   *(["--nodes", str(o.nodes)] if o.nodes else [])]
        try:
            done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace", timeout=BATCH_MAX_S)
            text, found = done.stdout, re.search(r"(\d+) histories from seed \d+: \d+ failed; (\d+) simulated s in ([\d.]+) s", done.stdout)
            why = done.stderr.strip()[-300:]
        except subprocess.TimeoutExpired:
            text, found, why = "", None, f"did not end within {BATCH_MAX_S} s"
        failed = re.findall(r"^seed \d+: .*", text, re.MULTILINE)
        if not found:
            failed.append(f"seeds {first} to {first + BATCH - 1}: {why}")
        for line in failed:
            print(line, flush=True)
        failures.extend(failed)
        for i, value in enumerate(found.groups() if found else ()):
            total[i] += float(value)
        if found and first % (20 * BATCH) == o.seed % (20 * BATCH):
            print(f"{total[0]:.0f} histories, {len(failures)} failed", flush=True)

    with ThreadPoolExecutor(os.cpu_count()) as pool:
        list(pool.map(play, range(o.seed, o.seed + o.histories, BATCH)))
    print(f"{total[0]:.0f} histories, {len(failures)} failed; {total[1]:.0f} simulated s, {total[1] / max(total[2], 1):.0f} a second of a core")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
