"""The figures of the release, measured in network namespaces: `./run bench [SECTION …] [--rounds N] [--json FILE]`.

Sections: move powerloss groups smallest join killed hung partition frozen forgot locker away garbage idle updates keys files stress
groups500 drain among sweep idle100 floor short-timeouts short-timeouts-stress sixteen scrape scale clients clients10000 unit thousand witnesses
slow-witness idle-witnesses.
Without a section: all but `scale`, `smallest`, `stress` and `short-timeouts-stress` (up to half an hour each). Every section prints its figure
and fails loudly; the exit status is the number of sections that failed. Run it on a machine that does nothing else.

A limit on speed is a ratio to a baseline of the same run: starting a process, a write to a LUN, or the bare loop of `floor`. The waits that
the cluster's settings require are subtracted first. Only safety bounds and the limit on memory are absolute.
`idle100` and `updates` may cost as much as in the latest release. With HOLDFAST_RELEASED they measure that release too: the update and the CPU use
may exceed it by 5%, and the memory may not exceed it. Otherwise the limits are the results of 0.3.0: 2.9 times the idle baseline, 42 MiB, and 3.1 writes
to the LUN for an update. A slow machine misses these ratios also with 0.3.0. In either case, 32 clients must commit 1.25 updates in the time of one write.
`slow-witness` and `idle-witnesses` then also show that release. Their limits follow from counts of syncs and bytes, and from the cost with one LUN.
"""
from __future__ import annotations

import argparse
import contextlib
import json
import os
import pathlib
import re
import secrets
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
from bench_clients import clients, clients10000  # noqa: E402
from bench_groups import TAKEOVER_MS, drain, floor, groups, groups500, idle100, one_among, report_idle, scrape, sweep, thousand  # noqa: E402
from bench_scale import scale  # noqa: E402
from bench_witnesses import idle_witnesses, slow_witness  # noqa: E402
from figures import EQUAL_TIME_RATIO, FIGURES, Limit, idle_cost, load, must, report, spread  # noqa: E402
from hfcluster import Cluster, Failure, Node, Prober, boot_now, run, wait_for  # noqa: E402
from releases import LATEST, compared_builds  # noqa: E402
from scenario import PORT, make_group, never_twice, online_on  # noqa: E402
from user_systemd import cluster_with_systemd, kill_unit  # noqa: E402
from witnesses import WitnessCluster, set_witnesses  # noqa: E402


def settled(cluster: Cluster, group: str = "web") -> Node:
    """All members in one view, the group online; its owner."""
    cluster.wait_members(cluster.nodes, 60)
    return cluster.node(online_on(cluster, group, cluster.nodes[0], 30))


def arbitrations(cluster: Cluster) -> list[float]:
    """Seconds, as the nodes logged them."""
    found = []
    for node in cluster.nodes:
        if node.log.exists():
            found += [int(us) / 1e6 for us in re.findall(r"won \(arbitration took (\d+) us", node.log.read_text())]
    return found


@contextlib.contextmanager
def cluster_on(quorum: str, nodes: int = 3, **options) -> Iterator[Cluster]:
    """`quorum` is "lun", "three" for three outside witnesses, or "frozen" for the same with the first witness frozen."""
    with Cluster(nodes, **options) if quorum == "lun" else WitnessCluster(nodes, quorum="outside", outside=3, **options) as c:
        if isinstance(c, WitnessCluster):
            set_witnesses(c.nodes[0], *(witness.device for witness in c.outside))
            if quorum == "frozen":
                c.outside[0].freeze()
        yield c


# -- sections --


def move(rounds: int) -> None:
    """Planned move of an address and a program: the outage that a client outside sees."""
    with Cluster(3, control_groups=True) as c:
        address = make_group(c, "web", 100)
        settled(c)
        time.sleep(4)  # an address that a node has had for less is not handed over, but probed for
        probe = Prober(c, address, PORT, every=0.002)
        outages = []
        for _ in range(rounds):
            owner = settled(c)
            wait_for("it answers", lambda: probe.first_answer_after(boot_now() - 0.1), 5)
            target = next(n for n in c.nodes if n is not owner)
            since = boot_now()
            target.cli("group", "move", "web", target.name)
            done = boot_now()
            wait_for("it answers there", lambda d=done: probe.first_answer_after(d), 5)
            outages.append(probe.longest_outage(since))
        probe.stop()
        report("move", **spread("outage", outages, Limit(75, "process")))


