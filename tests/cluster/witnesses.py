"""Clusters with file witnesses: holdfast-witness on every node, and on machines outside the cluster.

    with WitnessCluster(3) as c: ...                              # no target; the quorum is node:n1
    with WitnessCluster(2, quorum="lun", outside=1) as c: ...     # c.target.url, c.nodes[0].witness.device, c.outside[0].device
    with WitnessCluster(2, quorum="outside", outside=3) as c: ... # the quorum is c.outside[0]
"""
from __future__ import annotations

import json
import os
import pathlib
import signal
import subprocess

from hfcluster import BUILD, NETS, Cluster, Node, run, wait_for

PORT = 7422


class Witness:
    """One holdfast-witness in the namespace of `host`."""

    def __init__(self, host: Node):
        self.host, self.device = host, f"node:{host.name}"
        self.directory = host.folder / "state-witness"
        self.process: subprocess.Popen | None = None
        self.environment: dict[str, str] = {}

    @property
    def build(self) -> pathlib.Path:
        """The build of the host, unless that release has no witness."""
        return self.host.build if (self.host.build / "bin/holdfast-witness").exists() else BUILD

    def cli(self, *argv: str, check: bool = True) -> subprocess.CompletedProcess:
        return self.host.exec(str(self.build / "bin/holdfast"), "witness", *argv, "--dir", str(self.directory), check=check)

    def start(self) -> None:
        """Does nothing if the witness runs."""
        if self.process and self.process.poll() is None:
            return
        with open(self.host.log, "a") as log:
            self.process = subprocess.Popen([*self.host.inside, str(self.build / "bin/holdfast-witness"), "--dir", str(self.directory)],
                                            stdout=log, stderr=log, start_new_session=True, env=os.environ | self.environment)
        wait_for(f"the witness on {self.host.name} answers", lambda: self.cli("list", check=False).returncode == 0)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def freeze(self) -> None:
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self) -> None:
        self.process.send_signal(signal.SIGCONT)

    @property
    def file(self) -> pathlib.Path:
        """The data file of its only cluster."""
        [path] = self.directory.glob("*/data")
        return path

    def lose_file(self) -> None:
        self.kill()
        self.file.unlink()
        self.start()


class OutsideWitness(Witness):
    """A witness on its own machine, which the nodes reach on the network `san`. `device` is set when the cluster has joined it."""

    def __init__(self, cluster: Cluster, number: int):
        super().__init__(Node(cluster, 200 + number))
        self.address, self.device = self.host.address["san"], ""

    def token(self) -> str:
        made = json.loads(self.cli("token", "--address", self.address, "--json").stdout)
        self.device = made["device"]
        return made["token"]

    def enroll(self, node: Node) -> str:
        return node.json("--config", str(node.config), "witness", "join", self.token())["device"]

    def cut_off(self, *nodes: Node) -> None:
        """Silently drops the packets of these nodes, or of all nodes."""
        self.host.block(*(nodes or self.host.cluster.nodes), nets=NETS)

    def reconnect(self) -> None:
        self.host.unblock()

    def power_loss(self) -> None:
        self.host.port("san", False)
        self.kill()

    def power_on(self) -> None:
        self.host.port("san", True)
        self.start()


class WitnessNode(Node):
    """As under systemd, the witness starts before holdfastd, and survives stop() and kill_service()."""

    def __init__(self, *args, **kw):
        super().__init__(*args, **kw)
        self.witness = Witness(self)

    def start(self) -> None:
        self.witness.start()
        super().start()

    def kill_all(self) -> None:
        super().kill_all()
        self.witness.kill()


class WitnessCluster(Cluster):
    node_type = WitnessNode

    def __init__(self, nodes: int, quorum: str = "node", outside: int = 0, target: bool = False, **kw):
        """`quorum`: the first witness, which is "node", "outside" or "lun". `outside`: the number of enrolled outside witnesses.
        `target`: start tgtd although the first witness is a file."""
        super().__init__(nodes, target=target or quorum == "lun", **kw)
        self.quorum, self.outside_count = quorum, outside
        self.outside: list[OutsideWitness] = []

    def add_outside(self) -> OutsideWitness:
        """Starts another outside witness, without enrolling it."""
        self.outside.append(OutsideWitness(self, len(self.outside) + 1))
        self.outside[-1].start()
        return self.outside[-1]

    def quorum_options(self) -> list[str]:
        if self.quorum == "lun":
            return super().quorum_options()
        first = self.nodes[0]
        first.witness.start()
        device = first.witness.device if self.quorum == "node" else self.add_outside().token()
        return ["--quorum", device, "--state-dir", str(first.folder / "state")]

    def form(self) -> None:
        super().form()
        while len(self.outside) < self.outside_count:
            self.add_outside().enroll(self.nodes[0])

    def close(self) -> None:
        for witness in self.outside:
            witness.kill()
            run("ip", "netns", "del", witness.host.ns, check=False)
        super().close()


def witness_states(node: Node) -> dict[str, tuple[str, list[str]]]:
    return {witness["device"]: (witness["state"], witness["unreachable_from"]) for witness in node.status()["quorum"]["witnesses"]}


def wait_until_current(node: Node, *devices: str) -> None:
    wait_for(f"all members reach {devices}", lambda: witness_states(node) == {device: ("current", []) for device in devices}, 60, 0.2)


def set_witnesses(node: Node, *devices: str) -> None:
    node.cli("--yes", "quorum", "set", *devices)
    wait_until_current(node, *devices)
