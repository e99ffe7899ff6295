"""The daily work on NVMe/TCP: checks, refusals, volumes, growing, mixed storage, and lost reservations."""

import json

import pytest
from holdfast_lab.cluster import TAIL_MB, Client
from holdfast_lab.nvme import host_id
from nvme_cluster import STORAGE_NETS, nvme_cluster, resource

LAB = {"nodes": 2, "product": True, "nvme": True, "storage_nets": STORAGE_NETS, "luns": (64, 128, 128, 64, 64)}
QUORUM, RECORDS, VOLUMES, SCSI, SPARE = range(5)


@pytest.fixture(scope="module")
def cluster(lab):
    return nvme_cluster(lab)


def probe(cluster, node, lun, options=""):
    return json.loads(node.run(f"holdfast disk probe --json {options} {cluster.lab.storage.device(node, lun)}", timeout=120).out)[0]


def move(node, group, to):
    node.check(f"holdfast --wait 120 group move --no-hold {group} {to.name}", timeout=150)


def gate_of(cluster, node, lun):
    return node.wait("udev names the gate", f"ls /dev/mapper/*{cluster.lab.storage.identity(lun)[:13]}*").strip()


def disk_only_group(cluster, node, lun, options=""):
    node.check("holdfast group create lone PersistentState=0 && holdfast resource create lone --group lone --type physical-disk "
               f"Device={cluster.lab.storage.identity(lun)} RestartAction=0 {options}")


def test_probe_and_checks(cluster):
    node = cluster.nodes[0]
    found = probe(cluster, node, SPARE, "--exercise --yes")["probe"]
    assert found["quorum"]["suitable"] and found["data_disk"]["suitable"], found
    assert found["nvme"] == {"fabric": "tcp", "host_id": host_id(node)}
    assert "takeover" in found["exercise"][-1]["name"]
    checked = node.run(f"holdfast cluster check --yes --disk {cluster.lab.storage.device(node, SPARE)}", timeout=300)
    assert checked.rc == 0, checked.out + checked.err
    assert probe(cluster, node, SPARE)["probe"]["keys"] == []


def test_the_quorum_has_its_own_connections(cluster):
    for node in cluster.nodes:
        assert "/dev/disk/by-id/nvme-uuid." in node.check("cat /etc/holdfast/holdfast.toml")
        assert node.check("holdfast quorum status").count("nvme-tcp://") >= 2
    holder = next(host for host in probe(cluster, cluster.nodes[0], QUORUM)["probe"]["nexuses"] if host["holder"])
    assert holder["transport_id"] not in map(host_id, cluster.nodes)


def test_the_quorum_is_not_taken_as_a_data_disk(cluster):
    node = cluster.nodes[0]
    disk_only_group(cluster, node, QUORUM, "--force")
    node.run("holdfast --wait 60 group online lone", timeout=90)
    assert "contains a Holdfast quorum" in resource(cluster, node, "lone")["message"]
    node.check("holdfast --wait 60 group offline lone && holdfast group delete --yes --force lone", timeout=90)


def test_an_unbounded_keep_alive_and_a_shared_host_id_are_refused(cluster):
    storage = cluster.lab.storage
    owner, other = cluster.owner_and_other("records")
    disk_only_group(cluster, owner, SPARE)
    owner.check(f"holdfast --wait 60 group online lone --node {owner.name} && holdfast --wait 60 group offline lone", timeout=150)
    try:
        storage.connect(other, keep_alive_s=60)
        assert "keep-alive time of 60 s" in probe(cluster, other, SPARE)["error"]
        assert "keep-alive time of 60 s" in owner.run("holdfast cluster check", timeout=120).out
        storage.connect(other, host=host_id(owner))
        assert "the same NVMe host id" in owner.run("holdfast cluster check", timeout=120).out
        other.wait("the start is refused", f"holdfast --wait 15 group online lone --node {other.name}; "
                   "journalctl -b -u holdfastd | grep -q 'the same NVMe host id'")
    finally:
        storage.connect(other)
        owner.check("holdfast --wait 60 group offline lone && holdfast group delete --yes --force lone", timeout=90)
        owner.check(f"holdfast disk release --yes {storage.device(owner, SPARE)}")