def set_timeout(c: Cluster, timeout_ms: int) -> None:
    """With interval and margin in step: an address waits for timeout and margin."""
    c.nodes[0].cli("cluster", "set", f"HeartbeatTimeoutMs={timeout_ms}", f"HeartbeatIntervalMs={max(20, timeout_ms // 10)}",
                   f"LeaseMarginMs={max(50, timeout_ms // 5)}")
    time.sleep(3)  # leases of the former length count until they have run out


def power_losses(rounds: int, timeout_ms: int | None, nodes: int = 3, quorum: str = "lun") -> tuple[list[float], list[float]]:
    with cluster_on(quorum, nodes, control_groups=True) as c:
        if timeout_ms:
            set_timeout(c, timeout_ms)
        address = make_group(c, "web", 100)
        probe = Prober(c, address, PORT)
        outages = []
        for _ in range(rounds):
            owner = settled(c)
            wait_for("it answers", lambda: probe.first_answer_after(boot_now() - 0.1), 5)
            since = boot_now()
            owner.power_loss()
            wait_for("it answers again", lambda s=since: probe.first_answer_after(s + 0.1), 20)
            outages.append(probe.longest_outage(since))
            c.wait_members([n for n in c.nodes if n is not owner], 20)
            owner.power_on()
            c.wait_members(c.nodes, 60)
            time.sleep(1.5)  # a node that has just joined waits a lease before it takes anything over: that is another case
        settled(c)
        probe.stop()
        return outages, arbitrations(c)


def powerloss(rounds: int) -> None:
    """Switch ports down and SIGKILL of every process of the owner, at stock settings."""
    outages, contests = power_losses(rounds, None)
    report("powerloss", heartbeat_timeout_ms=1000, **spread("outage", outages, Limit(75, "process", TAKEOVER_MS)))
    report("arbitration", **spread("contest", contests, Limit(60, "lun_write")))


def short_timeouts(rounds: int) -> None:
    """The same with a heartbeat timeout of 300 ms."""
    report("short-timeouts", heartbeat_timeout_ms=300, **spread("outage", power_losses(rounds, 300)[0], Limit(75, "process", 300 + 60 + 45)))


def sixteen(rounds: int) -> None:
    """Failover, joins and updates of 16 nodes beside those of 3, all on this one machine."""
    for nodes in (3, 16):
        figures = spread("outage", power_losses(rounds, None, nodes)[0])
        with Cluster(nodes) as c:
            locker, newcomer, joins = settled_locker(c), c.nodes[-1], []
            locker.cli("cluster", "set", "ClusterLogLevel=3")
            for _ in range(rounds):
                newcomer.stop()
                c.wait_members(c.nodes[:-1])
                began = time.monotonic()
                newcomer.start()
                wait_for("it is a member", newcomer.is_member)
                joins.append(time.monotonic() - began)
            report(f"nodes-{nodes}", **figures | spread("join", joins), updates_per_s=load(locker, locker.socket, 32, 3, 200)["per_second"],
                   update_p50_us=load(locker, locker.socket, 1, 3, 200)["p50_us"])


def smallest(rounds: int) -> None:
    """The smallest heartbeat timeout that holds ten minutes of stress, and the failover at that timeout."""
    for timeout_ms in (200, 300, 500, 750):
        try:
            under_stress(600, timeout_ms)
        except Failure as failure:
            print(f"  timeout {timeout_ms} ms does not hold: {failure}", flush=True)
            continue
        outages, _ = power_losses(rounds, timeout_ms)
        report("smallest", heartbeat_timeout_ms=timeout_ms, stress_s=600, **spread("outage", outages, Limit(450, "process", timeout_ms * 1.2 + 45)))
        return
    raise Failure("no timeout below the stock one holds")


def join(rounds: int) -> None:
    """A node joins: for as long as the members regroup, their writers wait."""
    with Cluster(3) as c:
        newcomer = c.nodes[2]
        members = [n for n in c.nodes if n is not newcomer]
        for _ in range(rounds):
            newcomer.stop()
            c.wait_members(members, 30)
            newcomer.start()
            c.wait_members(c.nodes, 60)
        took = [int(us) / 1e6 for n in members
                for us in re.findall(r"-> join .*?regroup took (\d+) us", n.log.read_text(), re.S)]
        must(len(took) >= rounds, f"{rounds} joins, and {len(took)} regroups for them")
        report("join", **spread("regroup", took, Limit(75, "process")))


