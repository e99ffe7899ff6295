"""The quorum and the data are on Fibre Channel, with multipath over two fabrics. The timeouts are those of the guide."""

from __future__ import annotations

import time

import pytest
from holdfast_lab import kernel_module
from holdfast_lab.cluster import Client, LabCluster
from holdfast_lab.fibre_channel import FibreChannel
from manual import Reader, has_line

FABRICS = ("fca", "fcb")
LAB = {"nodes": 2, "product": True, "platform": "generic", "nets": ("front", "back", *FABRICS), "storage_nets": FABRICS, "luns": (64, 256, 32)}
QUORUM, DATA, EMPTY = range(3)
GROUP = "records"
#: The UnreachableTolerance of the data disk. The default would only make the tests longer.
TOLERANCE_S = 15
#: An exit status of sg3-utils.
RESERVATION_CONFLICT = 24


def by_id(lab, lun: int) -> str:
    return f"/dev/disk/by-id/wwn-0x{lab.storage.luns[lun].naa}"


@pytest.fixture(scope="module")
def san(lab):
    made = FibreChannel(lab)
    made.serve()
    lab.each(made.attach)
    Reader(lab).follow("fibre-channel.md", "Set the timeouts")
    lab.each(lambda node: node.put("/etc/multipath.conf", node.get("/etc/multipath.conf"), persist=True))
    return made


@pytest.fixture(scope="module")
def formed(lab, san):
    kernel_module.load(*lab.nodes)
    made = LabCluster(lab)
    made.quorum = by_id(lab, QUORUM)
    made.form()
    made.make_group(disk=by_id(lab, DATA))
    lab.nodes[0].check(f"holdfast resource set disk UnreachableTolerance={TOLERANCE_S * 1000}")
    for state in ("offline", "online"):
        lab.nodes[0].check(f"holdfast --wait 120 group {state} {GROUP}", timeout=150)
    return made


@pytest.fixture
def cluster(formed, san):
    """Each test starts with all nodes and all paths."""
    for node in formed.nodes:
        for fabric in FABRICS:
            node.link_up(fabric)
        san.wait_paths(node, 2)
    formed.wait_all()
    return formed


def disturbances(cluster, owner) -> tuple:
    """Changes when the service starts again, the group moves or a node leaves."""
    status = cluster.status(owner)
    return owner.check("pgrep -f 'record_[s]ervice'"), status["groups"][0]["generation"], [node["incarnation"] for node in status["nodes"]]


def outlast_the_tolerance(cluster, client) -> None:
    """Needs acknowledgements until a disk with failing checks would have stopped."""
    until = time.monotonic() + (TOLERANCE_S + 10) * cluster.nodes[0].clock_divisor
    while time.monotonic() < until:
        client.progress()


def test_the_guide_sets_the_timeouts_of_each_port(lab, san):
    for node in lab.nodes:
        for fabric in FABRICS:
            port = san.remote_port(node, fabric)
            node.wait("the port has the timeouts", f"grep -x 5 {port}/fast_io_fail_tmo && grep -x 4294967295 {port}/dev_loss_tmo")
    Reader(lab).follow("fibre-channel.md", "Check the timeouts")


def test_a_lun_reset_reaches_the_target_and_all_initiators(lab, san):
    """multipathd is stopped, because its checks would consume the unit attentions."""
    paths = [(node, san.disk(node, fabric, EMPTY)) for node in lab.nodes for fabric in FABRICS]
    lab.each(lambda node: node.check("systemctl kill --signal=STOP multipathd"))
    try:
        for node, path in paths:
            node.wait("no unit attention is pending", f"sg_turs {path}")
        before = san.resets(EMPTY)
        lab.nodes[0].check(f"sg_reset --device --no-esc {paths[0][1]}")
        assert san.resets(EMPTY) == before + 1
        for node, path in paths:
            assert "Bus device reset function occurred" in node.run(f"sg_raw {path} 0 0 0 0 0 0").err, (node, path)
    finally:
        lab.each(lambda node: node.check("systemctl kill --signal=CONT multipathd"))


def test_the_fencing_test_passes(cluster, san):
    first, second = cluster.nodes
    before = san.resets(EMPTY)
    report = first.run(f"holdfast cluster check --disk {by_id(cluster.lab, EMPTY)} --yes", timeout=300).out
    assert "FAILED" not in report, report
    for old, new in ((first, second), (second, first)):
        assert has_line(report, f"... {old.name} wrote to ... until {new.name} took it over in ...; then {old.name} could not write any more")
    assert san.resets(EMPTY) > before


def test_each_port_of_the_owner_fails_and_returns(cluster, san, tmp_path, figures):
    owner = cluster.wait_owner(cluster.nodes[0])
    before = disturbances(cluster, owner)
    for fabric in FABRICS:
        disk = san.disk(owner, fabric, DATA)
        with Client(cluster, tmp_path / fabric, figures, f"port {fabric} of the owner lost") as client:
            san.cut_port(owner, fabric)
            san.wait_paths(owner, 1)
            client.progress()
            owner.check(f"holdfast db set apps/lab Lost={fabric}", timeout=60)
            owner.link_up(fabric)
            san.wait_paths(owner, 2)
            client.progress()
        assert san.disk(owner, fabric, DATA) == disk
    assert disturbances(cluster, owner) == before


