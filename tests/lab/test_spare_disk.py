"""`holdfast cluster check --disk` on disks that the kernel attached: each node takes a spare one from the next, and one that is used is only read."""

from __future__ import annotations

import json
from typing import Any

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 128, 128)}
SPARE, USED = 1, 2


@pytest.fixture(scope="module")
def disks(lab) -> dict[str, dict[int, str]]:
    """Node → LUN → its name there."""
    LabCluster(lab).form()
    return lab.attach_data(lab.nodes, [SPARE, USED])


def check(node, disk: str) -> tuple[int, dict[str, Any]]:
    done = node.run(f"holdfast cluster check --json --yes --disk {disk}", timeout=300)
    return done.rc, json.loads(done.out)


def keys(node, disk: str) -> list[str]:
    return json.loads(node.check(f"holdfast disk probe --json {disk}", timeout=60))[0]["probe"]["keys"]


def reservations(report: dict[str, Any]) -> list[str]:
    return [it["text"] for it in report["findings"] if it["item"] == "reservations"]


def test_a_spare_disk_changes_hands_and_is_free_again(lab, disks):
    n1, n2 = lab.nodes
    disk = disks[n1.name][SPARE]
    for _ in range(2):
        report = check(n1, disk)[1]
        assert reservations(report) == [] and len([it for it in report["remarks"] if "could not write any more" in it]) == 2, report
        assert keys(n1, disk) == keys(n2, disks[n2.name][SPARE]) == []
    n1.check(f"cmp -n $((128 << 20)) {disk} /dev/zero", timeout=120)
    # It can be given to the cluster as it is.
    n1.check("holdfast group create other")
    n1.check(f"holdfast resource create other-disk --group other --type physical-disk Device={disk}")
    n1.check("holdfast --wait 60 group online other --node node2", timeout=90)
    assert "belongs to resource 'other-disk'" in "\n".join(reservations(check(n1, disk)[1]))


def test_a_disk_that_somebody_uses_is_only_read(lab, disks):
    n1, n2 = lab.nodes
    there = disks[n2.name][USED]
    n2.check(f"mkfs.ext4 -q -L used {there} && mkdir -p /mnt/used && mount {there} /mnt/used", timeout=60)
    status, report = check(n1, disks[n1.name][USED])
    said = "\n".join(reservations(report))
    assert status == 1 and "is in use on this node" in said and "contains data: ext4" in said, report
    n2.check("echo still >/mnt/used/written && sync && umount /mnt/used", timeout=60)
    assert keys(n2, there) == []
    n2.check(f"fsck.ext4 -fn {there}", timeout=60)