def killed(rounds: int) -> None:
    """SIGKILL of service and monitor with the link up: only the kernel can end the address."""
    with Cluster(3) as c:
        address = make_group(c, "web", 100)
        taken = []
        for _ in range(rounds):
            owner = settled(c)
            rest = [n for n in c.nodes if n is not owner]
            began = time.monotonic()
            owner.kill_service_and_monitors()

            def elsewhere(owner=owner, rest=rest):
                never_twice(c, address)
                found = c.group_online("web", rest[0])
                return found and found != owner.name

            wait_for("the group is online elsewhere", elsewhere, 15)
            taken.append(time.monotonic() - began)
            never_twice(c, address)
            owner.start()
        settled(c)
        must(max(taken) <= 4.0, f"a takeover took {max(taken):.1f} s, the bar is heartbeat timeout + 3 s")
        report("killed", **spread("takeover", taken), twice=0)


def unit(rounds: int) -> None:
    """From the death of a systemd unit until the cluster has logged the failure."""
    with tempfile.TemporaryDirectory() as folder, cluster_with_systemd(pathlib.Path(folder)) as c:
        report("unit", **spread("noticed", kill_unit(c, rounds), Limit(50, "process")))


def hung(rounds: int) -> None:
    """SIGSTOP of the owner's service: its addresses go without anyone's help."""
    with Cluster(3) as c:
        address = make_group(c, "web", 100)
        gone, taken = [], []
        for _ in range(rounds):
            owner = settled(c)
            rest = [n for n in c.nodes if n is not owner]
            owner.signal_service(signal.SIGSTOP)
            began = time.monotonic()
            wait_for("its addresses are gone", lambda o=owner: not o.has_address(address), 10)
            gone.append(time.monotonic() - began)
            wait_for("the group runs elsewhere", lambda r=rest: c.group_online("web", r[0]) in [n.name for n in r], 15)
            taken.append(time.monotonic() - began)
            never_twice(c, address)
            owner.signal_service(signal.SIGCONT)
        settled(c)
        must(max(gone) <= 3.0, f"an address stayed for {max(gone):.1f} s, the bar is 3 s")
        report("hung", **spread("address_gone", gone), **{"elsewhere_worst_ms": round(max(taken) * 1000)})


def partition(rounds: int) -> None:
    """Every partition of three nodes; and with the LUN out of reach of everybody."""
    shapes = [("n1", "n2n3"), ("n2", "n1n3"), ("n3", "n1n2"), ("n1", "n2", "n3")]
    with Cluster(3) as c:
        address = make_group(c, "web", 100)
        healed = []
        for shape in shapes:
            parts = [[n for n in c.nodes if n.name in part] for part in shape]
            for _ in range(rounds):
                settled(c)
                c.partition(*parts)

                def one_lives(parts=parts):
                    never_twice(c, address)
                    alive = []
                    for part in parts:
                        views = [n.status() for n in part]
                        if all(v["phase"] == "member" and len([x for x in v["nodes"] if x["state_text"] == "Up"]) == len(part) for v in views):
                            alive.append(part)
                    return len(alive) == 1 and alive[0]

                living = wait_for("exactly one part lives", one_lives, 30)
                wait_for("the group is online in it", lambda p=living: c.group_online("web", p[0]) in [n.name for n in p], 30)
                never_twice(c, address)
                c.heal()
                began = time.monotonic()
                settled(c)
                healed.append(time.monotonic() - began)
                never_twice(c, address)
        report("partition", shapes=len(shapes), rounds_each=rounds, **spread("healed", healed), twice=0)


def frozen(rounds: int) -> None:
    """The target stands still for 15 s."""
    with Cluster(3) as c:
        make_group(c, "web", 100)
        owner = settled(c)
        resumed = []
        for _ in range(rounds):
            c.target.freeze()
            end = time.monotonic() + 15
            while time.monotonic() < end:
                must(all(n.is_member() for n in c.nodes), "a node left while the LUN was frozen")
                must(c.group_online("web", c.nodes[0]) == owner.name, "the group went down while the LUN was frozen")
                time.sleep(0.5)
            c.target.thaw()
            resumed.append(updates_go_on(c))
            nothing_happened(c, owner)
        report("frozen", **spread("update_after", resumed), stall_s=15, moved=0)


