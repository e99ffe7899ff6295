#!/usr/bin/python3
"""Measures the cost of the mirror gate: direct writes through the gate and to the array below it, in turns.

    HOLDFAST_STAGE=DIRECTORY bench_mirror.py        DIRECTORY has the installed product
"""
from __future__ import annotations

import os
import re
import statistics
from pathlib import Path

from holdfast_lab import Lab
from holdfast_lab.mirror import MirrorPair

ROUNDS = 15
LOADS = {"4 KiB": ("4k", 400), "1 MiB": ("1M", 24)}


def measure(cluster: MirrorPair) -> None:
    """Destroys the file system of the group."""
    owner = cluster.wait_owner(cluster.witness, "twin")
    cluster.holdfast("resource offline twin-fs")
    array = owner.check("grep -o ^md[0-9]* /proc/mdstat").strip()
    devices = ["/dev/" + owner.check(f"ls /sys/block/{array}/holders").strip(), f"/dev/{array}"]
    for load, (size, count) in LOADS.items():
        seconds: dict[str, list[float]] = {device: [] for device in devices}
        for number in range(ROUNDS):
            for device in devices[::-1] if number % 2 else devices:
                output = owner.check(f"dd if=/dev/zero of={device} bs={size} count={count} oflag=direct 2>&1", timeout=120)
                seconds[device].append(float(re.findall(r"([\d.]+) s,", output)[0]))
        gate, plain = (count / statistics.median(seconds[device]) for device in devices)
        print(f"{load}: {gate:.1f} writes/s with the gate, {plain:.1f} without ({gate / plain - 1:+.1%}), median of {ROUNDS}", flush=True)


def main() -> None:
    with Lab(nodes=2, luns=(64, 48, 48), product=Path(os.environ["HOLDFAST_STAGE"])) as lab:
        cluster = MirrorPair(lab.start(), 1, 2)
        cluster.prepare_nodes()
        cluster.form()
        cluster.make_mirror()
        measure(cluster)


if __name__ == "__main__":
    main()
