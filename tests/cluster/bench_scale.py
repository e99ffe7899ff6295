"""The benchmark section `scale`: ten times the input may cost at most 15 times the CPU time and memory, for each shape of the data."""
from __future__ import annotations

import dataclasses
import json
import os
import pathlib
import re
from collections.abc import Callable, Iterator

from figures import cpu_time, must, report
from hfcluster import Cluster, wait_for

FACTOR_MAX = 15
# The cost of these short queries varies by half between runs, so the cheapest run counts.
RUNS = {"status": 3, "status-json": 3}
PROGRAM = {"Type": "generic-program", "CommandLine": "/bin/true"}
OFFLINE = {"PersistentState": 0}


def many_groups(size: int) -> dict:
    return {"groups": {f"g{i}": OFFLINE | {"Dependencies": [f"g{i - 1}"] if i else []} for i in range(size)},
            "resources": {f"r{i}": PROGRAM | {"Group": f"g{i}"} for i in range(size)}}


def one_group(size: int) -> dict:
    return {"groups": {"g": OFFLINE},
            "resources": {f"r{i}": PROGRAM | {"Group": "g", "PossibleOwners": ["n1", "n2"], "Dependencies": [f"r{i - 1}"] if i else []}
                          for i in range(size)}}


def addresses(size: int) -> dict:
    """No node has the interface, so the drill sends no probes."""
    return {"groups": {f"g{i}": OFFLINE for i in range(size // 10)},
            "resources": {f"r{i}": {"Group": f"g{i // 10}", "Type": "ip-address", "Address": f"10.98.{i // 250}.{1 + i % 250}", "Network": "none"}
                          for i in range(size // 10 * 10)}}


def long_settings(size: int) -> dict:
    return {"groups": {"g": OFFLINE},
            "resources": {f"r{i}": PROGRAM | {"Group": "g", "Environment": [f"V{k}=1" for k in range(size)]} for i in range(40)}}


CONFIGURATIONS: dict[str, Callable[[int], dict]] = {
    "many-groups": many_groups, "one-group": one_group, "addresses": addresses, "long-settings": long_settings}
DATABASES: dict[str, Callable[[int], dict]] = {
    "wide-keys": lambda size: {f"apps/k{i}": {"V": i} for i in range(10 * size)},
    "deep-keys": lambda size: {f"apps/k{i}" + "/d" * 100: {"V": i} for i in range(size // 30)},
    "many-values": lambda size: {"apps/k": {f"V{i}": i for i in range(10 * size)}},
    "long-values": lambda size: {"apps/k": {f"V{i}": "x" * (12 * size) if i % 2 else {"binary": "ab" * (12 * size)} for i in range(40)}}}


@dataclasses.dataclass
class Cost:
    seconds: float  # of CPU time: the command, both daemons and their finished children
    client_kib: int
    daemon_kib: int


def toml(configuration: dict) -> str:
    return "".join(f"[{kind}.{name}]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in settings.items())
                   for kind, objects in configuration.items() for name, settings in objects.items())


def measure(cluster: Cluster, *words: str, exit_codes: tuple[int, ...] = (0,)) -> Cost:
    node = cluster.nodes[0]
    daemons = [each.process.pid for each in cluster.nodes]
    procs = [pathlib.Path(f"/proc/{pid}") for pid in daemons]

    def daemon_seconds() -> float:
        ticks = sum(int(field) for proc in procs for field in (proc / "stat").read_text().rpartition(")")[2].split()[13:15])
        return cpu_time(daemons) + ticks / os.sysconf("SC_CLK_TCK")

    for proc in procs:
        (proc / "clear_refs").write_text("5")  # resets VmHWM
    before = daemon_seconds()
    usage = cluster.folder / "usage"
    # time(1) rounds both times down to 10 ms, which hides most of the cost of a small input. Bash shows milliseconds.
    timed = ["bash", "-c", 'LC_ALL=C TIMEFORMAT=" %3U %3S"; time "$@"', "bash", "/usr/bin/time", "-qo", str(usage), "-f", "%M"]
    done = node.exec(*timed, str(node.build / "bin/holdfast"), "--config", str(node.config), "--yes", *words, check=False, timeout=3600)
    must(done.returncode in exit_codes, f"{' '.join(words)}: exit {done.returncode}: {done.stderr[-300:]}")
    user, system = done.stderr.split()[-2:]
    peak = max(int(re.search(r"VmHWM:\s+(\d+)", (proc / "status").read_text())[1]) for proc in procs)
    return Cost(float(user) + float(system) + daemon_seconds() - before, int(usage.read_text()), peak)


def wait_until_quiet(cluster: Cluster) -> None:
    """Waits until the nodes have done the work that follows a change, so that it is not charged to the next command."""
    daemons = [node.process.pid for node in cluster.nodes]
    seen = [0.0]

    def quiet() -> bool:
        seen.append(cpu_time(daemons))
        return seen[-1] - seen[-2] < 0.1

    wait_for("the nodes are quiet", quiet, 120, every=1)


def commands(shape: str, size: int, folder: pathlib.Path) -> Iterator[tuple[str, list[str]]]:
    file, backup = folder / "input", str(folder / "backup")
    if shape in DATABASES:
        file.write_text(json.dumps(DATABASES[shape](size)))
        yield "db-import", ["db", "import", str(file)]
    else:
        wanted = CONFIGURATIONS[shape](size)
        cluster = "[cluster]\nHeartbeatTimeoutMs = 4000\n"
        file.write_text(cluster + toml(wanted))
        yield "apply", ["apply", str(file)]
        yield "status", ["cluster", "status"]
        yield "status-json", ["--json", "cluster", "status"]
        yield "drill", ["group", "drill"]
    yield "db-export", ["db", "export"]
    yield "backup", ["backup", "create", backup]
    yield "backup-inspect", ["backup", "inspect", backup]
    if shape in CONFIGURATIONS:
        file.write_text(cluster)
        yield "apply-deletion", ["apply", str(file)]
        yield "backup-restore", ["backup", "restore", backup]


def costs(shape: str, size: int) -> dict[str, Cost]:
    found = {}
    with Cluster(2) as cluster:
        cluster.nodes[0].cli("cluster", "set", "HeartbeatTimeoutMs=4000")  # CPU time can be measured on a busy machine
        for name, words in commands(shape, size, cluster.folder):
            runs = []
            for _ in range(RUNS.get(name, 1)):
                wait_until_quiet(cluster)
                runs.append(measure(cluster, *words, exit_codes=(0, 1) if (shape, name) == ("addresses", "drill") else (0,)))
            found[name] = dataclasses.replace(runs[0], seconds=min(run.seconds for run in runs))
    return found


def scale(size: int) -> None:
    """Compares `size` objects with a tenth of them. HOLDFAST_SHAPES selects some of the shapes."""
    held = True
    for shape in os.environ.get("HOLDFAST_SHAPES", "").split() or [*CONFIGURATIONS, *DATABASES]:
        small, large = costs(shape, size // 10), costs(shape, size)
        for name, cost in large.items():
            cpu = cost.seconds / small[name].seconds
            memory = max(cost.client_kib / small[name].client_kib, cost.daemon_kib / small[name].daemon_kib)
            held = held and max(cpu, memory) <= FACTOR_MAX
            report(f"scale {shape} {name}", cpu_s=round(cost.seconds, 2), cpu_factor=round(cpu, 1), client_mib=cost.client_kib // 1024,
                   daemon_mib=cost.daemon_kib // 1024, memory_factor=round(memory, 1))
    report("scale", size=size, factor_max=FACTOR_MAX, held=held)
