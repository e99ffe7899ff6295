"""Steps that an administrator takes on a whole cluster."""
from __future__ import annotations

import subprocess

from hfcluster import Cluster, Node, wait_for


def as_nobody(node: Node, *argv: str) -> subprocess.CompletedProcess:
    return node.exec("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", str(node.build / "bin/holdfast"),
                     "--socket", str(node.socket), *argv, check=False)


def local(node: Node, *argv: str, check: bool = True) -> subprocess.CompletedProcess:
    """Runs a command that reads the node's holdfast.toml."""
    return node.cli("--config", str(node.config), *argv, check=check)


def stop_all(nodes: list[Node]) -> None:
    for node in reversed(nodes):
        node.stop()


def start_all(cluster: Cluster, nodes: list[Node]) -> None:
    for node in nodes:
        node.power_on()
    cluster.wait_members(nodes, 60)


def set_quorum_device(node: Node, old: str, new: str) -> None:
    node.config.write_text(node.config.read_text().replace(old, new))


def wait_warning(node: Node, text: str) -> None:
    wait_for(f"the warning '{text}'", lambda: any(text in warning for warning in node.status()["warnings"]), every=0.2)


def create(node: Node, name: str, group: str, kind: str, *properties: str, check: bool = True) -> subprocess.CompletedProcess:
    return node.cli("resource", "create", name, "--group", group, "--type", kind, *properties, check=check)
