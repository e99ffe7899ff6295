"""Rules of the cluster that people rely on: quarantine, and the end of a shutdown."""
from __future__ import annotations

import re
import signal

import pytest
from hfcluster import Cluster, wait_for
from scenario import make_group, online_on

# Needs a while to end once it was asked to.
SLOW = """
import pathlib, signal, sys, time
runs = pathlib.Path(sys.argv[1])
runs.touch()
def end(*_):
    time.sleep(3)
    runs.unlink()
    sys.exit()
signal.signal(signal.SIGTERM, end)
while True: time.sleep(1)
"""


def departures(seen_by, node) -> int:
    return seen_by.json("db", "get", f"nodes/{node.number}").get("Departures", 0)


def test_a_node_that_leaves_again_and_again_is_quarantined():
    with Cluster(3) as c:
        n1, _, n3 = c.nodes
        for count in (1, 2, 3):
            n3.power_loss()
            wait_for("it is counted", lambda: departures(n1, n3) == count, 20)  # noqa: B023
            n3.power_on()
            c.wait_members(c.nodes, 60)
        n1.cli("group", "create", "app", "PreferredOwners=n3")
        n1.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", "CommandLine=/bin/sleep 1000000")
        n1.cli("group", "online", "app")
        assert online_on(c, "app", n1) != n3.name


def test_a_node_that_only_stood_still_is_not():
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        for _ in range(2):
            n3.signal_service(signal.SIGSTOP)
            c.wait_members([n1, n2], 20)
            wait_for("it is counted", lambda: departures(n1, n3) == 1, 20)
            n3.signal_service(signal.SIGCONT)
            c.wait_members(c.nodes, 60)
            wait_for("it is excused", lambda: departures(n1, n3) == 0, 20)


def test_a_shutdown_has_ended_when_it_says_so():
    with Cluster(3) as c:
        program = c.folder / "program.py"
        program.write_text(SLOW)
        runs = [c.folder / f"runs{n.number}" for n in c.nodes]
        for node, file in zip(c.nodes, runs):
            group = f"app{node.number}"
            node.cli("group", "create", group, f"PreferredOwners={node.name}")
            node.cli("resource", "create", group, "--group", group, "--type", "generic-program",
                     f"CommandLine=/usr/bin/python3 {program} {file}")
            node.cli("group", "online", group)
        wait_for("all run", lambda: all(file.exists() for file in runs), 30)
        c.nodes[2].cli("--wait", "60", "cluster", "shutdown", "--yes")
        assert not [file for file in runs if file.exists()]


def test_a_group_waits_for_no_preferred_owner_that_has_just_died():
    """ClusterGroupWaitDelay is for nodes that have not come up yet."""
    with Cluster(3) as c:
        n1, n2, _ = c.nodes
        make_group(c, "web", 100)
        n1.cli("group", "set", "web", "PreferredOwners=n2")
        n1.cli("group", "move", "web", "n2")
        wait_for("it runs there", lambda: c.group_online("web", n1) == "n2", 30)
        n2.power_loss()
        wait_for("it runs elsewhere", lambda: c.group_online("web", n1) in ("n1", "n3"), 15)


def test_a_group_is_back_soon_after_its_network():
    """The switch of the clients is away for a while; heartbeats go on over another network."""
    with Cluster(3) as c:
        make_group(c, "web", 100)
        online_on(c, "web", c.nodes[0])
        for node in c.nodes:
            node.port("a", False)
        wait_for("it has failed", lambda: any(g["state_text"] == "Failed" for g in c.nodes[0].status()["groups"]), 60)
        wait_for("why says what for", lambda: "node 'n2' is not ready: network interface a" in c.nodes[0].cli("why", "group", "web").stdout)
        for node in c.nodes:
            node.port("a", True)
        online_on(c, "web", c.nodes[0], 20)


@pytest.mark.long
def test_a_group_is_back_soon_after_its_target():
    """Of a LUN that is given by its address no kernel knows whether it is there."""
    with Cluster(2, second_portal=True) as c:
        n1 = c.nodes[0]
        url = c.target.add_lun(2, 16).replace(c.target.address, c.second_portal)
        n1.cli("group", "create", "db")
        n1.cli("resource", "create", "disk", "--group", "db", "--type", "physical-disk", f"Device={url}", "UnreachableTolerance=1s",
               "AcquireTimeout=2s", "RestartThreshold=0")
        n1.cli("group", "online", "db")
        for node in c.nodes:
            node.block_portal(c.second_portal)
        causes = ("Group 'db' is down", "State: Pending", f"portal {c.second_portal}:3260", "is not ready for resource 'disk': Cannot log in")
        wait_for("why says what for", lambda: all(cause in n1.cli("why", "group", "db").stdout for cause in causes), 120, 0.5)
        for node in c.nodes:
            node.unblock_portal()
        online_on(c, "db", n1, 40)


def test_a_lun_by_its_address_and_by_its_identity_is_one_disk():
    with Cluster(1) as c:
        (n1,) = c.nodes
        url = c.target.add_lun(2, 16)
        n1.cli("group", "create", "g")
        n1.cli("group", "offline", "g")
        by_url = ("resource", "create", "url", "--group", "g", "--type", "physical-disk", f"Device={url}")
        n1.cli(*by_url)
        identity = n1.json("db", "get", "resources/url")["LunIdentity"]
        assert re.match(r"(naa|eui|t10)\.", identity)
        by_identity = ("resource", "create", "naa", "--group", "g", "--type", "physical-disk", f"Device={identity}")
        assert "belongs to resource 'url'" in n1.cli(*by_identity, check=False).stderr
        n1.cli("resource", "delete", "url")
        n1.cli(*by_identity)
        assert "belongs to resource 'naa'" in n1.cli(*by_url, check=False).stderr
