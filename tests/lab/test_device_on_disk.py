"""A file system or an iSCSI target uses only the disks that it depends on, and uses them through their write gates."""
import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 1, "product": True, "luns": (64, 64, 64)}
KINDS = {
    "filesystem": "MountPoint=/srv/data Device=",
    "iscsi-target": "Target=iqn.2026-12.org.example:data 'Initiators=*' LogicalUnits=0=",
}


@pytest.fixture(scope="module")
def node(lab):
    cluster, node = LabCluster.formed(lab, module=True), lab.nodes[0]
    node.own, node.foreign = (lab.attach_data()[node.name][lun] for lun in (1, 2))
    create = "holdfast resource create --group g"
    node.check(f"""set -e; mkfs.ext4 -q {node.own}; mkfs.ext4 -q {node.foreign}; holdfast group create g
                   {create} disk --type physical-disk Device={node.own}
                   {create} address --type ip-address Address={cluster.address} Network=front Dependencies=disk
                   holdfast --wait 60 group online g""", timeout=150)
    node.gate = node.check(f"ls /sys/block/{node.own[5:]}/holders").strip()
    return node


@pytest.mark.parametrize("kind", KINDS)
def test_only_the_disk_of_an_indirect_dependency_is_used(node, kind):
    def start_on(device):
        node.check(f"holdfast resource create user --group g --type {kind} {KINDS[kind]}{device} Dependencies=address RestartAction=0")
        started = node.run("holdfast --wait 60 resource online user", timeout=90).rc == 0
        shown = node.run("holdfast resource show user; grep /srv/data /proc/mounts; cat /sys/kernel/config/target/core/iblock_*/unit0/info").out
        node.check("holdfast --wait 60 resource offline user && holdfast --yes resource delete user", timeout=90)
        return started, shown

    started, shown = start_on(node.own)
    assert started and f"/dev/{node.gate}" in shown, shown
    node.put("/run/whole", f"0 131072 linear /dev/{node.gate} 0\n")
    node.put("/run/mixed", f"0 65536 linear /dev/{node.gate} 0\n65536 65536 linear {node.foreign} 0\n")
    node.check("dmsetup create whole /run/whole && dmsetup create mixed /run/mixed")
    try:
        assert start_on("/dev/mapper/whole")[0]
        for device in node.foreign, "/dev/mapper/mixed":
            started, shown = start_on(device)
            assert not started and f"{node.foreign} is not a disk that the resource depends on" in shown, shown
    finally:
        node.check("dmsetup remove --retry whole mixed")