def nothing_happened(c: Cluster, owner: Node) -> None:
    must(settled(c) is owner, "the group moved")
    must(all(n.process.poll() is None for n in c.nodes), "a service ended")


def updates_go_on(c: Cluster) -> float:
    began = time.monotonic()
    wait_for("updates go on", lambda: c.nodes[1].cli("group", "set", "web", f"Description={secrets.token_hex(4)}", check=False)
             .returncode == 0, 60)
    return time.monotonic() - began


def forgot(rounds: int) -> None:
    """The target restarts and has forgotten every reservation."""
    with Cluster(3) as c:
        make_group(c, "web", 100)
        owner = settled(c)
        resumed = []
        for _ in range(rounds):
            c.target.restart()
            resumed.append(updates_go_on(c))
            wait_for("the quorum is held again", lambda: any(n.status()["quorum"]["state"] == "held" for n in c.nodes), 30)
            nothing_happened(c, owner)
        report("forgot", **spread("update_after", resumed), moved=0)


def locker(rounds: int) -> None:
    """An update is acknowledged and the locker killed at once."""
    with Cluster(3) as c:
        for i in range(rounds):
            status = c.wait_members(c.nodes, 60)
            holder = c.node(next(n["name"] for n in status["nodes"] if n["quorum_owner"]))
            asker = [n for n in c.nodes if n is not holder][i % 2]
            asker.cli("group", "create", f"g{i}")
            holder.kill_all()
            rest = [n for n in c.nodes if n is not holder]
            c.wait_members(rest, 30)
            for node in rest:
                names = [g["name"] for g in node.status()["groups"]]
                must(all(f"g{k}" in names for k in range(i + 1)), f"an acknowledged update is lost on {node.name} in round {i}")
            holder.start()
        c.wait_members(c.nodes, 60)
        names = [g["name"] for g in c.nodes[0].status()["groups"]]
        must(all(f"g{k}" in names for k in range(rounds)), "an acknowledged update is lost")
        report("locker", kills=rounds, lost=0)


def away(updates: int = 1000) -> None:
    """A node is away while many updates are made; then only it is started."""
    with Cluster(2) as c:
        busy, gone = c.nodes
        gone.kill_all()
        c.wait_members([busy], 20)
        began = time.monotonic()
        busy.cli("group", "create", "g")
        for i in range(updates - 1):
            busy.cli("group", "set", "g", f"Description=update {i}")
        rate = updates / (time.monotonic() - began)
        busy.kill_all()
        began = time.monotonic()
        gone.start()
        wait_for("it forms alone", gone.is_member, 90)
        # A member replays the log before it knows any group.
        wait_for("it has recovered", lambda: any(g["name"] == "g" for g in gone.status()["groups"]), 30)
        group = gone.json("group", "show", "g")
        group = group[0] if isinstance(group, list) else group
        must(group["properties"].get("Description") == f"update {updates - 2}", f"it has {group['properties'].get('Description')}")
        report("away", updates=updates, updates_per_s=round(rate), formed_after_s=round(time.monotonic() - began, 1), missing=0)


def updates(seconds: int) -> None:
    """Transactions of 200 bytes by 32 clients, and by one, beside the time of a durable write to another LUN of the same target."""
    with compared_builds() as builds, contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(Cluster(3, start=False, builds=each)) for each in builds]
        for c in clusters:
            # The baseline's write must not save a round trip with immediate data, which Holdfast avoids as unsafe.
            c.target.adm("--op", "update", "--mode", "target", "--tid", "1", "--name", "ImmediateData", "--value", "No")
            c.form()
            c.nodes[0].cli("cluster", "set", "ClusterLogLevel=3")  # as stock; these nodes write down every value otherwise
        owners, lun = [settled_locker(c) for c in clusters], clusters[0].target.add_lun(2, 64)
        many, *released_many = [load(node, node.socket, 32, seconds, 200) for node in owners]
        # The speed of the machine changes within seconds, so the update and its baselines take turns.
        turns = [(load(owners[0], "lun", lun, 2000), *(load(node, node.socket, 1, 1, 200) for node in owners)) for _ in range(2 * seconds)]
    write, one, *released = ({name: statistics.median(run[name] for run in runs) for name in ("p50_us", "p99_us")} for runs in zip(*turns))
    ratio, per_write = one["p50_us"] / write["p50_us"], many["per_second"] * write["p50_us"] / 1e6
    ratio_max = 3.1  # the published result of 0.3.0
    if released:
        report(f"updates-{LATEST}", per_s_32_clients=released_many[0]["per_second"], **released[0])
        ratio_max = released[0]["p50_us"] / write["p50_us"] * EQUAL_TIME_RATIO
    report("updates", per_s_32_clients=many["per_second"], p50_us_32=many["p50_us"], p99_us_32=many["p99_us"],
           p50_us_1=one["p50_us"], p99_us_1=one["p99_us"], lun_p50_us=write["p50_us"], lun_p99_us=write["p99_us"],
           ratio=round(ratio, 2), ratio_max=round(ratio_max, 2), updates_per_write=round(per_write, 2), updates_per_write_min=1.25,
           held=ratio <= ratio_max and per_write >= 1.25)


