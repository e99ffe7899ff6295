"""Sections of the benchmark with many groups, each an address and a program, all on one node."""
from __future__ import annotations

import contextlib
import os
import pathlib
import re
import select
import signal
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from figures import EQUAL_TIME_RATIO, Limit, cpu_time, idle_cost, must, report, spread
from hfcluster import BUILD, Cluster, boot_now, run, wait_for
from releases import LATEST, compared_builds
from scenario import PORT

TAKEOVER_MS = 1301 + 45  # takeover_wait and address_probe_time of docs/reference/TIMING.md


class Many:
    def __init__(self, cluster: Cluster, count: int) -> None:
        self.cluster, self.count, self.first = cluster, count, cluster.nodes[0]

    def configuration(self, online: bool = True) -> str:
        text = ""
        for i in range(self.count):
            address = f"10.98.{i // 250}.{1 + i % 250}"
            text += f'[groups.g{i}]\nPersistentState = {online:d}\nPreferredOwners = ["n1"]\n'
            text += f'[resources.ip{i}]\nGroup = "g{i}"\nType = "ip-address"\nAddress = "{address}"\nPrefixLength = 16\nNetwork = "a"\n'
            text += f'[resources.srv{i}]\nGroup = "g{i}"\nType = "generic-program"\nDependencies = ["ip{i}"]\n'
            text += f'CommandLine = "{BUILD}/tests/greeter {address} {PORT} g{i}"\n'
        return text

    def until_online(self, action: Callable[[], object]) -> float:
        """Seconds from its beginning until each program has come online."""
        since = boot_now()
        return max(self.when_online(action)) - since

    def when_online(self, action: Callable[[], object]) -> list[float]:
        """When each program has come online after it, as the nodes log it."""
        read = {node: node.log.stat().st_size for node in self.cluster.nodes}
        online: dict[bytes, float] = {}

        def all_are() -> bool:
            for node, at in read.items():
                with node.log.open("rb") as log:
                    log.seek(at)
                    lines = log.read().rpartition(b"\n")[0]
                read[node] += len(lines)
                online.update((name, float(when)) for when, name in re.findall(rb"(?m)^([\d.]+) <\d> RESOURCE_STATE (srv\d+): Online", lines))
            return len(online) == self.count

        action()
        wait_for("all are online", all_are, 120, 0.2)
        return list(online.values())

    def gather(self) -> None:
        self.until_online(lambda: [self.first.cli("--wait", "0", "group", "move", f"g{i}", self.first.name) for i in range(self.count)])
        time.sleep(4)  # until nothing of that is left in a kernel


@contextlib.contextmanager
def many(count: int, builds: dict[int, pathlib.Path] | None = None) -> Iterator[Many]:
    with Cluster(3, builds=builds, control_groups=True) as c:
        made, file = Many(c, count), c.folder / "groups.toml"
        for node in c.nodes:
            node.exec("ip", "addr", "add", f"10.98.255.{node.number}/16", "dev", "a")
        file.write_text("[cluster]\nClusterLogLevel = 3\n" + made.configuration())  # as stock; these nodes write down every value otherwise
        made.until_online(lambda: made.first.cli("apply", str(file), "--yes"))
        time.sleep(4)
        yield made


def power_losses(count: int, rounds: int) -> list[float]:
    took = []
    with many(count) as m:
        for turn in range(rounds):
            if turn > 0:
                m.first.power_on()
                m.first.exec("ip", "addr", "add", "10.98.255.1/16", "dev", "a")
                m.cluster.wait_members(m.cluster.nodes, 60)
                m.gather()
            took.append(m.until_online(m.first.power_loss))
    return took


def groups(rounds: int) -> None:
    """The owner of a hundred loses its power: until the last one is online elsewhere."""
    report("groups", count=100, heartbeat_timeout_ms=1000, **spread("online", power_losses(100, rounds), Limit(1500, "process", TAKEOVER_MS)))


def groups500(rounds: int) -> None:
    report("groups500", count=500, heartbeat_timeout_ms=1000, **spread("online", power_losses(500, rounds), Limit(7000, "process", TAKEOVER_MS)))


def drain(rounds: int) -> None:
    took = []
    with many(100) as m:
        for _ in range(rounds):
            took.append(m.until_online(lambda: m.first.cli("node", "pause", m.first.name, "--drain")))
            m.first.cli("node", "resume", m.first.name)
            m.gather()
    report("drain", count=100, **spread("online", took, Limit(1500, "process")))