def test_volumes_on_nvme_and_scsi_move_and_grow(cluster):
    lab = cluster.lab
    first, second = cluster.nodes
    lab.storage.offer(SCSI, False)
    scsi = lab.attach_data(luns=[SCSI])[first.name][SCSI]
    disk = lab.storage.device(first, VOLUMES)
    first.check(f"printf ',32M\\n,\\n' | sfdisk -q {disk} && udevadm settle && mkfs.ext4 -q {disk}p1 && vgcreate -q shop {disk}p2 {scsi} && "
                "lvcreate -q -i 2 -n data -L 64M shop && mkfs.ext4 -q /dev/shop/data && vgchange -qan shop", timeout=180)
    first.check("holdfast group create shop")
    for name, kind, properties in [("nvme", "physical-disk", f"Device={disk}"), ("scsi", "physical-disk", f"Device={scsi}"),
                                   ("logs", "filesystem", f"MountPoint=/srv/logs Device={disk}p1 Dependencies=nvme"),
                                   ("volumes", "volume-group", "VolumeGroup=shop Dependencies=nvme,scsi"),
                                   ("data", "filesystem", "MountPoint=/srv/data Dependencies=volumes")]:
        first.check(f"holdfast resource create {name} --group shop --type {kind} {properties}")
    first.check(f"holdfast --wait 120 group online shop --node {first.name} && echo a >/srv/logs/a && echo b >/srv/data/b", timeout=150)
    lab.storage.enlarge(VOLUMES, 256)
    first.check("holdfast disk grow nvme", timeout=120)
    move(first, "shop", second)
    assert second.check("cat /srv/logs/a /srv/data/b") == "a\nb\n"
    assert float(second.check("vgs --noheadings --nosuffix --units m -o vg_size shop")) > 250
    assert first.check(f"blockdev --getro {disk}") == "1\n"
    first.check("holdfast --wait 120 group offline shop", timeout=150)


def test_a_lost_reservation_closes_the_gate_without_polling(cluster):
    owner, other = cluster.owner_and_other("records")
    disk_only_group(cluster, owner, SPARE)
    owner.check("holdfast resource set lone DiskArbInterval=60 IsAlivePollInterval=600000 LooksAlivePollInterval=600000 && "
                f"holdfast --wait 60 group online lone --node {owner.name}", timeout=90)
    gate = gate_of(cluster, owner, SPARE)
    # Only the gate fails reads, because the target lets every host read.
    reader = f"exec 3<{gate}; touch /run/reading; while dd if=/proc/self/fd/3 of=/dev/null count=1 iflag=direct; do :; done; touch /run/closed"
    owner.check(f"rm -f /run/reading /run/closed; systemd-run --quiet --collect sh -c '{reader}'")
    owner.wait("the gate is read", "test -e /run/reading && ! test -e /run/closed")
    other.check(f"holdfast disk release --config /none --force --yes {cluster.lab.storage.device(other, SPARE)}")
    owner.wait("the gate is closed", "test -e /run/closed", timeout=20)
    cluster.wait("the disk has failed", lambda: "lost its reservation" in resource(cluster, owner, "lone")["message"])

    owner.run("holdfast --wait 30 group online lone", timeout=60)
    assert "holdfast disk reserve" in resource(cluster, owner, "lone")["message"]
    assert "already" not in other.check(f"holdfast disk reserve --yes {cluster.lab.storage.device(other, SPARE)}")
    owner.check("holdfast --wait 60 group online lone && holdfast --wait 60 group offline lone && holdfast group delete --yes --force lone", timeout=150)
    owner.check(f"holdfast disk release --yes {cluster.lab.storage.device(owner, SPARE)}")


def test_a_node_drains_its_own_earlier_connection(cluster, tmp_path, figures):
    """After a reset of its controllers, a node does not know the outcome of its writes."""
    owner = cluster.wait_owner(cluster.nodes[0])

    def reservation_changes_of_a_restart():
        owner.check("holdfast --wait 60 group offline records", timeout=90)
        before = probe(cluster, owner, RECORDS)["probe"]["generation"]
        owner.check(f"holdfast --wait 120 group online records --node {owner.name}", timeout=150)
        return probe(cluster, owner, RECORDS)["probe"]["generation"] - before

    with Client(cluster, tmp_path / "acks", figures, "two restarts on one node") as client:
        assert reservation_changes_of_a_restart() == 2, "an orderly restart only changes the key, and tests Preempt and Abort"
        owner.check("for file in /sys/class/nvme/*/reset_controller; do echo 1 >$file; done", timeout=60)
        client.progress()
        assert reservation_changes_of_a_restart() == 7, "a drain adds a key change, two registrations and two preempts"
        client.progress()