def witnesses(rounds: int) -> None:
    """The figures of `powerloss` and `updates` with one LUN, with three outside witnesses, and with one of those frozen."""
    quorums = "lun", "three", "frozen"
    outage = {quorum: statistics.median(power_losses(rounds, None, quorum=quorum)[0]) for quorum in quorums}
    with contextlib.ExitStack() as stack:
        owners = {quorum: settled_locker(stack.enter_context(cluster_on(quorum))) for quorum in quorums}
        for node in owners.values():
            node.cli("cluster", "set", "ClusterLogLevel=3")
        # The speed of the machine changes within seconds, so the clusters take turns.
        turns = [{quorum: load(node, node.socket, 1, 1, 200)["p50_us"] for quorum, node in owners.items()} for _ in range(rounds)]
        update = {quorum: statistics.median(turn[quorum] for turn in turns) for quorum in quorums}
        for quorum, node in owners.items():
            report(f"quorum-{quorum}", outage_median_ms=round(outage[quorum] * 1000, 1), p50_us_1=update[quorum],
                   per_s_32_clients=load(node, node.socket, 32, 3, 200)["per_second"])
    ratios = {"outage_three": (outage["three"] / outage["lun"], 1.1), "update_three": (update["three"] / update["lun"], 2),
              "outage_frozen": (outage["frozen"] / outage["three"], 1.25), "update_frozen": (update["frozen"] / update["three"], 1.25)}
    report("witnesses", **{f"{name}_ratio": round(ratio, 2) for name, (ratio, _) in ratios.items()},
           held=all(ratio <= ratio_max for ratio, ratio_max in ratios.values()))


def settled_locker(c: Cluster) -> Node:
    owner = c.wait_members(c.nodes, 60)["quorum"]["owner"]
    return c.nodes[owner - 1]


def keys(count: int) -> None:
    """A database of so many keys: how long a node takes to join it, and the cluster to form from it; a copy of it for a client."""
    with Cluster(3) as c:
        locker = settled_locker(c)
        locker.cli("cluster", "set", "ClusterLogLevel=3")
        load(locker, locker.socket, "keys", count, 10)
        other = next(n for n in c.nodes if n is not locker)
        rest = [n for n in c.nodes if n is not other]
        began = time.monotonic()
        must(len(locker.json("db", "export", "apps/load")) > count, "keys are missing")
        export = time.monotonic() - began
        joins, forms = [], []
        for _ in range(3):
            other.stop()
            c.wait_members(rest, 60)
            began = time.monotonic()
            other.start()
            wait_for("it is a member", other.is_member, 60, every=0.01)
            joins.append(time.monotonic() - began)
            locker.cli("cluster", "shutdown", "--yes", timeout=120)
            for node in c.nodes:
                node.process.wait(60)
                node.process = None
            began = time.monotonic()
            locker.start()
            wait_for("it has formed", locker.is_member, 60, every=0.01)
            forms.append(time.monotonic() - began)
            for node in c.nodes:
                if node is not locker:
                    node.start()
            c.wait_members(c.nodes, 60)
        report("keys", keys=count, export_s=round(export, 2))
        report("keys-join", **spread("join", joins, Limit(3000, "process")))
        report("keys-form", **spread("form", forms, Limit(3000, "process")))  # until it answers questions about them


