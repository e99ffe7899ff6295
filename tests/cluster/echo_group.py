"""A group with the service of echo.py, and its clients in the switch's namespace."""
from __future__ import annotations

import contextlib
import pathlib
import secrets
import subprocess
import time

from hfcluster import Cluster, Node, ip_in, wait_for
from scenario import PORT, online_on

ECHO = pathlib.Path(__file__).with_name("echo.py")


def logged(log: pathlib.Path, what: str) -> list[float]:
    lines = log.read_text().splitlines() if log.exists() else []
    return [float(line.split()[1]) for line in lines if line.startswith(what)]


class EchoGroup:
    """The group `echo`, online. `addresses` maps the name of each virtual IP to its properties."""

    def __init__(self, cluster: Cluster, addresses: dict[str, list[str]], addresses_start_last: bool = False) -> None:
        self.cluster, self.log = cluster, cluster.folder / "echo.log"
        ip_in(cluster.switch, "addr", "add", "fd99::254/64", "dev", "br-a", "nodad")
        node = cluster.nodes[0]
        node.cli("cluster", "set", "QuarantineThreshold=0")  # cut_power() chooses the next owner
        node.cli("group", "create", "echo", "PersistentState=0")
        for name, properties in addresses.items():
            node.cli("resource", "create", name, "--group", "echo", "--type", "ip-address", "Network=a", *properties)
        node.cli("resource", "create", "service", "--group", "echo", "--type", "generic-program", "WaitForReady=1",
                 f"CommandLine={ECHO} serve :: {PORT} {self.log}", *([] if addresses_start_last else [f"Dependencies={','.join(addresses)}"]))
        for name in addresses if addresses_start_last else []:
            node.cli("resource", "set", name, "Dependencies=service")
        node.cli("group", "online", "echo")

    def owner(self) -> Node:
        running = next(node for node in self.cluster.nodes if node.process)
        return self.cluster.node(online_on(self.cluster, "echo", running, 30))

    @contextlib.contextmanager
    def client(self, mode: str, address: str, count: int = 1):
        """Yields the log of a client that has been served."""
        log = self.cluster.folder / f"client-{secrets.token_hex(3)}"
        with subprocess.Popen(["ip", "netns", "exec", self.cluster.switch, ECHO, mode, address, str(PORT), log, str(count)]) as process:
            try:
                wait_for("the client is served", lambda: logged(log, "served"), 60)
                yield log
            finally:
                process.kill()

    def wait_until_shared(self, connections: int) -> None:
        def stored() -> set[int]:
            return {node.status()["counters"]["client-connections"] for node in self.cluster.nodes if node.process}

        wait_for(f"every node has {connections} connections", lambda: stored() == {connections}, 30)

    def cut_power(self, node: Node) -> float:
        """Returns the time of the cut. The group goes to the next quorum owner, which has all events for `postmortem` without a journal."""
        quorum_owner = node.status()["quorum"]["owner"]
        others = sorted((other for other in self.cluster.nodes if other is not node), key=lambda other: other.number != quorum_owner)
        node.cli("group", "set", "echo", f"PreferredOwners={node.name},{others[0].name}")
        cut = time.time()
        node.power_loss()
        wait_for("another node has the group", lambda: self.owner() is not node, 30, 0.5)
        node.exec("ss", "--kill", "--tcp", check=False)  # the sockets would otherwise survive in its namespace
        return cut