def test_a_preempt_without_an_answer_is_followed_by_a_drain(cluster):
    """The medium takes one write a second, so the old owner's writes are in flight for longer than the new owner's connection lasts.

    The old owner keeps its connections. Linux 7.3 can crash if the controller of a victim expires during a long abort.
    """
    storage = cluster.lab.storage
    owner, other = cluster.owner_and_other("records")
    gate = gate_of(cluster, owner, RECORDS)
    unused_end = lambda: cluster.disk_image.read_bytes()[-TAIL_MB << 20:]  # noqa: E731
    other.check(f"holdfast --wait 60 quorum move {other.name}", timeout=90)
    before = probe(cluster, other, RECORDS)["probe"]["generation"]
    storage.throttle(RECORDS, 1)
    try:
        owner.check(f"systemd-run --quiet --collect --unit=load fio --name=load --filename={gate} --direct=1 --ioengine=libaio --iodepth=25 "
                    f"--rw=randwrite --refill_buffers --offset={storage.luns[RECORDS].megabytes - TAIL_MB}M")
        storage.wait("writes are queued", "awk '$2 >= 20 {found = 1} END {exit !found}' /sys/block/vd*/inflight")
        cluster.lab.block_pair(owner, other)
        other.wait("the key is marked", f"holdfast disk probe {storage.identity(RECORDS)} | grep -q 'reserved: 0x.*8[12],'")
        other.check("for file in /sys/class/nvme/*/reset_controller; do echo 1 >$file; done", timeout=60)
        cluster.wait("the disk is online", lambda: resource(cluster, other, "disk")["state_text"] == "Online")
        fenced = unused_end()
    finally:
        storage.throttle(RECORDS, 0)
        cluster.lab.heal()
    cluster.wait_all()
    assert cluster.wait_owner(other) is other
    assert unused_end() == fenced, "a write of the old owner reached the disk after the takeover"
    assert probe(cluster, other, RECORDS)["probe"]["generation"] - before >= 9, "a takeover without a drain makes 3 changes"


def test_the_quorum_moves_between_namespaces_and_needs_confirmation_after_amnesia(cluster):
    storage, node = cluster.lab.storage, cluster.nodes[0]
    spare = storage.device(node, SPARE)
    node.check(f"holdfast disk reserve --quorum --yes {spare} && holdfast --wait 60 quorum replace --yes {spare}", timeout=120)
    cluster.wait_all()
    node.wait("updates work", "holdfast group set records Priority=2000")
    since = {each: each.check("date +%s").strip() for each in cluster.nodes}  # Earlier tests have logged the same hint.
    storage.offer(SPARE, False)
    storage.offer(SPARE, True)
    cluster.wait("the remedy is named", lambda: any("holdfast disk reserve" in each.journal(f"-u holdfastd --since @{at}") for each, at in since.items()))
    node.wait("the namespace is back", f"holdfast disk reserve --yes {storage.identity(SPARE)}")
    cluster.wait_all()
    node.wait("updates work", "holdfast group set records Priority=3000", timeout=120)
    cluster.wait_owner(node)


def test_the_kernel_device_carries_quorum_and_data_on_other_fabrics(cluster, tmp_path, figures):
    """The lab has only TCP. Holdfast is made to see Fibre Channel, so it opens no connection of its own."""
    lab = cluster.lab
    first, second = cluster.nodes
    first.check("holdfast cluster shutdown --yes", timeout=120)
    for node in cluster.nodes:
        node.wait("holdfastd has stopped", "! systemctl is-active holdfastd")
        node.check("echo fc >/run/fc; for file in /sys/class/nvme/*/transport; do mount --bind /run/fc $file; done; systemctl start holdfastd")
    cluster.wait_all()
    assert "nvme-tcp://" not in first.check("holdfast quorum status")
    first.check(f"holdfast --wait 60 quorum move {first.name} && holdfast --wait 120 group online records", timeout=200)
    if cluster.wait_owner(first) is not first:
        move(first, "records", first)
    holder = next(host for host in probe(cluster, first, SPARE)["probe"]["nexuses"] if host["holder"])
    assert holder["transport_id"] == host_id(first)
    with Client(cluster, tmp_path / "acks", figures, "pause, with the quorum on the kernel's device") as client:
        first.pause()
        cluster.wait_owner(second, other_than=first)
        client.progress()
        first.resume()
        cluster.wait_all()
    # Alone, the holder cannot prove that the writes of its killed holdfastd have ended.
    first.check("systemctl stop holdfastd", timeout=120)
    second.check("systemctl kill --kill-whom=main --signal=KILL holdfastd")
    second.wait("the remedy is named", "holdfast cluster status 2>&1 | grep -q 'only another node'", timeout=90)
    assert "already" not in second.check(f"holdfast disk reserve --yes {lab.storage.identity(SPARE)}")
    first.check("systemctl start holdfastd")
    cluster.wait_all()
    cluster.wait_owner(first)