def files(count: int) -> None:
    """A resource with so many files: how soon a change of one is kept on the quorum LUN, and how long another node needs to restore all."""
    with Cluster(2, journals=True) as c:
        first = c.nodes[0]
        program = "import os, sys\nos.makedirs('/srv/app')\nfor n in range(int(sys.argv[1])): open(f'/srv/app/{n}', 'w').write(f'file {n}\\n' * 20)"
        first.exec("/usr/bin/python3", "-c", program, str(count), timeout=120)
        first.cli("group", "create", "app")
        first.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", "CommandLine=/bin/sleep 1000000",
                  "CheckpointFiles=/srv/app")
        first.cli("group", "move", "app", first.name)
        first.cli("group", "online", "app")

        def newest() -> dict:
            return max(first.json("checkpoint", "list")[0]["versions"], key=lambda v: v["version"], default={"version": 0, "files": 0})

        wait_for("all are kept", lambda: newest()["files"] > count, 60)
        captures, restores = [], []
        for turn in range(5):
            owner = c.node(online_on(c, "app", first))
            other = next(n for n in c.nodes if n is not owner)
            known = newest()["version"]
            began = time.monotonic()
            owner.exec("sh", "-c", f"echo changed {turn} >/srv/app/7")
            wait_for("the change is kept", lambda k=known: newest()["version"] > k, 20, every=0.01)
            captures.append(time.monotonic() - began)
            if turn == 0:
                other.exec("rm", "-rf", "/srv/app")
            first.cli("group", "move", "app", other.name)
            restores.append(restored(other))
            must(other.exec("cat", "/srv/app/7").stdout == f"changed {turn}\n", "the newest state is not there")
        report("files", files=count, **spread("capture", captures, Limit(1200, "process", 200)))
        report("restore", **spread("restore", restores, Limit(3000, "process")))


def restored(node: Node) -> float:
    """Seconds from the moment when the node got the group until its resource runs, as it logged them."""
    lines = [line.split(" ", 1) for line in node.log.read_text().splitlines()]
    begun = [float(at) for at, text in lines if "KEY_CREATED groups/app/History/" in text][-1]
    return [float(at) for at, text in lines if re.search(r"RESOURCE_STATE app: (.* -> )?Online( \(|$)", text)][-1] - begun


def idle(seconds: int = 60) -> None:
    """CPU time and resident memory of service and monitor of a node with one group online."""
    with Cluster(3) as c:
        make_group(c, "web", 100)
        owner = settled(c)
        time.sleep(5)
        cost = idle_cost(c, owner, seconds)
    report_idle("idle", cost, 1, ratio_max=4, rss_mib_max=39.9)


def garbage(datagrams: int = 100_000) -> None:
    """Garbage to every port of a living node; a damaged quorum LUN; broken configuration files."""
    with Cluster(3) as c:
        address = make_group(c, "web", 100)
        owner = settled(c)
        epoch = c.nodes[0].status()["epoch"]
        program = f"""
import random, socket, struct
r = random.Random(7)
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
base = bytearray(bytes.fromhex('48466862') + bytes([1, 0, 0, 0, 2, 1, 0, 0]) + bytes(28) + bytes(200))
for i in range({datagrams}):
    if i % 2:
        d = bytearray(base)
        for _ in range(r.randrange(1, 12)):
            d[r.randrange(len(d))] = r.randrange(256)
        d = d[:r.randrange(1, len(d))] if r.random() < 0.3 else d
    else:
        d = r.randbytes(r.randrange(0, 1400))
    s.sendto(d, ('{c.nodes[0].address['a']}', {port_of(c.nodes[0])}))
"""
        run("ip", "netns", "exec", c.switch, "/usr/bin/python3", "-c", program, timeout=300)
        for _ in range(50):
            run("ip", "netns", "exec", c.switch, "/usr/bin/python3", "-c",
                f"import socket,os; s=socket.create_connection(('{c.nodes[0].address['a']}',{port_of(c.nodes[0])}),1); "
                "s.sendall(os.urandom(4096)); s.close()", check=False, timeout=20)
        status = c.nodes[0].status()
        must(status["epoch"] == epoch, "garbage caused a regroup")
        must(settled(c) is owner, "the group moved")
        refused = sum(v for k, v in status["counters"].items() if k.startswith("datagram-") and k not in
                      ("datagram-received", "datagram-sent") and not k.startswith("datagram-not"))
        must(refused > 0, "nothing was counted as refused")
        report("garbage", datagrams=datagrams, counted_as_refused=refused, connections=50)
        del address
    damaged_lun()
    broken_files()


