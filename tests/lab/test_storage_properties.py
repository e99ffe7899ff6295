"""The properties of the resource types that need block devices and kernel drivers have their documented effect."""

from __future__ import annotations

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 1, "product": True, "luns": (64, 64, 64)}
KEY = "/etc/holdfast/volume.key"
TARGET = "Target=iqn.2026-12.org.example:data 'Initiators=*' Dependencies=a,address"


@pytest.fixture(scope="module")
def cluster(lab):
    """The group `g` has the disks `a` and `b`, and the virtual IP `address`. Disk `b` has a LUKS header."""
    made, node = LabCluster.formed(lab), lab.nodes[0]
    disks = made.disks = lab.attach_data()[node.name]
    node.put(KEY, "secret", mode=0o600)
    node.check(f"cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 {disks[2]} {KEY}", timeout=120)
    create = "holdfast resource create --group g"
    node.put("/run/hang", "#!/bin/sh\nexec sleep 1000\n", mode=0o755)
    node.check(f"""set -e; holdfast group create g
                   {create} a --type physical-disk Device={disks[1]}
                   {create} b --type physical-disk Device={disks[2]}
                   {create} address --type ip-address Address={made.address} Network=front
                   holdfast --wait 60 group online g""", timeout=150)
    return made


@pytest.fixture
def node(cluster):
    """Deletes the resource `r` after the test."""
    yield cluster.nodes[0]
    cluster.nodes[0].check("holdfast --wait 60 resource offline r; holdfast --yes resource delete r", timeout=90)


def assert_times_out(node, tool: str, arguments: str, milliseconds: int) -> None:
    """Replaces a tool with a program that hangs, and starts the resource `r`."""
    path = node.check(f"command -v {tool}").strip()
    node.check(f"mount --bind /run/hang {path}")
    try:
        node.check(f"holdfast resource create r --group g RestartAction=0 {arguments}", timeout=90)
        assert node.run("holdfast --wait 60 resource online r", timeout=90).rc != 0
        node.wait("the timeout is logged", f"journalctl -u holdfastd | grep 'timed out after {milliseconds} ms'", 60)
    finally:
        node.check(f"umount --lazy {path}")


def test_cryptsetup_times_out(node):
    assert_times_out(node, "cryptsetup", f"--type luks VolumeName=v KeyFile={KEY} Dependencies=b CommandTimeout=1100", 1100)


def test_device_chooses_the_encrypted_disk(cluster, node):
    node.check(f"holdfast resource create r --group g --type luks VolumeName=v KeyFile={KEY} Dependencies=a,b Device={cluster.disks[2]} && "
               "holdfast --wait 90 resource online r", timeout=120)
    assert cluster.disks[2] in node.check("cryptsetup status v").split()


def test_mdadm_times_out(node):
    assert_times_out(node, "mdadm", "--type md-mirror ArrayName=m 'Dependencies=a|b' CommandTimeout=1200", 1200)


def test_the_start_of_a_target_times_out(node):
    assert_times_out(node, "mountpoint", f"--type iscsi-target {TARGET} CommandTimeout=1300", 1300)


def test_a_target_listens_on_its_port(cluster, node):
    node.check(f"holdfast resource create r --group g --type iscsi-target {TARGET} Port=3333 && holdfast --wait 90 resource online r", timeout=120)
    assert "iqn.2026-12.org.example:data" in node.check(f"iscsiadm -m discovery -t sendtargets -p {cluster.address}:3333 -o nonpersistent", timeout=60)
    assert f"{cluster.address}:3260" not in node.check("ss -Hltn")
