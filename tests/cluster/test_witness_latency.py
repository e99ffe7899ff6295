"""The status shows the latency of each witness, and warns of a witness that would delay a failover."""
import shlex

import pytest
from default_witnesses import DefaultPair
from hfcluster import wait_for
from test_witnesses import warning

pytestmark = pytest.mark.long


def write_ms(node, device):
    return next(witness["write_latency_us"] for witness in node.status()["quorum"]["witnesses"] if witness["device"] == device) / 1000


def is_warned(node):
    return any(one["code"] == "witness-slow" for one in node.status()["warning_details"])


def test_a_slow_system_disk_is_reported_until_the_margin_suffices():
    with DefaultPair() as c:
        n1, n2 = c.nodes
        wait_for("both nodes show a latency", lambda: all(write_ms(node, "node:n2") for node in c.nodes), 30)
        c.syncs["n2"].slow_down(300)
        for node in c.nodes:
            assert "witness node:n2 needs" in warning(node, "witness-slow")
            assert write_ms(node, "node:n2") >= 300
        assert "node:n2, current, read " in n2.cli("quorum", "status").stdout
        n1.cli(*shlex.split(warning(n2, "witness-slow").partition("run: holdfast ")[2]))
        wait_for("the warning ends", lambda: not any(is_warned(node) for node in c.nodes), 30)