def port_of(node: Node) -> int:
    found = re.search(r"^\s*port\s*=\s*(\d+)", node.config.read_text(), re.M)
    return int(found[1]) if found else 7420


def damaged_lun() -> None:
    """Bits flipped and blocks torn on the LUN while everything is down; nothing acknowledged may be lost that a copy has."""
    import random

    r = random.Random(11)
    kinds = {"superblock copy 1": (0, 4096), "superblock copy 2": (4096, 4096), "beacon": (8192, 4096)}
    for what, (offset, size) in kinds.items():
        with Cluster(2) as c:
            for i in range(5):
                c.nodes[0].cli("group", "create", f"g{i}")
            for node in c.nodes:
                node.kill_all()
            flip(c, r, offset, size)
            for node in c.nodes:
                node.start()
            c.wait_members(c.nodes, 90)
            must(len(c.nodes[0].status()["groups"]) == 5, f"an update is lost after damage of {what}")
    with Cluster(2) as c:
        for i in range(20):
            c.nodes[0].cli("group", "create", f"g{i}")
        for node in c.nodes:
            node.kill_all()
        image = pathlib.Path(c.target.image)
        with open(image, "r+b") as f:  # the tail of the log, torn: half of its last record
            data = f.read()
            last = data.rfind(b"g19")
            must(last > 0, "the log does not hold the last update in plain sight")
            f.seek(last)
            f.write(bytes(512))
        for node in c.nodes:
            node.start()
        wait_for("a clear end or a clean recovery", lambda: all(n.process.poll() is None and n.status()["phase_reason"] for n in c.nodes), 60)
        c.wait_members(c.nodes, 90)
        groups = len(c.nodes[0].status()["groups"])
        must(groups >= 19, f"{20 - groups} updates are gone, one record was torn")
    with Cluster(2) as c:
        for node in c.nodes:
            node.kill_all()
        c.target.stop()
        os.truncate(c.target.image, 1 << 20)
        c.target.start()
        for node in c.nodes:
            node.start()
        wait_for("it says what is wrong", lambda: all(n.process.poll() is None and not n.is_member() for n in c.nodes) and
                 re.search(r"quorum|LUN", c.nodes[0].status()["phase_reason"] + c.nodes[0].log.read_text()), 60)
    report("garbage", damaged_lun="superblock x2, beacon, torn record, truncated LUN: recovered or refused")


def flip(c: Cluster, r, offset: int, size: int) -> None:
    with open(c.target.image, "r+b") as f:
        f.seek(offset)
        block = bytearray(f.read(size))
        for _ in range(20):
            block[r.randrange(min(size, 256))] ^= 1 << r.randrange(8)
        f.seek(offset)
        f.write(block)


def broken_files() -> None:
    import random

    r = random.Random(3)
    refused = 0
    with Cluster(1) as c:
        node = c.nodes[0]
        node.kill_all()
        good = node.config.read_text()
        for round_ in range(200):
            text = bytearray(good.encode())
            for _ in range(r.randrange(1, 8)):
                text[r.randrange(len(text))] = r.randrange(1, 256)
            if round_ % 5 == 0:
                text = text[: r.randrange(len(text))]
            node.config.write_bytes(bytes(text))
            done = node.exec(str(node.build / "bin/holdfastd"), "--config", str(node.config), "--check", check=False, timeout=20)
            must(done.returncode >= 0, f"holdfastd died of signal {-done.returncode} on a broken file")
            if done.returncode != 0:
                refused += 1
                must(bool(done.stderr.strip() or done.stdout.strip()), "a broken file is refused without a word")
        node.config.write_text(good)
        node.start()
        wait_for("it works again", node.is_member, 60)
    report("garbage", broken_files=200, refused_with_a_reason=refused)


