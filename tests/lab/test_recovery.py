"""Patching with reboots, and then docs/troubleshooting/total-loss.md, on one cluster of two virtual machines."""
import pytest
from holdfast_lab.cluster import Client, LabCluster

LAB = {"nodes": 2, "product": True}


@pytest.fixture(scope="module")
def cluster(lab):
    return LabCluster.ready(lab)


def allow_ssh(cluster):
    """All guests share the host key of their image, which also serves as root's key."""
    key = "/etc/ssh/ssh_host_ed25519_key"
    hosts = "".join(f"Host {node.name}\n HostName {node.ip('back')}\n" for node in cluster.nodes)
    for node in cluster.nodes:
        node.put("/root/.ssh/authorized_keys", node.get(key + ".pub"), mode=0o600, persist=True)
        node.put("/root/.ssh/config", f"IdentityFile {key}\nStrictHostKeyChecking accept-new\n{hosts}", mode=0o600, persist=True)
        node.enable("ssh.service", now=True)


def test_groups_return_to_their_preferred_nodes_after_a_patch(cluster):
    first, second = cluster.nodes
    allow_ssh(cluster)
    first.check("holdfast group create other && holdfast resource create other --group other --type generic-program 'CommandLine=/bin/sleep 1d'")
    homes = {"records": first, "other": second}
    for group, node in homes.items():
        first.check(f"holdfast group set {group} PreferredOwners={node.name} AutoFailbackType=1")
        first.check(f"holdfast --wait 120 group move --no-hold {group} {node.name}", timeout=150)
    boot = second.boot_id()
    first.check("holdfast --yes cluster patch --reboot -- true", timeout=900)
    second.wait_reboot(boot)
    first.reboot()
    cluster.wait_member(first)
    first.check("holdfast --yes cluster patch --resume", timeout=300)
    cluster.wait("both groups are on their preferred nodes", lambda: all(cluster.owner(first, group) is node for group, node in homes.items()), 240)


def test_recovery_after_a_total_loss(cluster, tmp_path, figures):
    first = cluster.nodes[0]
    owner = cluster.wait_owner(first)
    owner.check("mkdir /etc/shop && echo kept >/etc/shop/settings && holdfast checkpoint add service /etc/shop", timeout=90)
    with Client(cluster, tmp_path / "before", figures, "before the loss") as client:
        client.progress()
    records = owner.get("/mnt/records/records.log")
    first.check("holdfast backup create /root/cluster.backup", timeout=60)
    backup = first.get("/root/cluster.backup")

    cluster.lab.each(lambda node: node.check("systemctl stop holdfastd", timeout=180))
    first.check("holdfast cluster destroy --wipe-quorum --yes", timeout=120)
    cluster.lab.each(lambda node: node.check("find /etc/holdfast/ /var/lib/holdfast/ -mindepth 1 -delete; rm -rf /etc/shop /run/holdfast /root/*.backup"))

    cluster.form()
    first.put("/root/cluster.backup", backup)
    assert "service" in first.check("holdfast backup inspect /root/cluster.backup")
    disk = "naa." + cluster.lab.storage.luns[1].naa.removeprefix("naa.")
    assert disk in first.check("holdfast backup restore /root/cluster.backup --dry-run")
    first.check(f"holdfast disk release --force {disk} --yes", timeout=60)
    first.check("holdfast backup restore /root/cluster.backup --yes", timeout=180)
    owner = cluster.wait_owner(first)
    assert owner.get("/etc/shop/settings") == b"kept\n"
    assert records and owner.get("/mnt/records/records.log") == records
