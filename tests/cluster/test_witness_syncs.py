"""The witnesses on system disks need few syncs, in a failover and in an idle cluster."""
import json

import pytest
from default_witnesses import DefaultPair
from hfcluster import boot_now, wait_for
from releases import compared_builds


@pytest.mark.long
def test_a_failover_waits_for_at_most_six_syncs():
    with DefaultPair() as c:
        assert 4 <= c.fail_over(c.nodes[0], 200).syncs <= 6


@pytest.mark.long
def test_commands_see_that_an_idle_cluster_runs():
    with DefaultPair() as c, compared_builds() as builds:
        n1, n2 = c.nodes
        for each in builds:
            for device in c.devices:
                c.wait_until_idle(n1)
                verified = n2.exec(str(each[1] / "bin/holdfast"), "--config", str(n2.config), "--json", "quorum", "verify", "--device", device)
                assert json.loads(verified.stdout)["alive"], device


def test_a_witness_is_idle_only_while_all_nodes_are_members():
    with DefaultPair() as c:
        n1, n2 = c.nodes
        c.wait_until_idle(n1)
        n2.stop()
        since = boot_now()
        wait_for("the disk heartbeats resume", lambda: c.syncs["n1"].count(since) > 20, 30, 0.2)
        n2.start()
        c.wait_until_idle(n1)