def test_a_port_that_was_down_at_the_start_becomes_the_only_path(cluster, san, tmp_path, figures):
    old, owner = cluster.owner_and_other(GROUP)
    san.cut_port(owner, "fca")
    san.wait_paths(owner, 1)
    old.check(f"holdfast --wait 60 group move --no-hold {GROUP} {owner.name}", timeout=90)
    before = disturbances(cluster, owner)
    with Client(cluster, tmp_path / "acks", figures, "only the late port is left") as client:
        owner.link_up("fca")
        san.wait_paths(owner, 2)
        san.cut_port(owner, "fcb")
        outlast_the_tolerance(cluster, client)
    assert disturbances(cluster, owner) == before


def test_a_removed_path_leaves_its_name_to_another_lun(cluster, san, tmp_path, figures):
    """After dev_loss_tmo the kernel deletes the disks of a port, and gives their names to the next disks that it finds."""
    owner = cluster.wait_owner(cluster.nodes[0])
    name, fabric = min((san.disk(owner, fabric, DATA), fabric) for fabric in FABRICS)
    port = san.remote_port(owner, fabric)
    # The first LUN of a scan gets the lowest free name.
    is_last = all(san.disk(owner, fabric, lun) < name for lun in (QUORUM, EMPTY))
    order = (DATA, QUORUM, EMPTY) if is_last else (QUORUM, EMPTY, DATA)
    before = disturbances(cluster, owner)
    with Client(cluster, tmp_path / "acks", figures, "port removed after dev_loss_tmo") as client:
        owner.check(f"echo 6 >{port}/dev_loss_tmo")
        san.cut_port(owner, fabric)
        owner.wait("the kernel removes the port's disks", f"! ls -d {port}/device/target*")
        client.progress()
        san.restore_port_in_order(owner, fabric, order)
        assert name in (san.disk(owner, fabric, QUORUM), san.disk(owner, fabric, EMPTY))
        san.wait_paths(owner, 2)
        san.cut_port(owner, next(other for other in FABRICS if other != fabric))
        outlast_the_tolerance(cluster, client)
    assert disturbances(cluster, owner) == before


def test_the_group_waits_while_all_nodes_lose_their_disks(cluster, san, tmp_path, figures):
    """The array is away for longer than dev_loss_tmo and UnreachableTolerance."""
    owner = cluster.wait_owner(cluster.nodes[0])
    owner.check("holdfast resource set disk SharedOutageTolerance=300000")
    before = disturbances(cluster, owner)
    ports = [(node, fabric, san.remote_port(node, fabric)) for node in cluster.nodes for fabric in FABRICS]
    with Client(cluster, tmp_path / "acks", figures, "all ports removed") as client:
        for node, fabric, port in ports:
            node.check(f"echo 6 >{port}/dev_loss_tmo")
            san.cut_port(node, fabric)
        for node, _, port in ports:
            node.wait("the kernel removes the port's disks", f"! ls -d {port}/device/target*")
        time.sleep((TOLERANCE_S + 5) * owner.clock_divisor)  # the length of the outage
        for node, fabric, _ in ports:
            node.link_up(fabric)
        client.progress()
    assert disturbances(cluster, owner) == before


def test_the_group_leaves_a_node_without_ports(cluster, san, tmp_path, figures):
    owner, other = cluster.owner_and_other(GROUP)
    with Client(cluster, tmp_path / "acks", figures, f"both ports lost, UnreachableTolerance {TOLERANCE_S} s") as client:
        for fabric in FABRICS:
            san.cut_port(owner, fabric)
        assert cluster.wait_owner(other, other_than=owner, timeout=180) is other
        client.progress()
        for fabric in FABRICS:
            owner.link_up(fabric)
        san.wait_paths(owner, 2)
        client.progress()
    cluster.fsck()


def test_power_cut_of_the_owner(cluster, san, tmp_path, figures):
    owner, other = cluster.owner_and_other(GROUP)
    before = san.resets(DATA)
    with Client(cluster, tmp_path / "acks", figures, "power cut") as client:
        san.cut_power(owner)
        assert cluster.wait_owner(other, other_than=owner) is other
        client.progress()
    assert san.resets(DATA) > before
    cluster.fsck()
    owner.boot()
    san.attach(owner)
    cluster.wait_member(owner)
    for fabric in FABRICS:
        # The last block is behind the file system.
        written = owner.run(f"sg_write_same --10 --lba={(cluster.lab.storage.luns[DATA].megabytes << 11) - 1} --num=1 {san.disk(owner, fabric, DATA)}")
        assert written.rc == RESERVATION_CONFLICT, written
    with Client(cluster, tmp_path / "back", figures, "move back") as client:
        other.check(f"holdfast --wait 60 group move --no-hold {GROUP} {owner.name}", timeout=90)
        client.progress()
