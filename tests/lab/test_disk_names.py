"""Two nodes found their disks in another order: what is /dev/sda here is /dev/sdb there. A resource keeps the disk that was meant."""

from __future__ import annotations

import json

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 128, 128, 128)}
GROUPS = {"shop": 1, "mail": 2}


@pytest.fixture(scope="module")
def disks(lab) -> dict[int, str]:
    """LUN → its name on node1. On node2 the first two have changed places."""
    LabCluster(lab).form()
    n1, n2 = lab.nodes
    for count in range(1, 4):  # one after the other: several at once get their names by chance
        here = lab.attach_data([n1], [1, 2, 3][:count])[n1.name]
        there = lab.attach_data([n2], [2, 1, 3][:count])[n2.name]
    assert here[1] == there[2] and here[2] == there[1]
    for group, number in GROUPS.items():
        n1.check(f"mkfs.ext4 -q -L {group} {here[number]} && sync", timeout=60)
        n1.check(f"holdfast group create {group} PreferredOwners=node1")
        n1.check(f"holdfast resource create {group}-disk --group {group} --type physical-disk Device={here[number]}")
        n1.check(f"holdfast resource create {group}-files --group {group} --type filesystem MountPoint=/srv/{group} Dependencies={group}-disk")
        n1.check(f"holdfast --wait 100 group online {group} --node node1", timeout=130)
    return here


def identity(lab, number: int) -> str:
    return "naa." + lab.storage.luns[number].naa.removeprefix("naa.")


def device(node, resource: str) -> str:
    status = json.loads(node.check("holdfast cluster status --json"))
    return next(r["properties"]["Device"] for r in status["resources"] if r["name"] == resource)


def mounted(node) -> dict[str, str]:
    """Group → label of what is mounted for it."""
    found = {group: node.run(f"findmnt -n -o LABEL /srv/{group}").out.strip() for group in GROUPS}
    return {group: label for group, label in found.items() if label}


def test_each_group_keeps_its_disk(lab, disks):
    n1, n2 = lab.nodes
    assert {group: device(n1, f"{group}-disk") for group in GROUPS} == {group: identity(lab, number) for group, number in GROUPS.items()}
    for target, here, there in (("node2", ["mail"], ["shop"]), ("node1", ["mail", "shop"], []), ("node2", ["mail"], ["shop"])):
        n1.check(f"holdfast --wait 60 group move --no-hold shop {target}", timeout=90)
        assert (mounted(n1), mounted(n2)) == ({g: g for g in here}, {g: g for g in there})


def create(node, resource: str, device: str) -> str:
    """Why not; empty: it was created."""
    made = node.run(f"holdfast resource create {resource} --group other --type physical-disk Device={device}")
    assert (made.rc == 0) == (made.err == ""), made
    return made.err


def test_one_disk_is_one_resource_whatever_it_is_called(lab, disks):
    n1 = lab.nodes[0]
    naa = identity(lab, 3)
    n1.check("holdfast group create other PersistentState=0")
    assert create(n1, "spare", disks[3]) == ""
    for name in (naa.upper(), disks[3], *(naa.replace("naa.", other) for other in ("wwn-0x", "scsi-3", "/dev/disk/by-id/wwn-0x"))):
        assert "belongs to resource 'spare'" in create(n1, "second", name), name
    assert "this machine has no disk '/dev/sdq'" in create(n1, "second", "/dev/sdq")
    n1.check("holdfast resource delete spare")


def test_another_device_is_the_disk_of_the_next_start(lab, disks):
    n1 = lab.nodes[0]
    n1.check(f"mkfs.ext4 -q -L new {disks[3]} && sync", timeout=60)
    n1.check("holdfast --wait 60 group offline mail", timeout=90)
    n1.check(f"holdfast resource set mail-disk Device={disks[3]}")
    n1.check("holdfast --wait 60 group online mail", timeout=90)
    assert mounted(n1) == {"mail": "new"}
    # The disk that it had is free, though it is still reserved with the key of its last owner.
    assert create(n1, "spare", disks[2]) == ""
    n1.check("holdfast --wait 60 resource online spare", timeout=90)
