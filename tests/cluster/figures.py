"""What the sections of the benchmark share: how a figure is taken and told."""
from __future__ import annotations

import dataclasses
import json
import os
import pathlib
import re
import statistics
import time

from hfcluster import BUILD, Cluster, Failure, Node

FIGURES: dict[str, dict] = {}
#: The times of two clusters in one run count as equal up to this ratio.
EQUAL_TIME_RATIO = 1.05


def report(section: str, **values) -> None:
    FIGURES.setdefault(section, {}).update(values)
    print(f"{section:11} " + "  ".join(f"{k}={v}" for k, v in values.items()), flush=True)


def load(node: Node, *argv: object) -> dict:
    done = node.exec(str(BUILD / "tests/update_load"), *(str(a) for a in argv), timeout=300)
    return json.loads(done.stdout) if done.stdout else {}


def process_ms() -> float:
    """The median time to start an empty program and wait for it."""
    times = []
    for _ in range(500):
        began = time.perf_counter()
        os.waitpid(os.posix_spawn("/bin/true", ["true"], {}), 0)
        times.append(time.perf_counter() - began)
    return statistics.median(times) * 1000


def lun_write_ms() -> float:
    """The median time of a durable write to the kind of LUN that the clusters use."""
    with Cluster(1, start=False) as c:
        return load(c.nodes[0], "lun", c.target.url, 2000)["p50_us"] / 1000


BASELINES = {"process": process_ms, "lun_write": lun_write_ms}


@dataclasses.dataclass
class Limit:
    """A median may exceed the cluster's configured waits by `ratio_max` times a baseline, which is measured beside it."""

    ratio_max: float
    baseline: str
    waits_ms: float = 0

    def compare(self, median_ms: float) -> dict:
        baseline_ms = BASELINES[self.baseline]()
        ratio = max(0, median_ms - self.waits_ms) / baseline_ms
        return {f"{self.baseline}_ms": round(baseline_ms, 3), "waits_ms": self.waits_ms, "ratio": round(ratio, 1), "ratio_max": self.ratio_max,
                "bar_ms": round(self.waits_ms + self.ratio_max * baseline_ms), "held": ratio <= self.ratio_max}


def spread(name: str, seconds: list[float], limit: Limit | None = None) -> dict:
    ms = sorted(round(s * 1000, 1) for s in seconds)
    median = statistics.median(ms)
    return {"n": len(ms), f"{name}_median_ms": round(median, 1), f"{name}_worst_ms": ms[-1], **(limit.compare(median) if limit else {})}


def must(condition: bool, text: str) -> None:
    if not condition:
        raise Failure(text)


def page_frames(pid: int) -> set[int]:
    """The pages of memory that a process has resident: proc_pid_pagemap(5)."""
    frames: set[int] = set()
    page = os.sysconf("SC_PAGE_SIZE")
    with open(f"/proc/{pid}/pagemap", "rb", buffering=0) as pages:
        for begin, end in re.findall(r"(?m)^(\w+)-(\w+) r", pathlib.Path(f"/proc/{pid}/maps").read_text()):
            entries = os.pread(pages.fileno(), (int(end, 16) - int(begin, 16)) // page * 8, int(begin, 16) // page * 8)
            frames.update(entry & (1 << 55) - 1 for entry in memoryview(entries).cast("Q") if entry >> 63)
    return frames


def cpu_time(pids: list[int]) -> float:
    """Seconds that these processes have computed, by the clocks of clock_getcpuclockid(3), which Python lacks."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids)


def idle_cost(c: Cluster, owner: Node, seconds: int) -> dict:
    """CPU time and resident memory of service and monitors of a node. The sum of their RSS has the libraries twice, `distinct` each page once."""
    def resident(pid: int) -> float:
        return int(re.search(r"VmRSS:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1024

    pids = {n.name: [n.process.pid, *n.monitor_pids()] for n in c.nodes}
    before = {name: cpu_time(these) for name, these in pids.items()}
    time.sleep(seconds)
    cpu = {name: (cpu_time(these) - before[name]) / seconds * 100 for name, these in pids.items()}
    memory = {name: sum(resident(p) for p in these) for name, these in pids.items()}
    distinct = max(len(set().union(*map(page_frames, these))) for these in pids.values()) * os.sysconf("SC_PAGE_SIZE") / 2**20
    worst_cpu, worst_memory = max(cpu.values()), max(memory.values())
    return {"seconds": seconds, "owner_cpu_percent": round(cpu[owner.name], 2), "worst_cpu_percent": round(worst_cpu, 2),
            "total_cpu_percent": round(sum(cpu.values()), 2), "worst_rss_mib": round(worst_memory, 1), "worst_distinct_mib": round(distinct, 1)}
