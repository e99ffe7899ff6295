"""What several cluster tests share: groups, and who serves an address."""
from __future__ import annotations

import contextlib
from collections.abc import Iterator

from hfcluster import BUILD, Cluster, Node, wait_for

PORT = 8000


def make_group(cluster: Cluster, name: str, last_byte: int, at: Node | None = None) -> str:
    """An address and a program that serves on it; online. Returns the address."""
    node = at or cluster.nodes[0]
    address = f"10.99.1.{last_byte}"
    node.cli("group", "create", name)
    node.cli("resource", "create", f"{name}-ip", "--group", name, "--type", "ip-address", f"Address={address}", "PrefixLength=24",
             "Network=a")
    node.cli("resource", "create", f"{name}-srv", "--group", name, "--type", "generic-program",
             f"CommandLine={BUILD}/tests/greeter {address} {PORT} {name}", f"Dependencies={name}-ip")
    node.cli("group", "online", name)
    return address


@contextlib.contextmanager
def two_with_web() -> Iterator[Cluster]:
    """Two nodes with the group `web`, open for other users. n1 decides where groups go, and so knows of their moves without a journal."""
    with Cluster(2) as cluster:
        cluster.folder.chmod(0o755)
        make_group(cluster, "web", 100)
        online_on(cluster, "web", cluster.nodes[0])
        yield cluster


def holders(cluster: Cluster, address: str) -> list[str]:
    """Nodes that have the address at this moment."""
    return [n.name for n in cluster.nodes if n.has_address(address)]


def online_on(cluster: Cluster, group: str, seen_by: Node, timeout: float = 15) -> str:
    return wait_for(f"group {group} is online, seen by {seen_by.name}", lambda: cluster.group_online(group, seen_by), timeout)


def await_proven(node: Node, *resources: str, timeout: float = 30) -> None:
    """Waits until these resources have run long enough that their failure concerns the group."""
    wait_for("no resource is new", lambda: all("Unproven" not in node.json("db", "get", f"resources/{name}") for name in resources), timeout)


def never_twice(cluster: Cluster, address: str) -> None:
    """Raises a plain AssertionError, because `wait_for` would retry after a Failure."""
    found = holders(cluster, address)
    # The address may have moved between two queries, so the first node is asked again.
    assert len(found) < 2 or not cluster.node(found[0]).has_address(address), f"{address} is on {found} at once"


def add_late_crash(cluster: Cluster, on: Node | None = None, seconds: float = 1, restarts: int = 0) -> None:
    """Starts the group `db`. After crash_on(), its program exits that long after each start on the node."""
    node, program, broken = on or cluster.nodes[0], cluster.folder / "db", cluster.folder / "broken"
    program.write_text(f"#!/bin/sh\nip -o address | grep -qf {broken} && sleep {seconds} && exit 1\nexec sleep 1000000\n")
    program.chmod(0o755)
    broken.touch()
    node.cli("group", "create", "db", "PersistentState=0")
    node.cli("resource", "create", "db", "--group", "db", "--type", "generic-program", f"CommandLine={program}", f"RestartThreshold={restarts}")
    node.cli("group", "online", "db", "--node", node.name)


def crash_on(node: Node) -> None:
    (node.cluster.folder / "broken").write_text(f"10.99.1.{node.number}/\n")
