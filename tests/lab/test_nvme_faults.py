"""Power cuts, pauses and path failures under load, with the quorum and the data disk on NVMe/TCP.

HOLDFAST_LAB_REPEAT=N repeats each fault N times. In every second round, the owner of the group also owns the quorum.
"""

import os

import pytest
from holdfast_lab.cluster import Client
from nvme_cluster import STORAGE_NETS, NvmeScribbler, nvme_cluster

LAB = {"nodes": 3, "product": True, "nvme": True, "storage_nets": STORAGE_NETS, "luns": (64, 128)}
ROUNDS = range(int(os.environ.get("HOLDFAST_LAB_REPEAT", "2")))


@pytest.fixture(scope="module")
def cluster(lab):
    return nvme_cluster(lab)


def begin_round(cluster, number):
    """Returns the owner of the group, and another node."""
    cluster.wait_all()
    owner = cluster.wait_owner(cluster.nodes[0])
    other = next(node for node in cluster.nodes if node is not owner)
    owner.check(f"holdfast --wait 60 quorum move {(other if number % 2 else owner).name}", timeout=90)
    return owner, other


def takeover_refuses_old_owner(cluster, owner, other, client, scribbler, end_fault):
    cluster.wait_owner(other, other_than=owner)
    fenced_at = scribbler.on_disk()
    client.progress()
    end_fault()
    refused = cluster.wait("the old owner's writes are refused", lambda: scribbler.tried()[1] >= 20 and scribbler.tried(), 90)
    assert "reservation conflict" in refused[2], refused
    cluster.wait_all()
    client.progress()
    assert scribbler.on_disk() == fenced_at, "a write of the old owner reached the disk after the takeover"


def test_power_cuts(cluster, tmp_path, figures):
    for number in ROUNDS:
        owner, other = begin_round(cluster, number)
        with Client(cluster, tmp_path / f"cut{number}", figures, f"power cut {number + 1}") as client:
            scribbler = NvmeScribbler(cluster, owner).__enter__()  # The power cut ends it.
            owner.power_cut()
            cluster.wait_owner(other, other_than=owner)
            fenced_at = scribbler.on_disk()
            client.progress()
        owner.boot()
        cluster.wait_member(owner)
        assert scribbler.on_disk() == fenced_at, "a write of the old owner reached the disk after the takeover"
    cluster.fsck()


def test_pauses(cluster, tmp_path, figures):
    for number in ROUNDS:
        owner, other = begin_round(cluster, number)
        with Client(cluster, tmp_path / f"pause{number}", figures, f"pause {number + 1}") as client, NvmeScribbler(cluster, owner) as scribbler:
            owner.pause()
            takeover_refuses_old_owner(cluster, owner, other, client, scribbler, owner.resume)
    cluster.fsck()


def test_path_failures(cluster, tmp_path, figures):
    """Of every four rounds, the first loses one path, the second both, the third both, and the fourth the other path."""
    lab = cluster.lab
    cluster.nodes[0].check("holdfast group set records FailoverThreshold=100 && holdfast resource set disk UnreachableTolerance=15000")
    cluster.fsck()  # restarts the disk
    for number in ROUNDS:
        owner, other = begin_round(cluster, number)
        nets = [STORAGE_NETS[:1], STORAGE_NETS, STORAGE_NETS, STORAGE_NETS[1:]][number % 4]
        what = f"path failure {number + 1}, {len(nets)} of 2"
        with lab.healed(), Client(cluster, tmp_path / f"path{number}", figures, what) as client, NvmeScribbler(cluster, owner) as scribbler:
            lab.block_pair(owner, lab.storage, nets)
            if nets == STORAGE_NETS:
                takeover_refuses_old_owner(cluster, owner, other, client, scribbler, lab.heal)
            else:
                owner.wait("the kernel gives the path up", "grep -q connecting /sys/class/nvme/*/state")
                client.progress()
                assert cluster.owner(other) is owner
        owner.wait("both paths work", "! grep -qv live /sys/class/nvme/*/state")
    cluster.fsck()