def until_ended(m: Many, action: Callable[[], object]) -> float:
    """Seconds from its beginning until no program of the first node is left."""
    with contextlib.ExitStack() as stack:
        programs = select.poll()
        pids = run("pgrep", "-x", "greeter", "-P", str(m.first.monitor_pids()[0])).stdout.split()
        must(len(pids) == m.count, f"{len(pids)} programs run")
        for pid in pids:
            program = os.pidfd_open(int(pid))
            stack.callback(os.close, program)
            programs.register(program, select.POLLIN)
        since = boot_now()
        action()
        wait_for("all have ended", lambda: len(programs.poll(0)) == m.count, 60, 0.01)
        return boot_now() - since


def crash(count: int) -> tuple[float, float]:
    """Service and monitor are killed and swept, as systemd has it done: seconds until their last program has ended, and until the first one
    is online elsewhere."""
    with many(count) as m, contextlib.ExitStack() as stack:
        pids = [m.first.process.pid, *m.first.monitor_pids()]
        began = []

        def kill_and_sweep() -> None:
            began.append(boot_now())
            for number in (signal.SIGSTOP, signal.SIGKILL):  # neither learns of the other's end
                for pid in pids:
                    os.kill(pid, number)
            sweep = ["env", "SERVICE_RESULT=signal", str(BUILD / "bin/holdfastd"), "--config", str(m.first.config), "--sweep"]
            stack.enter_context(subprocess.Popen([*m.first.inside, *sweep], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))

        ended = []
        online = m.when_online(lambda: ended.append(until_ended(m, kill_and_sweep)))
        return ended[0], min(online) - began[0]


def sweep(rounds: int) -> None:
    for count in (1, 100, 500):
        ended, elsewhere = zip(*(crash(count) for _ in range(rounds)))
        report(f"sweep{count}", **spread("ended", list(ended)) | spread("elsewhere", list(elsewhere)))
        must(all(end < start for end, start in zip(ended, elsewhere)), "programs ran beside their next owner")


def one_among(rounds: int) -> None:
    """One group is ended and started by the CLI, alone and beside others: how long it takes, and what the node computes meanwhile."""
    for count in (1, 500):
        with many(count) as m:
            time.sleep(15)  # programs that have just started are looked at more often
            pids = [m.first.process.pid, *m.first.monitor_pids()]
            took: dict[str, list[float]] = {"offline": [], "online": [], "cpu": []}
            for _ in range(rounds):
                before = cpu_time(pids)
                for verb in ("offline", "online"):
                    since = boot_now()
                    m.first.cli("group", verb, "g0")
                    took[verb].append(boot_now() - since)
                took["cpu"].append(cpu_time(pids) - before)
            for name, seconds in took.items():
                report(f"among{count}", **spread(name, seconds))


def combined_cost(costs: list[dict]) -> dict:
    """Returns the maximum of each worst value, and the mean of the others."""
    return {name: round((max if name.startswith("worst_") else statistics.mean)(each[name] for each in costs), 2) for name in costs[0]}


def idle100(seconds: int) -> None:
    """Compares the means of three clusters of each build, because the CPU use of equal clusters differs by up to 15%."""
    with compared_builds() as builds, contextlib.ExitStack() as stack, ThreadPoolExecutor(3 * len(builds)) as pool:
        clusters = [stack.enter_context(many(100, each)) for each in 3 * builds]
        time.sleep(65)  # in its first minute a program is looked at more often
        costs = list(pool.map(lambda m: idle_cost(m.cluster, m.first, seconds), clusters))
    by_build = [costs[index::len(builds)] for index in range(len(builds))]
    report("idle100-clusters", total_cpu_percent=[[each["total_cpu_percent"] for each in these] for these in by_build])
    cost, *released = map(combined_cost, by_build)
    report_idle("idle100", cost, 100, *released, ratio_max=2.9, rss_mib_max=42)  # the published results of 0.3.0


