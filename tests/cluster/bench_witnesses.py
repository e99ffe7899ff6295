"""The sections of the benchmark for the default witnesses: both nodes and a LUN."""
from __future__ import annotations

import contextlib
import statistics
import time

from default_witnesses import DefaultPair
from figures import cpu_time, report, spread
from hfcluster import Cluster, boot_now
from releases import LATEST, compared_builds
from scenario import make_group, online_on

SYNC_MS = 200
DAY = 86_400
SUFFIXES = "", f"-{LATEST}"


def slow_witness(rounds: int) -> None:
    """Power cuts of n1 while each sync of the witness on n2 takes 200 ms. n2 has a healthy group of its own."""
    with compared_builds() as builds:
        for suffix, each in zip(SUFFIXES, builds):
            with DefaultPair(builds=each, control_groups=True) as c:
                n1, n2 = c.nodes
                for name, quorum_owner, margin_ms, suspended_max in ("", n1, 300, 0.4), ("-member", n2, 300, 0.4), ("-margin", n1, 800, 0.1):
                    n1.cli("cluster", "set", f"LeaseMarginMs={margin_ms}")
                    cuts = [c.fail_over(quorum_owner, SYNC_MS) for _ in range(rounds)]
                    seconds, suspended = [cut.seconds for cut in cuts], [cut.suspended_seconds for cut in cuts]
                    figures = spread("failover", seconds) | spread("suspended", suspended)
                    # An owner that survives also syncs its disk heartbeats before it detects the failure.
                    if quorum_owner is n1:
                        figures["syncs_worst"] = max(cut.syncs for cut in cuts)
                    if not suffix:
                        is_quick = statistics.median(seconds) <= 2.5 and statistics.median(suspended) <= suspended_max
                        figures["held"] = is_quick and figures.get("syncs_worst", 0) <= 6
                    report(f"slow-witness{name}{suffix}", **figures)


def counters(c: Cluster) -> tuple[float, int]:
    """The CPU time of holdfastd and the witness on n1, and the bytes that n1 has exchanged on the cluster networks."""
    n1 = c.nodes[0]
    pids = [n1.process.pid, *([n1.witness.process.pid] if isinstance(c, DefaultPair) else [])]
    return cpu_time(pids), sum(map(int, n1.sh("cat /sys/class/net/[ab]/statistics/[rt]x_bytes").split()))


def idle_witnesses(seconds: int) -> None:
    """An idle pair with one group, beside a pair with one LUN. n1 owns the quorum and the group."""
    with compared_builds() as builds, contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(c) for each in builds for c in (Cluster(2, builds=each), DefaultPair(builds=each))]
        for c in clusters:
            n1 = c.nodes[0]
            make_group(c, "web", 100)
            if online_on(c, "web", n1) != n1.name:
                n1.cli("group", "move", "web", n1.name, timeout=60)
            if n1.status()["quorum"]["owner"] != n1.number:
                n1.cli("quorum", "move", n1.name)
        time.sleep(65)  # a program is checked more often in its first minute
        began, before = boot_now(), [counters(c) for c in clusters]
        time.sleep(seconds)
        ended, after = boot_now(), [counters(c) for c in clusters]
        rates = [[(b - a) / (ended - began) for a, b in zip(*pair)] for pair in zip(before, after)]
        for suffix, pair, (lun_cpu, lun_bytes), (cpu, traffic) in zip(SUFFIXES, clusters[1::2], rates[::2], rates[1::2]):
            syncs = max(node.count(began, ended) for node in pair.syncs.values()) / (ended - began) * DAY
            limits = {} if suffix else {"held": syncs <= 8640 and traffic * DAY <= 2e9 and cpu / lun_cpu <= 1.4}
            report(f"idle-witnesses{suffix}", seconds=seconds, syncs_a_day=round(syncs), gb_a_day=round(traffic * DAY / 1e9, 2),
                   one_lun_gb_a_day=round(lun_bytes * DAY / 1e9, 2), owner_cpu_percent=round(cpu * 100, 2),
                   one_lun_cpu_percent=round(lun_cpu * 100, 2), cpu_ratio=round(cpu / lun_cpu, 2), **limits)
