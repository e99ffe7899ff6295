"""A cluster whose disks are all behind one emulated host adapter. Each driver gets a lab of its own.

The target is tgt behind a proxy. This proves the drivers and the commands, but not that writes are aborted.
"""
import json

import pytest
from holdfast_lab.cluster import Client, LabCluster
from holdfast_lab.passthrough import Adapter
from holdfast_lab.proxied_target import ProxiedTarget

QUORUM, DATA, SPARE = 1, 2, 3
MEGABYTES = 64


@pytest.fixture(scope="module")
def driver(request):
    return request.param


@pytest.fixture(scope="module")
def lab_options(driver):
    return {"nodes": 2, "product": True, "platform": "generic", "luns": (MEGABYTES, MEGABYTES)}


@pytest.fixture(scope="module")
def start_lab():
    return lambda lab: None  # The nodes need the target of `cluster`, and the lab's own target stays off.


class AdapterCluster(LabCluster):
    def __init__(self, lab, driver):
        super().__init__(lab)
        self.target = ProxiedTarget(lab, dict.fromkeys((QUORUM, DATA, SPARE), MEGABYTES))
        self.target.start()
        adapter = Adapter(driver, self.target.portal, self.target.iqn, [QUORUM, DATA, SPARE])
        for node in lab.nodes:
            adapter.plug(node)
        lab.start(lab.nodes)
        lab.each(adapter.load_driver)
        self.disks = {lun: adapter.disk(lab.nodes[0], lun) for lun in adapter.luns}
        lab.each(lambda node: node.wait("udev has named the disks", "test $(ls /dev/disk/by-id/wwn-* | wc -l) = 3"))
        self.quorum = self.disks[QUORUM]

    @property
    def disk_image(self):
        return self.target.image(DATA)


def survive_a_power_cut(cluster, figures, driver, acks):
    first = cluster.nodes[0]
    cluster.form()
    report = json.loads(first.run(f"holdfast cluster check --json --yes --disk {cluster.disks[SPARE]}", 300).out)
    assert [node["items"]["reservations"] for node in report["nodes"]] == ["ok", "ok"], report
    assert sum("LUN reset" in remark for remark in report["remarks"]) == 2, report

    cluster.make_group(disk=cluster.disks[DATA])
    victim, heir = cluster.owner_and_other("records")
    assert "LUN reset" not in first.check("holdfast cluster status --json")
    cluster.wait("the victim owns the quorum", lambda: first.check(f"holdfast quorum move {victim.name}", 90))
    with Client(cluster, acks, figures, f"{driver}, power cut") as client:
        victim.power_cut()
        cluster.wait_owner(heir, other_than=victim)
        client.progress()
        victim.boot()
        cluster.wait_all()
        heir.check(f"holdfast --wait 120 group move records {victim.name}", 150)
        client.progress()
    cluster.fsck()


def start_after_lost_reservations(cluster):
    """Earlier releases start by themselves behind an adapter that swallows the reset, so this release does too."""
    cluster.lab.each(lambda node: node.check("systemctl stop holdfastd", 180))
    first = cluster.nodes[0]
    first.check("for disk in /dev/disk/by-id/wwn-*; do sg_persist -n -i -r $disk; sg_persist -n -o -I -S 7 $disk && sg_persist -n -o -C -K 7 $disk "
                "|| exit; done", 60)
    cluster.lab.each(lambda node: node.check("systemctl start holdfastd", 180))
    cluster.wait_owner(first)
    assert "The disk had lost its reservation" in first.check("holdfast cluster status --json")
    assert any("The quorum LUN had no reservation" in node.journal("-b -u holdfastd") for node in cluster.nodes)


@pytest.mark.parametrize("driver", ["virtio_scsi", "mptsas"], indirect=True)
def test_an_adapter_that_swallows_the_reset(lab, driver, figures, tmp_path):
    cluster = AdapterCluster(lab, driver)
    survive_a_power_cut(cluster, figures, driver, tmp_path / "acks")
    start_after_lost_reservations(cluster)


@pytest.mark.parametrize("driver", ["megaraid_sas"], indirect=True)
def test_an_adapter_without_a_reset(lab, driver, figures, tmp_path):
    cluster = AdapterCluster(lab, driver)
    first = cluster.nodes[0]
    if "Internal target failure" not in first.run(f"sg_turs -v {cluster.quorum} 2>&1").out:
        return survive_a_power_cut(cluster, figures, driver, tmp_path / "acks")
    # The megasas of QEMU 7.2 fails every command that transfers no data.
    figures(f"{driver}: QEMU fails TEST UNIT READY, so only the refusal was tested")
    for command in (f"cluster create --name demo --node node1 {cluster.addresses(first)} --quorum {cluster.quorum}", f"disk probe {cluster.quorum}"):
        done = first.run(f"holdfast {command}", 120)
        text = " ".join((done.out + done.err).split())
        assert done.rc != 0 and "TEST UNIT READY" in text and "sense 04/4400" in text, text
    assert not any(cluster.target.image(QUORUM).read_bytes())
