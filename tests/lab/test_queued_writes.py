"""No write outlives its ownership, with real multipathd and queue_if_no_path. HOLDFAST_LAB_REPEAT sets the number of rounds."""
import os

import pytest
from holdfast_lab import kernel_module
from holdfast_lab.cluster import LabCluster

NETS = ("front", "back", "san")
LAB = {"nodes": 2, "product": True, "nets": NETS, "luns": (64, 64)}
ROUNDS = int(os.environ.get("HOLDFAST_LAB_REPEAT", "3"))
MULTIPATH = "defaults {\n user_friendly_names yes\n polling_interval 2\n}\noverrides {\n no_path_retry queue\n}\n"
BLOCK = 65536
#: One writer for each block. Each writer exits at its first error.
WRITERS = {100: "oflag=direct conv=nocreat", 101: "conv=fsync,nocreat"}


@pytest.fixture(scope="module")
def formed(lab):
    made = LabCluster.formed(lab)
    lab.attach_data()
    for node in lab.nodes:
        node.put("/etc/multipath.conf", MULTIPATH)
        node.register_multipath(lab.storage.luns[1].naa)
        node.check(f"yes old | head -c {BLOCK} >/run/old; yes new | head -c {BLOCK} >/run/new")
        node.check("modprobe dm-multipath && systemctl unmask --quiet multipathd.service multipathd.socket && systemctl start multipathd", timeout=60)
        node.wait("multipath queues writes", "dmsetup table mpatha | grep -q queue_if_no_path", 60)
    lab.nodes[0].check("holdfast group create db FailoverThreshold=1000 && "
                       f"holdfast resource create disk --group db --type physical-disk Device=naa.{lab.storage.luns[1].naa}")
    return made


@pytest.fixture(scope="module", params=["without module", "with module"])
def cluster(formed, request):
    node = formed.nodes[0]
    node.check("systemctl stop holdfastd; [ ! -d /sys/module/holdfast ] || rmmod holdfast", timeout=90)
    if request.param == "with module":
        kernel_module.load(node)
    node.check("systemctl start holdfastd", timeout=90)
    formed.wait_all()
    node.check("holdfast --wait 60 group online db", timeout=90)
    return formed


def write_command(node, text, block):
    gate = node.check("dmsetup status --target holdfast-gate | grep -E ' (open|held) ' | cut -d: -f1").strip()
    device = node.check(f"dmsetup info -c --noheadings -o blkdevname {gate or 'mpatha'}").strip()
    return f"dd if=/run/{text} of=/dev/{device} bs={BLOCK} seek={block} {WRITERS[block]} status=none"


def words_on_lun(lab):
    with open(lab.storage.lun_image(1), "rb") as lun:
        return {word for block in WRITERS for word in os.pread(lun.fileno(), BLOCK, block * BLOCK).split()}


@pytest.mark.parametrize("number", range(ROUNDS))
def test_old_writes_do_not_overwrite_the_next_owner(lab, cluster, number):
    case = ("multipath queue", "iSCSI recovery", "crash")[number % 3]
    first, second = cluster.nodes
    second.check("holdfast --wait 90 group move --no-hold db node1", timeout=120)
    for block in WRITERS:
        first.check(f"systemd-run --quiet --collect --unit writer-{block} sh -c 'while {write_command(first, 'old', block)}; do sleep 0.1; done'")
    cluster.wait("the writers run", lambda: words_on_lun(lab) == {b"old"})
    try:
        for net in reversed(NETS):
            first.silent_loss(net)
        if case == "crash":
            first.check("kill -KILL $(pidof holdfastd holdfast-monitor); rm -f /run/holdfast/starts")
        cluster.wait_owner(second, "db", other_than=first)
        for block in WRITERS:
            second.check(write_command(second, "new", block))
        if case != "iSCSI recovery":
            # Stopping multipathd keeps the path failed until the node has registered again.
            first.wait("the path has failed", "dmsetup status mpatha | grep -q ' F '", 90)
            first.check("systemctl kill -s STOP multipathd")
        for net in NETS:
            first.silent_heal(net)
        cluster.wait_all()
        reservation = f"sg_persist -n -i -r {second.data_disks([1])[1]} | grep Key"
        before = second.check(reservation)
        second.wait("the move is accepted", "holdfast --wait 0 group move db node1", 90)
        cluster.wait("the first node has reserved the disk", lambda: second.check(reservation) != before)
    finally:
        for net in NETS:
            first.silent_heal(net)
        first.check("systemctl kill -s CONT multipathd")
    cluster.wait_owner(second, "db")
    first.wait("the path is back", "dmsetup status mpatha | grep -qv ' F '", 60)
    first.wait("the old writes have failed", "! systemctl is-active 'writer-*'", 60)
    assert words_on_lun(lab) == {b"new"}
    assert "queue_if_no_path" in first.check("dmsetup table mpatha")


def test_a_node_that_cannot_drain_says_why_and_passes_the_group_on(cluster):
    first, second = cluster.nodes
    second.check("holdfast --wait 90 group move --no-hold db node2 && holdfast resource set disk RestartThreshold=0", timeout=120)
    first.check("systemd-run --quiet --collect --unit opener sh -c 'exec sleep 1000 3<>/dev/mapper/mpatha'")
    try:
        first.wait("the disk is open", "test -b /proc/$(systemctl show -P MainPID opener)/fd/3", 30)
        pid = first.check("systemctl show -P MainPID opener").strip()
        second.run("holdfast --wait 90 group move --no-hold db node1", timeout=120)
        assert cluster.wait_owner(second, "db") is second
        assert f"may still be pending: pid {pid} (sleep)" in first.journal("-b -u holdfastd -n 100")
    finally:
        first.check("systemctl stop opener && holdfast resource set disk --unset RestartThreshold")
    second.check("holdfast --wait 90 group move --no-hold db node1", timeout=120)
