"""Networks are added, renumbered and removed on a running cluster."""
import json

import pytest
from hfcluster import Cluster, ip_in, wait_for
from scenario import make_group, online_on
from witnesses import WitnessCluster, set_witnesses


def addresses(cluster, prefix):
    return [f"{node.name}={prefix}.{node.number}" for node in cluster.nodes]


def add_subnet(nodes, device, prefix):
    for node in nodes:
        ip_in(node.ns, "addr", "add", f"{prefix}.{node.number}/24", "dev", device)


def remove_subnet(nodes, device, prefix):
    for node in nodes:
        ip_in(node.ns, "addr", "del", f"{prefix}.{node.number}/24", "dev", device)


def networks(node):
    return {network["name"]: network["state"] for network in node.json("network", "list")}


def wait_networks(nodes, wanted):
    wait_for(f"the networks are {wanted}", lambda: all(networks(node) == wanted for node in nodes))


def refused(node, *argv):
    done = node.cli(*argv, "--json", check=False)
    assert done.returncode == 1, done.stdout + done.stderr
    return done.stdout + done.stderr


def test_networks_change_without_a_regroup():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        n1.start_app()
        n2.config.write_text("# Rack 7\n" + n2.config.read_text())
        epoch = n1.status()["epoch"]
        n2.cli("network", "remove", "a")
        wait_networks(c.nodes, {"b": "up"})
        assert "no other network" in refused(n1, "network", "remove", "b")

        add_subnet(c.nodes, "b", "10.98.2")
        n2.cli("network", "set", "b", *addresses(c, "10.98.2"))
        remove_subnet(c.nodes, "b", "10.99.2")
        n1.cli("network", "add", "second", *addresses(c, "10.99.1"))
        wait_networks(c.nodes, {"b": "up", "second": "up"})
        assert n1.json("network", "list")[0]["addresses"] == {"n1": "10.98.2.1", "n2": "10.98.2.2"}

        n2.port("b", False)
        wait_networks(c.nodes, {"b": "down", "second": "up"})
        assert "no other network reaches all nodes" in refused(n1, "network", "remove", "second")
        n2.cli("group", "create", "over-the-second-network")
        assert n1.status()["epoch"] == epoch
        text = n2.config.read_text()
        assert text.startswith("# Rack 7\n") and "10.98.2.2" in text and "10.99.2." not in text


@pytest.mark.long
def test_addresses_that_do_not_work_are_taken_back():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        epoch = n1.status()["epoch"]
        add_subnet([n1], "b", "10.98.2")
        for change in ("add", "c"), ("set", "b"):
            assert "no heartbeats from n2" in refused(n1, "network", *change, *addresses(c, "10.98.2"))
            wait_networks(c.nodes, {"a": "up", "b": "up"})
        n1.cli("network", "remove", "a")
        assert "no heartbeats from n2" in refused(n1, "network", "set", "b", *addresses(c, "10.98.2"))
        assert "no other network" in refused(n1, "network", "set", "b", "n1=10.98.2.1")
        wait_networks(c.nodes, {"b": "up"})
        assert n1.status()["epoch"] == epoch


@pytest.mark.long
def test_an_interrupted_renumbering_is_repeated():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        n1.cli("network", "remove", "a")
        add_subnet(c.nodes, "b", "10.98.2")
        n1.cli("network", "add", "renumbering", *addresses(c, "10.98.2"))
        n1.cli("network", "set", "b", *addresses(c, "10.98.2"))
        remove_subnet(c.nodes, "b", "10.99.2")
        wait_networks(c.nodes, {"b": "up"})


@pytest.mark.long
def test_changed_networks_survive_restarts_and_reach_absent_and_new_nodes():
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        make_group(c, "web", 100)
        n3.stop()
        c.wait_members([n1, n2])
        assert "node 'n3' is down" in refused(n1, "network", "remove", "a")
        n1.cli("network", "remove", "a", "--force")
        add_subnet(c.nodes, "a", "10.98.1")
        n1.cli("network", "add", "c", *addresses(c, "10.98.1"))
        n3.start()
        c.wait_members(c.nodes)
        wait_networks(c.nodes, {"b": "up", "c": "up"})
        assert n3.json("--config", str(n3.config), "cluster", "check")["sound"]
        for node in c.nodes:
            node.power_loss()
        add_subnet(c.nodes, "a", "10.98.1")
        for node in c.nodes:
            node.power_on()
        c.wait_members(c.nodes, 60)
        wait_networks(c.nodes, {"b": "up", "c": "up"})
        online_on(c, "web", n1, 30)

        n3.stop()
        c.wait_members([n1, n2])
        token = n1.json("--config", str(n1.config), "node", "replace", "n3", "--yes")["token"]
        n3.sh(f"rm -r {n3.folder}/etc {n3.folder}/state")
        n3.exec(str(n3.build / "bin/holdfast"), "cluster", "join", token, "--dir", str(n3.folder / "etc"), "--no-start")
        n3.localise()
        n3.start()
        c.wait_members(c.nodes)
        wait_networks(c.nodes, {"b": "up", "c": "up"})


@pytest.mark.long
@pytest.mark.parametrize("absent", [0, 1])
def test_a_node_that_missed_the_renumbering_joins_after_an_edit_of_its_own_address(absent):
    with Cluster(2) as c:
        away, other = c.nodes[absent], c.nodes[1 - absent]
        other.cli("network", "remove", "a")
        wait_networks(c.nodes, {"b": "up"})
        away.stop()
        c.wait_members([other])
        add_subnet(c.nodes, "b", "10.98.2")
        remove_subnet(c.nodes, "b", "10.99.2")
        other.cli("network", "set", "b", *addresses(c, "10.98.2"), "--force")
        away.config.write_text(away.config.read_text().replace(f"10.99.2.{away.number}", f"10.98.2.{away.number}"))
        away.start()
        c.wait_members(c.nodes, 60)


@pytest.mark.long
def test_a_configuration_file_that_cannot_be_saved_is_a_warning():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        n2.config.write_text("damaged")
        n1.cli("network", "remove", "a")
        wait_for("the warning", lambda: "Cannot save the new networks" in json.dumps(n1.status()["warnings"]), 30)
        wait_networks(c.nodes, {"b": "up"})
        assert n2.config.read_text() == "damaged"


@pytest.mark.long
def test_a_refused_replacement_keeps_the_node():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        n2.stop()
        c.wait_members([n1])
        assert "no address on network 'b'" in refused(n1, "--config", str(n1.config), "node", "replace", "n2", "--address", "a=10.99.1.2", "--yes")
        n2.start()
        c.wait_members(c.nodes)


@pytest.mark.long
@pytest.mark.parametrize("port", ["7420", "7422"])
def test_a_network_with_a_blocked_tcp_port_does_not_count(port):
    with WitnessCluster(3) as c:
        n1 = c.nodes[0]
        set_witnesses(n1, "node:n1", "node:n2", "node:n3")
        c.nodes[2].exec("nft", "add table inet firewall; add chain inet firewall input { type filter hook input priority 0; }; "
                               f"add rule inet firewall input ip daddr != 10.99.1.0/24 tcp dport {port} drop")
        assert f"10.99.2.3:{port}" in refused(n1, "network", "remove", "a")
        add_subnet(c.nodes, "a", "10.98.1")
        assert f"10.98.1.3:{port}" in refused(n1, "network", "set", "a", *addresses(c, "10.98.1"))
        assert "10.98.1" not in n1.cli("network", "list").stdout
