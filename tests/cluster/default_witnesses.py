"""Two nodes and a LUN, with the witnesses that `holdfast setup` chooses. Counts and delays the syncs of the nodes' witnesses."""
from __future__ import annotations

import contextlib
import dataclasses
import pathlib
import random
import time
from collections.abc import Iterator

from hfcluster import Node, Prober, boot_now, run, wait_for
from scenario import PORT, make_group, online_on
from witnesses import WitnessCluster, set_witnesses, wait_until_current


class Syncs:
    """The syncs of a node's witness, from its next start on."""

    def __init__(self, node: Node):
        library, self.delay, self.log = (node.folder / name for name in ("slow_syncs.so", "sync-delay", "syncs"))
        run("cc", "-shared", "-fPIC", "-o", library, pathlib.Path(__file__).with_name("slow_syncs.c"))
        self.delay.touch()
        self.log.touch()
        node.witness.environment = {"LD_PRELOAD": str(library), "SYNC_DELAY_FILE": str(self.delay), "SYNC_LOG_FILE": str(self.log)}

    def slow_down(self, ms: int) -> None:
        self.delay.write_text(str(ms))

    def count(self, since: float, until: float = float("inf")) -> int:
        """The number of syncs that have ended between these times of `boot_now`."""
        return sum(since < float(line) <= until for line in self.log.read_text().splitlines())


@dataclasses.dataclass
class Failover:
    seconds: float
    syncs: int  # on the survivor, until the group answered there
    suspended_seconds: float  # the longest pause of the survivor's own group


class DefaultPair(WitnessCluster):
    def __init__(self, **options):
        super().__init__(2, quorum="lun", **options)
        self.syncs: dict[str, Syncs] = {}
        self.addresses: dict[str, str] = {}

    @property
    def devices(self) -> tuple[str, ...]:
        return "node:n1", "node:n2", self.target.url

    def form(self) -> None:
        super().form()
        for node in self.nodes:
            node.witness.kill()
            self.syncs[node.name] = Syncs(node)
            node.witness.start()
        self.nodes[0].cli("cluster", "set", "QuarantineThreshold=0", "ClusterGroupWaitDelay=3")
        set_witnesses(self.nodes[0], *self.devices)

    @contextlib.contextmanager
    def client_of(self, node: Node) -> Iterator[Prober]:
        """Runs the group that is named after the node there."""
        group = f"on-{node.name}"
        if group not in self.addresses:
            self.addresses[group] = make_group(self, group, 100 + node.number)
        if online_on(self, group, node, 60) != node.name:
            node.cli("group", "move", group, node.name, timeout=60)
        client = Prober(self, self.addresses[group], PORT, 0.01)
        try:
            wait_for(f"{group} answers", lambda: client.first_answer_after(0), 30)
            yield client
        finally:
            client.stop()

    def wait_until_idle(self, node: Node, seconds: float = 3) -> None:
        since = boot_now()
        wait_for(f"the witness on {node.name} has no sync for {seconds} s",
                 lambda: boot_now() - since > seconds and self.syncs[node.name].count(boot_now() - seconds) == 0, 60, 0.2)

    def fail_over(self, quorum_owner: Node, sync_ms: int) -> Failover:
        """Cuts the power of n1 while the syncs of n2 take `sync_ms`, and then restarts n1."""
        n1, n2 = self.nodes
        if n1.status()["quorum"]["owner"] != quorum_owner.number:
            n1.cli("quorum", "move", quorum_owner.name)
        wait_until_current(n1, *self.devices)
        syncs = self.syncs[n2.name]
        with self.client_of(n1) as moved, self.client_of(n2) as staying:
            time.sleep(3 + random.random())  # The cut hits an idle cluster, at any point between its periodic reads.
            syncs.slow_down(sync_ms)
            cut = boot_now()
            n1.power_loss()
            since = boot_now()
            answered = wait_for("the group of n1 answers again", lambda: moved.first_answer_after(since), 60, 0.2)
            wait_for("the group of n2 answers", lambda: staying.first_answer_after(answered), 60, 0.2)
            result = Failover(answered - cut, syncs.count(since, answered), staying.longest_outage(cut))
        syncs.slow_down(0)
        n1.power_on()
        self.wait_members(self.nodes, 60)
        return result
