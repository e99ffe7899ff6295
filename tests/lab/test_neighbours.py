"""What else runs on a node is restarted under load, on the owner and on the standby: no group ends, and the client hardly notices."""

from __future__ import annotations

import pytest
from holdfast_lab.cluster import Client, LabCluster

LAB = {"nodes": 2, "product": True}
#: Which takes over the interface of the clients, with the node's own address and nothing else.
NETWORKD = "[Match]\nName=front\n[Network]\nAddress=%s/24\nLinkLocalAddressing=no\nIPv6AcceptRA=no\n"
MULTIPATH = 'defaults {\n  user_friendly_names yes\n}\nblacklist {\n  devnode "^vd"\n}\n'
NEIGHBOURS = ["systemd-networkd", "dbus", "systemd-journald", "systemd-udevd", "nfs-server", "multipathd", "chrony"]
NFS = "nfs-server nfs-mountd nfs-idmapd nfsdcld rpcbind.service rpcbind.socket rpc-statd run-rpc_pipefs.mount"
NOTICED = 1.0  # seconds that a client may wait longer than without a restart


@pytest.fixture(scope="module")
def cluster(lab):
    for node in lab.nodes:
        node.put("/etc/systemd/network/10-front.network", NETWORKD % node.ip("front"))
        node.put("/etc/multipath.conf", MULTIPATH)
        node.register_multipath(lab.storage.luns[1].naa)
        node.check(f"systemctl unmask --quiet {NFS} multipathd.service multipathd.socket && systemctl daemon-reload && modprobe dm-multipath && "
                   f"systemctl start {' '.join(NEIGHBOURS)}", timeout=180)  # fmt: skip
    made = LabCluster.formed(lab)
    lab.attach_data()
    lab.each(lambda node: node.wait("multipath has the disk", "test -e /dev/mapper/mpatha", 60))
    made.make_group(disk="/dev/mapper/mpatha")
    lab.nodes[0].check("holdfast resource create export --group records --type nfs-export Clients=10.77.0.0/16 Dependencies=files && "
                       "holdfast --wait 90 group online records", timeout=120)
    return made


def touched(cluster, node) -> tuple:
    """Changes whenever the group moves or something in it restarts."""
    status = cluster.status(node)
    return status["groups"][0]["generation"], [(r["state_text"], r["restarts"]) for r in status["resources"]]


@pytest.fixture(scope="module")
def usual(cluster, tmp_path_factory) -> float:
    """What a client waits when nothing is restarted, but as much is computed."""
    owner = cluster.wait_owner(cluster.nodes[0])
    with Client(cluster, tmp_path_factory.mktemp("usual") / "acks", lambda _: None, "nothing is restarted") as client:
        owner.check("systemctl list-units >/dev/null; systemctl show '*' >/dev/null", timeout=90)
        client.progress(60)
    return float(client.report["longest_outage"])


@pytest.mark.parametrize("unit", NEIGHBOURS)
def test_it_is_restarted(cluster, usual, tmp_path, figures, unit):
    owner = cluster.wait_owner(cluster.nodes[0])
    before = touched(cluster, owner)
    for node in sorted(cluster.nodes, key=lambda node: node is owner):
        role = "owner" if node is owner else "standby"
        with Client(cluster, tmp_path / role, figures, f"{unit} restarted on the {role}") as client:
            node.check(f"systemctl restart {unit}", timeout=120)
            client.progress(60)
        assert float(client.report["longest_outage"]) < usual + NOTICED, client.report
        node.check(f"systemctl is-active {unit}")
    assert cluster.wait_owner(owner) is owner
    assert touched(cluster, owner) == before


def test_a_bond_changes_its_port(cluster):
    """And with it its MAC. The bond itself is told to announce nothing."""
    node = cluster.nodes[0]
    node.check("""set -e
        ip netns add client; ip -n client link add switch up type bridge; ip -n client addr add 10.96.0.254/24 dev switch
        ip link add pair type bond mode active-backup fail_over_mac active num_grat_arp 0 miimon 100
        for port in one two; do
          ip link add $port type veth peer name $port netns client; ip -n client link set $port master switch up; ip link set $port master pair
        done
        ip link set pair up; ip addr add 10.96.0.1/24 dev pair
        holdfast group create bonded PersistentState=0
        holdfast resource create bonded --group bonded --type ip-address Address=10.96.0.77 AnnounceCount=1
        holdfast --wait 60 group online bonded --node node1
        ip netns exec client ping -c 1 -w 10 10.96.0.77""", timeout=120)
    before = node.check("cat /sys/class/net/pair/address; ip -n client link set one down").strip()
    node.wait("the client knows the other", f"ip -n client neigh show 10.96.0.77 | grep -v {before} | grep $(cat /sys/class/net/pair/address)", 10)
    node.check("ip netns exec client ping -c 1 -w 2 10.96.0.77")
