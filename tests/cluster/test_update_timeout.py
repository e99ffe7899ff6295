"""A member that sends heartbeats but acknowledges no updates cannot block the cluster."""
import time

from hfcluster import Cluster


def test_the_member_is_removed_after_the_configured_time():
    with Cluster(3) as c:
        n1, _, n3 = c.nodes
        n1.cli("cluster", "set", "UpdateTimeoutMs=7000")
        n3.exec("nft", "table inet stall { chain in { type filter hook input priority 0; tcp dport 7420 drop; tcp sport 7420 drop; }; }")
        began = time.monotonic()
        n1.cli("group", "create", "g")
        assert time.monotonic() - began > 5.5, "the default of 5 s must not apply"
        assert "NODE_REMOVED n3" in n1.log.read_text()