def floor_cost(seconds: int, addresses: int, *how: str) -> dict:
    with Cluster(3, start=False) as c:
        duties = ([c.target.url, str(addresses), *how], [], [])
        loops = [subprocess.Popen([*node.inside, str(BUILD / "tests/idle_floor"), str(node.number), str(seconds), *duty], stdout=subprocess.PIPE)
                 for node, duty in zip(c.nodes, duties)]
        told = [loop.communicate(timeout=seconds * 2 + 30)[0] for loop in loops]
        must(all(loop.returncode == 0 for loop in loops), "idle_floor failed")
        return {"seconds": seconds, "owner_cpu_percent": float(told[0]), "heartbeats_cpu_percent": float(told[1])}


def report_idle(section: str, cost: dict, addresses: int, released: dict | None = None, *, ratio_max: float, rss_mib_max: float) -> None:
    """Measures the floor, so no cluster may be running. `released` is the cost of the latest release, which then replaces the limits."""
    baseline = floor_cost(cost["seconds"], addresses)["owner_cpu_percent"]
    ratio = cost["worst_cpu_percent"] / baseline
    report(section, **cost, floor_cpu_percent=baseline, floor_ratio=round(ratio, 2))
    if released:
        # The node that happens to send its heartbeats first wakes more often, so only the totals are comparable.
        ratio, ratio_max = cost["total_cpu_percent"] / released["total_cpu_percent"], EQUAL_TIME_RATIO
        rss_mib_max = released["worst_rss_mib"]
        report(f"{section}-{LATEST}", **released)
    report(section, ratio=round(ratio, 2), ratio_max=ratio_max, rss_mib_max=rss_mib_max, held=ratio <= ratio_max and cost["worst_rss_mib"] <= rss_mib_max)


def floor(seconds: int) -> None:
    """What the heartbeats, beacons and renewals of `idle100` cost when a bare loop sends them, and when bare threads do."""
    report("floor", **floor_cost(seconds, 100))
    report("floor-apart", **floor_cost(seconds, 100, "apart"))


def thousand(rounds: int) -> None:
    """The status, the backup and the restore of a thousand groups."""
    with Cluster(3) as c:
        node, file = c.nodes[1], c.folder / "groups.toml"
        file.write_text(Many(c, 1000).configuration(online=False))
        node.cli("cluster", "set", "ClusterLogLevel=3")
        empty = str(node.json("log", "--limit", "1")[0]["sequence"])
        node.cli("apply", str(file), "--yes")

        def timed(*words: str) -> float:
            since = boot_now()
            node.cli(*words, timeout=120)
            return boot_now() - since

        backup, restore = [], []
        for turn in range(rounds):
            saved = str(c.folder / f"backup-{turn}")
            backup.append(timed("backup", "create", saved))
            node.cli("rollback", empty, "--yes", timeout=120)
            restore.append(timed("backup", "restore", saved, "--yes"))
        status = [timed("cluster", "status") for _ in range(4 * rounds)]
        figures = [spread("status", status, Limit(200, "process")), spread("backup", backup, Limit(10_000, "process")),
                   spread("restore", restore, Limit(10_000, "process"))]
        for name, figure in zip(("status", "backup", "restore"), figures):
            report(f"thousand-{name}", **figure)


def scrape(rounds: int) -> None:
    """The metrics of a thousand groups, compressed as Prometheus asks for them, and plain."""
    with Cluster(3) as c:
        node, file, answer = c.nodes[1], c.folder / "groups.toml", c.folder / "metrics"
        file.write_text(Many(c, 1000).configuration(online=False))
        node.cli("apply", str(file), "--yes")

        def ask(*options: str) -> float:
            return float(node.exec("curl", "-sf", *options, "-o", str(answer), "-w", "%{time_total}", "http://127.0.0.1:7421/metrics").stdout)

        exporter = subprocess.Popen([*node.inside, str(BUILD / "bin/holdfast-metrics"), "--socket", str(node.socket)])
        wait_for("it has all", lambda: ask() and 'holdfast_group_state{group="g999"' in answer.read_text(), 60, 1)
        read = node.log.stat().st_size
        report("scrape", groups=1000, **spread("gzip", [ask("-H", "Accept-Encoding: gzip") for _ in range(rounds)], Limit(150, "process")))
        report("scrape-plain", groups=1000, **spread("plain", [ask() for _ in range(rounds)], Limit(150, "process")))
        must(b"heartbeats waited" not in node.log.read_bytes()[read:], "the core's thread had to wait")
        exporter.terminate()
        exporter.wait()
