"""Sections of the benchmark that measure the outage of clients with open connections."""
from __future__ import annotations

import statistics
import time

from echo_group import EchoGroup, logged
from figures import Limit, report, spread
from hfcluster import Cluster, Failure, wait_for
from support import outage_phases

ADDRESS = "10.99.1.100"


def fail_over(group: EchoGroup, logs: dict, event: str, timeout: float) -> dict[str, dict[str, float]]:
    """Cuts the power of the owner. Returns the figures of each client that logs `event` in time."""
    before = {name: len(logged(log, event)) for name, log in logs.items()}
    owner = group.owner()
    fault = group.cut_power(owner)

    def done() -> dict[str, float]:
        return {name: times[0] for name, log in logs.items() if (times := logged(log, event)[before[name]:])}

    try:
        wait_for("all clients are done", lambda: len(done()) == len(logs), timeout, 0.2)
    except Failure:
        if not done():
            raise
    story, listening = group.owner().json("postmortem"), logged(group.log, "listening")[-1]
    figures = {name: {"outage": at - fault, "after_listening": at - listening, **outage_phases(story, fault, at)} for name, at in done().items()}
    owner.power_on()
    group.cluster.wait_members(group.cluster.nodes, 60)
    time.sleep(1.5)  # a node that has just joined waits for a lease before it takes anything over
    return figures


def report_client(section: str, runs: list[dict[str, float]], limit: Limit | None) -> None:
    if not runs:
        return report(section, outage="endless")
    report(section, **spread("outage", [run["outage"] for run in runs]) | spread("after_listening", [run["after_listening"] for run in runs], limit))
    phases = [name for name in max(runs, key=len) if name not in ("outage", "after_listening")]
    report(section, **{f"{name}_ms": round(statistics.median(run.get(name, 0) for run in runs) * 1000, 1) for name in phases})


def clients(rounds: int) -> None:
    """From a power cut until a writing and a waiting client are served again, with and without tickle ACKs."""
    for tickles in (1, 0):
        with Cluster(3, control_groups=True) as c:
            group, runs = EchoGroup(c, {"ip": [f"Address={ADDRESS}", f"TickleAcks={tickles}"]}), []
            for _ in range(rounds):
                with group.client("writing", ADDRESS) as writing, group.client("waiting", ADDRESS) as waiting:
                    time.sleep(1.5)  # longer than the sampling interval
                    runs.append(fail_over(group, {"writing": writing, "waiting": waiting}, "served", 5))
        for mode in ("writing", "waiting"):
            served = [run[mode] for run in runs if mode in run]
            if tickles and len(served) < rounds:
                raise Failure(f"the {mode} client was served in {len(served)} of {rounds} rounds")
            report_client(mode if tickles else f"{mode}-without-tickle", served, Limit(100, "process") if tickles else None)


def clients10000(rounds: int) -> None:
    """From a power cut until the last of 10,000 waiting clients has noticed."""
    runs = []
    with Cluster(3, control_groups=True) as c:
        group = EchoGroup(c, {"ip": [f"Address={ADDRESS}"]})
        for _ in range(rounds):
            with group.client("waiting", ADDRESS, 10_000) as log:
                group.wait_until_shared(10_000)
                runs.append(fail_over(group, {"all": log}, "noticed", 30)["all"])
    report_client("clients10000", runs, Limit(1000, "process"))
