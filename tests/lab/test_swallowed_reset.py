"""QEMU answers a LUN reset itself, so a takeover on a Linux target cannot stop the writes of the last owner.

The tests share one cluster and run in order.
"""
import json

import pytest
from holdfast_lab.cluster import LabCluster
from holdfast_lab.passthrough import Adapter

LAB = {"nodes": 2, "product": True, "luns": (64, 16, 16, 64, 64, 64)}
# QEMU passes QUORUM, PASSED and SPARE through to both nodes, and MIXED to node1. Each node logs in to its other LUNs itself.
# UNKNOWN is behind QEMU's pvscsi, which Holdfast cannot recognize, because the machines name another vendor.
QUORUM, PASSED, MIXED, DIRECT, UNKNOWN, SPARE = range(6)
REASON = "does not pass a LUN reset to the target, which has no usable PREEMPT AND ABORT"
WRITES, STRIDE = 60, 128 << 10


def adapters(lab, node):
    target = (f"{lab.storage.portal}:3260", lab.storage.iqn)
    luns = [QUORUM, PASSED, SPARE] + [MIXED] * (node is lab.nodes[0])
    return Adapter("virtio_scsi", *target, luns), Adapter("vmw_pvscsi", *target, [UNKNOWN])


@pytest.fixture(scope="module")
def start_lab():
    def start(lab):
        lab.start([lab.storage])
        for node in lab.nodes:
            node.spec.devices += ["-smbios", "type=1,manufacturer=Example"]
            for adapter in adapters(lab, node):
                adapter.plug(node)
        lab.start()
        lab.each(lambda node: [adapter.load_driver(node) for adapter in adapters(lab, node)])
        lab.attach_data(lab.nodes[:1], [DIRECT])
        lab.attach_data(lab.nodes[1:], [MIXED, DIRECT])
        lab.each(lambda node: node.wait("all disks are attached", " && ".join(f"test -e {disk(lab, lun)}" for lun in range(6))))

    return start


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster(lab)
    made.quorum = f"{disk(lab, QUORUM)} --force"
    made.form()
    for group in "passed", "mixed":
        made.nodes[0].check(f"holdfast group create {group} PreferredOwners=node1 PersistentState=0")
    return made


def disk(lab, lun):
    return f"/dev/disk/by-id/wwn-0x{lab.storage.luns[lun].naa}"


def run(node, command):
    """Returns the exit status, and all output in one line."""
    done = node.run(command, 300)
    return done.rc, " ".join((done.out + done.err).split())


def assert_refused(node, command):
    status, text = run(node, command)
    assert status != 0 and REASON in text and "--force" in text, text


def assert_warns(node, command):
    status, text = run(node, command)
    assert status == 0 and REASON in text, text


def problems(cluster, node):
    return {problem["code"] for problem in cluster.status(node)["health"]["problems"] if REASON in problem["text"]}


def landed(lab, lun):
    """The number of the test's writes in the image of the LUN."""
    return sum(byte != 0 for byte in lab.storage.lun_image(lun).read_bytes()[::STRIDE])


def fencing_test(node, device):
    report = json.loads(node.run(f"holdfast cluster check --json --yes --disk {device}", 300).out)
    return [finding["text"] for finding in report["findings"] if finding["item"] == "reservations"], report["remarks"]


@pytest.mark.parametrize("lun", [QUORUM, UNKNOWN])
def test_a_new_cluster_is_refused(lab, lun):
    node = lab.nodes[0]
    assert_refused(node, f"holdfast cluster create --name demo --node node1 {LabCluster(lab).addresses(node)} --quorum {disk(lab, lun)}")
    assert not any(lab.storage.lun_image(lun).read_bytes()[: 1 << 20])


def test_the_probe_gives_the_reason(lab):
    node = lab.nodes[0]
    assert REASON in run(node, f"holdfast disk probe {disk(lab, PASSED)}")[1]
    assert "confirmed none of" in run(node, f"holdfast --yes disk probe --exercise {disk(lab, UNKNOWN)}")[1]


def test_each_node_warns_of_a_forced_quorum(cluster):
    for node in cluster.nodes:
        assert problems(cluster, node) == {"quorum-reset-missing"}


def test_the_fencing_test_proves_the_reset(lab, cluster):
    node = cluster.nodes[0]
    for lun, failed_nodes in (PASSED, 2), (UNKNOWN, 2), (MIXED, 1):
        findings, remarks = fencing_test(node, disk(lab, lun))
        assert len(findings) == failed_nodes and all(REASON in finding for finding in findings), findings
    findings, remarks = fencing_test(node, disk(lab, DIRECT))
    assert not findings and sum("reached the target" in remark for remark in remarks) == 2, (findings, remarks)
    assert sum("cannot take over the quorum safely" in remark for remark in remarks) == 2, remarks


