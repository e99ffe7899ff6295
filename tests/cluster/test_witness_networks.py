"""Sessions to file witnesses over networks that fail partly."""
import json
import time

from hfcluster import Node, wait_for
from witnesses import PORT, WitnessCluster, set_witnesses


def commits(node: Node, size: int = 1) -> None:
    wait_for("an update commits", lambda: node.cli("db", "set", "apps/shop", f"At={time.time_ns()}{'x' * size}"), 40)


def add_rule(node: Node, hook: str, rule: str) -> None:
    node.exec("nft", "-f", "-", input=f"table inet witness {{\n chain {hook} {{\n  type filter hook {hook} priority 0;\n  {rule}\n }}\n}}\n")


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
