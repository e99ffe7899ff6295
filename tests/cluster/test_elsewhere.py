"""The cluster through another of its nodes, for a machine whose own service is away."""
from __future__ import annotations

import json
import signal

from hfcluster import Node, wait_for
from scenario import make_group, online_on


def ask(node: Node, *argv: str, check: bool = True):
    """The command as on an installed node: it finds its service, and the other nodes, by the configuration."""
    return node.exec(str(node.build / "bin/holdfast"), "--config", str(node.config), *argv, check=check, timeout=90)


def test_another_node_answers(three):
    first, second, third = three.nodes
    make_group(three, "web", 80)
    assert ask(first, "cluster", "status").stderr == ""
    first.stop()
    three.wait_members([second, third])

    seen = ask(first, "cluster", "status", "--json")
    assert json.loads(seen.stdout)["node_name"] == "n2"
    assert json.loads(seen.stderr)["node"] == "n2"
    assert ask(first, "group", "list").stderr.startswith("holdfast: The local holdfastd is unavailable; using node n2")
    home = online_on(three, "web", second)
    to = "n3" if home == "n2" else "n2"
    ask(first, "group", "move", "web", to, "--no-hold")
    assert three.group_online("web", second) == to
    ask(first, "group", "set", "web", "Description=from afar")
    assert "root@n1 via holdfast" in json.loads(ask(first, "log", "--json").stdout)[0]["cause"]

    assert json.loads(ask(first, "--node", "n3", "cluster", "status", "--json").stdout)["node_name"] == "n3"
    unknown = ask(first, "--node", "n9", "cluster", "status", check=False)
    assert unknown.returncode == 1 and "'n9': no such node" in unknown.stderr and "n1, n2, n3" in unknown.stderr
    # What only this machine's service can do says so.
    local = ask(first, "node", "add", "n4", "--address", "a=10.99.1.4", "--address", "b=10.99.2.4", check=False)
    assert local.returncode == 3 and str(first.socket) in local.stderr

    # The next one is tried when one hangs.
    second.signal_service(signal.SIGSTOP)
    try:
        wait_for("the third answers", lambda: "using node n3" in ask(first, "group", "list").stderr, 30)
    finally:
        second.signal_service(signal.SIGCONT)
    three.wait_members([second, third], 60)

    second.cli("node", "evict", "n1", "--yes")
    refused = ask(first, "cluster", "status", check=False)
    assert refused.returncode == 3 and refused.stderr.count("the certificate of node 'n1' was revoked") == 2, refused.stderr


def test_a_service_that_hangs_is_passed_over(three):
    """Connections to it are taken by the kernel, and nobody answers."""
    first, second, third = three.nodes
    first.signal_service(signal.SIGSTOP)
    three.wait_members([second, third], 30)
    changed = ask(first, "group", "create", "web")
    assert "using node n2" in changed.stderr
    first.signal_service(signal.SIGCONT)
    three.wait_members(three.nodes, 60)
    assert ask(first, "group", "list").stderr == ""