def test_new_disks_are_refused(lab, cluster):
    first, second = cluster.nodes
    create = "holdfast resource create {0}-disk --group {0} --type physical-disk Device={1}".format
    assert_refused(first, create("passed", disk(lab, PASSED)))
    assert_refused(second, create("mixed", disk(lab, MIXED)))  # Only the other node has the emulated adapter.
    status, text = run(first, create("missing", disk(lab, PASSED)))
    assert status != 0 and "'missing'" in text and REASON not in text, text  # --force would also skip the cluster's own refusals.
    second.check("groupadd -f holdfast-admin && useradd -G holdfast-admin operator1")
    status, text = run(second, f"runuser -u operator1 -- {create('mixed', disk(lab, MIXED))}")
    assert status == 0 and "Cannot check that the disks can fail over safely to node1" in text, text
    second.check("holdfast --yes resource delete mixed-disk", 60)
    assert_refused(first, f"holdfast --yes group create db --template postgresql Version=15 Address={cluster.address} Device={disk(lab, SPARE)}")
    assert_refused(first, f"holdfast --yes quorum replace {disk(lab, SPARE)}")
    assert_refused(first, f"holdfast --yes quorum set node:node1 node:node2 {disk(lab, SPARE)}")
    assert run(first, create("mixed", disk(lab, DIRECT)))[0] == 0
    assert_refused(first, f"holdfast resource set mixed-disk Device={disk(lab, MIXED)}")
    assert_warns(first, f"holdfast resource set mixed-disk Device={disk(lab, MIXED)} --force")
    assert_warns(first, create("passed", disk(lab, PASSED)) + " --force")


def test_an_existing_configuration_is_accepted(lab, cluster):
    node = cluster.nodes[0]
    node.check(f"holdfast resource set passed-disk Device={disk(lab, PASSED)} && holdfast cluster export >/run/cluster.toml", 120)
    node.check("holdfast --yes resource delete passed-disk", 60)
    assert_warns(node, "holdfast --yes apply /run/cluster.toml")
    node.check(f"holdfast --yes --wait 200 quorum set node:node1 node:node2 {disk(lab, QUORUM)}", 240)
    node.check("holdfast --wait 120 group online passed --node node1 && holdfast --wait 120 group online mixed --node node1", 300)
    cluster.wait("the status warns", lambda: problems(cluster, node) == {"quorum-reset-missing", "resource-notice", "resource-note"})
    assert run(node, "holdfast cluster check")[1].count(f"{lab.storage.luns[PASSED].naa} cannot fail over safely") == 2


def queue_slow_writes(lab, cluster):
    """node1 owns both disks. The target then has WRITES writes for each, and completes one every second."""
    node = cluster.nodes[0]
    for lun in PASSED, MIXED:
        # Without these settings, the flushes of the next owner would wait behind the slow writes.
        lab.storage.check(f"cd $(dirname $(grep -lx lun{lun} /sys/block/vd*/serial))/queue && echo 0 >wbt_lat_usec && echo write through >write_cache")
        lab.storage.throttle(lun, 0)
        node.check(f"dd if=/dev/zero of={disk(lab, lun)} bs={STRIDE} count={WRITES} oflag=direct", 120)
        lab.storage.throttle(lun, 1)
    node.check(f"systemd-run --quiet fio --rw=write:{STRIDE - 4096} --bs=4k --io_size={WRITES * 4096} --iodepth={WRITES} --ioengine=libaio "
               f"--direct=1 --buffer_pattern=0xff --name=a --filename={disk(lab, PASSED)} --name=b --filename={disk(lab, MIXED)}")
    cluster.wait("the target has the writes", lambda: min(landed(lab, PASSED), landed(lab, MIXED)) >= 3)


def wait_for_a_late_write(lab, cluster, group, lun):
    """Returns the number of writes that had not landed when node2 had the group online."""
    cluster.wait_owner(cluster.nodes[1], group, other_than=cluster.nodes[0])
    at_takeover = landed(lab, lun)
    cluster.wait("a late write lands", lambda: landed(lab, lun) > at_takeover, 20)
    return WRITES - at_takeover


def test_a_write_lands_after_the_takeover_unless_the_reset_arrives(lab, cluster, figures):
    victim, heir = cluster.nodes
    queue_slow_writes(lab, cluster)
    victim.hang()  # Its connections stay open, as after the power cut of a physical machine.
    late = wait_for_a_late_write(lab, cluster, "passed", PASSED)
    assert "resource-notice" in problems(cluster, heir)
    # The reset of node2 reaches the other LUN, and waits for the writes.
    cluster.wait_owner(heir, "mixed", other_than=victim, timeout=200)
    assert landed(lab, MIXED) == WRITES
    figures(f"behind QEMU, {late} of {WRITES} writes were pending after the takeover; after a real reset, none was")


def test_a_reset_of_lio_misses_the_writes_of_a_closed_connection(lab, cluster, figures):
    """Shows a limit that the storage guide names. Rewrite the guide if this test fails on a newer kernel."""
    victim, heir = cluster.nodes
    victim.power_cut()
    victim.boot()
    cluster.wait_all()
    for group in "passed", "mixed":
        cluster.wait(f"node1 takes {group}", lambda: heir.check(f"holdfast --wait 120 group move --no-hold {group} node1", 150))
    queue_slow_writes(lab, cluster)
    victim.power_cut()  # This ends QEMU, so its host closes the connections.
    late = wait_for_a_late_write(lab, cluster, "mixed", MIXED)
    figures(f"with a closed connection, {late} of {WRITES} writes were pending after a real reset")
