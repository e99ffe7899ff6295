"""Resource monitors: one that crashes or hangs costs its own resources and nobody else, in every entry point."""
from __future__ import annotations

import signal
import time

import pytest
from conftest import REPEAT
from hfcluster import BUILD, Cluster, wait_for

LIMITS = ["DeadlockTimeout=1000", "PendingTimeout=1000", "LooksAlivePollInterval=100", "IsAlivePollInterval=150", "RestartDelay=100",
          "RestartThreshold=1000000"]


def published(node, resource: str) -> dict[str, str]:
    found = next(r for r in node.status()["resources"] if r["name"] == resource)
    return dict(p.split("=", 1) for p in found["published"])


def online(node, resource: str) -> bool:
    return next(r for r in node.status()["resources"] if r["name"] == resource)["state_text"] == "Online"


class Bench:
    """One node: `steady`, a program in the shared monitor, and `odd`, a resource that misbehaves in one of its own."""

    def __init__(self, cluster: Cluster):
        self.cluster, self.node = cluster, cluster.nodes[0]
        self.script = cluster.folder / "script"
        # Time to let the lease lapse (1.3 s) without ending the monitors; the limit is read when the service starts.
        self.node.cli("cluster", "set", "MonitorSilenceMs=10000")
        self.node.stop()
        self.node.start()
        cluster.wait_members([self.node], 40)
        self.node.cli("group", "create", "steady")
        self.node.cli("resource", "create", "steady", "--group", "steady", "--type", "generic-program", "CommandLine=/bin/sleep infinity")
        self.node.cli("group", "create", "odd")
        self.node.cli("resource-type", "set", "fault", "SeparateMonitor=1", "--force")
        self.node.cli("resource", "create", "odd", "--group", "odd", "--type", "fault", "SeparateMonitor=1", f"Script={self.script}", *LIMITS)
        for group in ("steady", "odd"):
            self.node.cli("group", "online", group)
        self.service = self.node.process.pid
        self.steady = published(self.node, "steady")
        assert published(self.node, "odd")["MonitorProcessId"] != self.steady["MonitorProcessId"]

    def untouched(self) -> None:
        assert self.node.process.poll() is None and self.node.process.pid == self.service
        assert published(self.node, "steady") == self.steady, "the same program in the same monitor"

    def odd_monitor(self) -> str:
        """Empty while it is not online."""
        return published(self.node, "odd")["MonitorProcessId"] if online(self.node, "odd") else ""

    def provoke(self, entry: str) -> None:
        """Makes the monitor call the entry point."""
        if entry in ("open", "online"):
            self.node.cli("group", "offline", "odd")
            self.node.cli("--wait", "0", "group", "online", "odd")
        elif entry == "offline":
            self.node.cli("--wait", "0", "group", "offline", "odd")
        elif entry == "terminate":
            self.node.cli("resource", "fail", "odd")
        elif entry in ("hold", "release"):  # the working lease lapses while the service hangs
            self.node.signal_service(signal.SIGSTOP)
            time.sleep(2.0)
            self.node.signal_service(signal.SIGCONT)


@pytest.fixture(scope="module")
def bench():
    with Cluster(1, plugins=[str(BUILD / "tests/plugins")]) as cluster:
        yield Bench(cluster)


@pytest.mark.parametrize("mode", ["crash", "hang"])
@pytest.mark.parametrize("entry", ["open", "online", "offline", "terminate", "looks_alive", "is_alive", "hold", "release"])
def test_only_its_own_resources_fail(bench, entry, mode):
    for _ in range(REPEAT):
        before = wait_for("it is online", bench.odd_monitor, 30)
        bench.script.write_text(f"{mode} {entry}")
        bench.provoke(entry)
        wait_for("it has struck", lambda: not bench.script.exists(), 30)
        if entry == "offline":
            bench.node.cli("--wait", "0", "group", "online", "odd")
        wait_for("it is back, in another monitor", lambda: bench.odd_monitor() not in ("", before), 60)  # noqa: B023
        bench.untouched()


def test_a_plug_in_that_could_not_be_loaded_is_tried_again(tmp_path):
    whole = (BUILD / "tests/plugins/actor.so").read_bytes()
    plugin = tmp_path / "actor.so"
    plugin.write_bytes(whole[:10])
    with Cluster(1, plugins=[str(tmp_path)]) as cluster:
        node = cluster.nodes[0]
        node.cli("group", "create", "late")
        node.cli("resource", "create", "late", "--group", "late", "--type", "actor", "--force", "RestartDelay=100", "RestartThreshold=1000000")
        node.cli("--wait", "0", "group", "online", "late")
        wait_for("the reason is told", lambda: b"Failed (Cannot load the plug-in" in node.log.read_bytes(), 20)
        (tmp_path / "new").write_bytes(whole)
        (tmp_path / "new").rename(plugin)
        wait_for("it is online", lambda: online(node, "late"), 20)
