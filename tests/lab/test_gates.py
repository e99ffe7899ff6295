"""A node whose service and monitor hang: the kernel alone stops its writes, and everything comes back."""

from __future__ import annotations

import os
import time

import pytest
from holdfast_lab import config
from holdfast_lab.cluster import Client, GateScribbler, LabCluster

LAB = {"nodes": 1, "product": True}
TIMEOUT_MS = 4000
REPEAT = int(os.environ.get("HOLDFAST_LAB_REPEAT", "1"))


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.ready(lab, TIMEOUT_MS, module=True)
    lab.nodes[0].put("/root/holder.py", config.LAB_DIR / "holder.py", mode=0o755)
    return made


def test_a_file_system_lies_on_the_gate(cluster):
    node = cluster.nodes[0]
    gate = node.check("dmsetup info -c --noheadings -o major,minor --separator : -S 'name=~^holdfast-'").strip()
    assert node.check("findmnt -n -o MAJ:MIN /mnt/records").strip() == gate


def test_a_group_goes_offline_whoever_holds_its_files(cluster, figures):
    node = cluster.nodes[0]
    # An emulated guest can need more than the default of 1 s to find the holder, and would then kill it.
    node.check("holdfast --yes resource set files HolderTake=30000 && holdfast --yes --wait 180 group restart records", timeout=240)
    stubborn = "trap '' TERM; exec /root/holder.py write /mnt/records /run/holder"
    node.check(f'systemd-run --quiet --collect --unit holder sh -c "{stubborn}"')
    node.wait("it writes", "grep -q holds /run/holder", 30)
    begun = time.monotonic()
    node.check("holdfast --wait 60 group offline records", timeout=90)
    figures(f"offline {time.monotonic() - begun:.2f} s, with a program that does not end when asked")
    assert node.run("findmnt /mnt/records").rc != 0
    node.wait("it goes on without its file", "grep -qx 'OSError 5' /run/holder && systemctl is-active holder", 20)
    node.check("systemctl kill -s KILL holder")
    cluster.fsck()


def test_a_killed_monitor_leaves_no_gate(cluster):
    node = cluster.nodes[0]
    killed = node.check("pidof holdfast-monitor").split()  # and its helper
    node.check(f"kill -9 {' '.join(killed)}")
    # The next one starts when everything of this one was swept.
    cluster.wait("another monitor", lambda: not set(node.check("pidof holdfast-monitor").split()) & set(killed), 60)
    node.wait("the file system is back", "findmnt -n /mnt/records", 60)
    cluster.wait_owner(node)
    assert len(node.check("dmsetup ls --target holdfast-gate").splitlines()) == 1


def test_a_hung_service_writes_nothing_after_its_lease(cluster, figures):
    node = cluster.nodes[0]
    with GateScribbler(cluster, node) as scribbler:
        pids = node.check("pidof holdfastd holdfast-monitor").split()
        begun = time.monotonic()
        node.check(f"kill -STOP {' '.join(pids)}")
        last = changed = scribbler.on_disk()
        changed_at = time.monotonic()
        while time.monotonic() < changed_at + 3:
            if (changed := scribbler.on_disk()) != last:
                last, changed_at = changed, time.monotonic()
            assert changed_at - begun < 30, "it goes on writing"
            time.sleep(0.02)
        assert "held" in node.check("dmsetup status --target holdfast-gate")
        tried = scribbler.tried()
        assert tried[1] == 0, "a write failed instead of waiting"
        figures(f"last write {changed_at - begun:.2f} s after the service hung")
        node.check(f"kill -CONT {' '.join(pids)}")
        cluster.wait("the gate is open, or a new one is", lambda: scribbler.on_disk() != last or scribbler.tried()[1] > 0, 60)
    cluster.wait_member(node)
    cluster.wait_owner(node)
    cluster.fsck()


def test_in_maintenance_systemd_restarts_the_service_under_a_writer(cluster, figures, tmp_path):
    """HOLDFAST_LAB_REPEAT=N: so many restarts, and so many crashes."""
    node = cluster.nodes[0]
    node.put("/lib/systemd/system/idle.service", "[Service]\nExecStart=/bin/sleep infinity\n")
    node.check("holdfast resource create idle --group records --type systemd-unit Unit=idle && holdfast resource online idle", timeout=120)
    what_runs = "pgrep -f '[r]ecord_service.py'; systemctl show --value -p MainPID idle; findmnt -n -o ID,SOURCE /mnt/records"
    before = node.check(what_runs)
    node.check("holdfast node maintenance node1 --for 1h --yes", timeout=90)
    with Client(cluster, tmp_path / "acknowledged", figures, "restarts and crashes in maintenance") as client:
        for end in ["systemctl restart holdfastd", "systemctl kill --kill-who=main -s KILL holdfastd"] * REPEAT:
            life = cluster.status(node)["nodes"][0]["incarnation"]
            node.check(end, timeout=90)
            client.progress()
            cluster.wait("its next life is a member", lambda: cluster.is_member(node) and cluster.status(node)["nodes"][0]["incarnation"] != life)
            assert "open" in node.check("dmsetup status --target holdfast-gate")
            node.check("rm -f /run/holdfast/starts")  # or it waits, as one that crashes again and again
    assert node.check(what_runs) == before
    assert client.report["longest_outage"] < TIMEOUT_MS / 1000

    # The gates obey the new life, and a stop is a stop.
    node.check("holdfast node maintenance node1 --off", timeout=90)
    cluster.fsck()
    node.check("holdfast node maintenance node1 --for 1h --yes && systemctl stop holdfastd", timeout=120)
    assert node.run("findmnt /mnt/records || systemctl is-active idle || pidof holdfast-monitor").rc != 0