def under_stress(seconds: int, timeout_ms: int | None = None) -> dict:
    with Cluster(3) as c:
        if timeout_ms:
            set_timeout(c, timeout_ms)
        make_group(c, "web", 100)
        settled(c)
        time.sleep(3)
        epoch = c.nodes[0].status()["epoch"]
        scratch = c.folder / "stress"
        scratch.mkdir()
        cores = os.cpu_count() or 2
        stress = subprocess.Popen(["stress-ng", "--cpu", str(cores), "--vm", "2", "--vm-bytes", "1G", "--hdd", "2", "--hdd-bytes", "512M", "--io", "2",
                                   "--temp-path", str(scratch), "--timeout", f"{seconds}s", "--quiet"], stdin=subprocess.DEVNULL)
        try:
            while stress.poll() is None:
                time.sleep(5)
                nobody_removed(c)
            nobody_removed(c)
            must(settled(c) is not None, "the group is not online")
            late = [int(x) for n in c.nodes for x in re.findall(r"holdfastd ran (\d+) ms late", n.log.read_text())]
            return {"worst_late_ms": max(late, default=0), "regroups": c.nodes[0].status()["epoch"] - epoch}
        finally:
            if stress.poll() is None:
                stress.terminate()
                stress.wait()


def nobody_removed(c: Cluster) -> None:
    for node in c.nodes:
        must(node.process.poll() is None, f"{node.name}: the service ended")
        removed = re.findall(r"NODE_REMOVED .*|heartbeat-timeout.*", node.log.read_text())
        must(not removed, f"{node.name}: {removed[:3]}")


def short_timeouts_stress(seconds: int) -> None:
    """The same as `stress` with a heartbeat timeout of 300 ms."""
    report("short-timeouts-stress", seconds=seconds, heartbeat_timeout_ms=300, removed=0, **under_stress(seconds, 300))


def stress(seconds: int = 1800) -> None:
    """CPU, memory and I/O stress on the machine of all nodes, stock settings: no member is removed."""
    report("stress", seconds=seconds, removed=0, **under_stress(seconds))


ALL = {"move": (move, 20), "powerloss": (powerloss, 20), "groups": (groups, 10), "join": (join, 50), "killed": (killed, 20), "hung": (hung, 10),
       "partition": (partition, 5), "frozen": (frozen, 20), "forgot": (forgot, 20), "locker": (locker, 50), "away": (away, 1000), "garbage": (garbage, 100_000),
       "idle": (idle, 60), "updates": (updates, 10), "keys": (keys, 100_000), "files": (files, 10_000), "smallest": (smallest, 20), "stress": (stress, 1800),
       "groups500": (groups500, 10), "drain": (drain, 10), "idle100": (idle100, 60), "short-timeouts": (short_timeouts, 20),
       "sixteen": (sixteen, 10), "scrape": (scrape, 21), "scale": (scale, 5000), "witnesses": (witnesses, 10),
       "slow-witness": (slow_witness, 5), "idle-witnesses": (idle_witnesses, 120),
       "clients": (clients, 9), "clients10000": (clients10000, 5), "unit": (unit, 20), "thousand": (thousand, 5),
       "among": (one_among, 40), "sweep": (sweep, 3), "floor": (floor, 60), "short-timeouts-stress": (short_timeouts_stress, 1800)}
LONG = ("scale", "smallest", "stress", "short-timeouts-stress")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sections", nargs="*", help="what to measure")
    parser.add_argument("--rounds", type=int, help="instead of the default of each section")
    parser.add_argument("--json", help="writes the figures there as well")
    options = parser.parse_args()
    options.sections = [name.replace("hasty", "short-timeouts") for name in options.sections]  # the name in earlier releases
    unknown = [s for s in options.sections if s not in ALL]
    if unknown:
        parser.error(f"no such section: {', '.join(unknown)}; there are {', '.join(ALL)}")
    failed = 0
    for name in options.sections or [s for s in ALL if s not in LONG]:
        function, rounds = ALL[name]
        began, earlier = time.monotonic(), set(FIGURES) - {name}
        try:
            function(options.rounds or rounds)
        except (AssertionError, OSError, subprocess.SubprocessError, socket.error) as error:
            failed += 1
            report(name, failed=str(error).splitlines()[0] if str(error) else repr(error))
        else:
            failed += any(FIGURES[figure].get("held") is False for figure in FIGURES.keys() - earlier)
        print(f"{'':12}({name}: {time.monotonic() - began:.0f} s)", flush=True)
        if options.json:
            pathlib.Path(options.json).write_text(json.dumps(FIGURES, indent=1) + "\n")
    return failed


if __name__ == "__main__":
    sys.exit(main())
