"""Sessions to file witnesses over networks that fail partly."""
import json
import time

import pytest

from hfcluster import Node, wait_for
from witnesses import PORT, WitnessCluster, set_witnesses


def commits(node: Node, size: int = 1) -> None:
    wait_for("an update commits", lambda: node.cli("db", "set", "apps/shop", f"At={time.time_ns()}{'x' * size}"), 40)


def add_rule(node: Node, hook: str, rule: str) -> None:
    node.exec("nft", "-f", "-", input=f"table inet witness {{\n chain {hook} {{\n  type filter hook {hook} priority 0;\n  {rule}\n }}\n}}\n")


def restart_witnesses(c: WitnessCluster) -> None:
    for node in c.nodes:
        node.witness.kill()
        node.witness.start()


def test_a_switch_that_drops_jumbo_frames_stops_neither_a_start_nor_a_takeover():
    with WitnessCluster(3) as c:
        set_witnesses(c.nodes[0], *(node.witness.device for node in c.nodes))
        c.nodes[0].cli("cluster", "shutdown", "--yes")
        for node in c.nodes:
            node.process.wait(60)
            node.process = None
            node.exec("ip", "link", "set", "dev", "a", "mtu", "9000", "gso_max_segs", "1")
        for node in c.nodes:
            node.start()
        c.wait_members(c.nodes, 60)
        commits(c.nodes[0], 20_000)
        owner = c.nodes[c.nodes[0].status()["quorum"]["owner"] - 1]
        owner.power_loss()
        commits(next(node for node in c.nodes if node is not owner), 20_000)


# A witness sees these packets. Each fault lets the connection open, and the last two also let the login pass.
@pytest.mark.parametrize("hook, rule", [
    pytest.param("output", f"tcp sport {PORT} meta length > 200 drop", marks=pytest.mark.long),
    pytest.param("input", f"tcp dport {PORT} meta length > 200 drop", marks=pytest.mark.long),
    ("input", f"tcp dport {PORT} meta length > 1200 drop"),
    pytest.param("input", f"tcp dport {PORT} meta length > 1200 reject with tcp reset", marks=pytest.mark.long),
], ids=["silent login", "lost login", "lost writes", "reset writes"])
def test_a_session_moves_to_the_network_that_works(hook, rule):
    with WitnessCluster(3) as c:
        first = c.nodes[0]
        set_witnesses(first, *(node.witness.device for node in c.nodes))
        for node in c.nodes:
            add_rule(node, hook, f"meta {'iifname' if hook == 'input' else 'oifname'} a {rule}")
        for _ in range(2):  # Whichever network the sessions have, one round begins on the faulty network.
            restart_witnesses(c)
            commits(first, 20_000)
        first.cli("--config", str(first.config), "quorum", "verify")


def test_a_member_retries_a_refusing_witness_rarely_but_at_once_in_a_takeover():
    with WitnessCluster(2, outside=1) as c:
        (first, second), [witness] = c.nodes, c.outside
        set_witnesses(first, "node:n1", "node:n2", witness.device)
        if first.status()["quorum"]["owner"] != first.number:
            first.cli("quorum", "move", first.name)
        add_rule(second, "output", f"ip daddr {witness.address} tcp dport {PORT} tcp flags syn counter")

        def attempts() -> int:
            items = json.loads(second.sh("nft --json list table inet witness"))["nftables"]
            return [item["rule"]["expr"][-1]["counter"]["packets"] for item in items if "rule" in item][0]

        witness.kill()
        wait_for("the pauses have grown", lambda: attempts() >= 7, 30)
        before, begun = attempts(), time.monotonic()
        wait_for("n2 keeps trying", lambda: attempts() >= before + 4, 30)
        assert time.monotonic() - begun > 3
        witness.start()
        first.power_loss()
        commits(second)
