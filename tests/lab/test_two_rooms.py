"""A mirror across two rooms, with the quorum on a third target. node1 and array a are in one room, node2 and array b in the other.

HOLDFAST_LAB_REPEAT sets how often each loss happens.
"""

from __future__ import annotations

import os
import time

import pytest
from holdfast_lab.cluster import Client
from holdfast_lab.mirror import MirrorPair

LAB = {"nodes": 2, "product": True, "luns": (64, 48, 48)}
REPEAT = int(os.environ.get("HOLDFAST_LAB_REPEAT", "1").split(",")[0])


@pytest.fixture(scope="module")
def pair(lab):
    made = MirrorPair(lab, 1, 2)
    made.prepare_nodes()
    made.form()
    made.holdfast("cluster set QuarantineThreshold=0")
    made.make_mirror()
    for half in "ab":
        made.holdfast(f"resource set twin-disk-{half} UnreachableTolerance=20000 RetryPeriodOnFailure=10000")
    return made


@pytest.fixture
def cluster(pair):
    wait_guarantee(pair)
    return pair


def wait_guarantee(cluster):
    cluster.wait("both halves are current", lambda: len(cluster.record()["current"].split()) == 2, 400)


def mounted_map(node):
    return node.check("cat /sys/dev/block/$(findmnt -rno MAJ:MIN /srv/twin)/dm/name")


def array_in_room_of(cluster, node):
    return cluster.arrays["ab"[cluster.nodes.index(node)]]


def lose_room(cluster, node):
    array = array_in_room_of(cluster, node)
    node.power_cut()
    array.lose()

    def restore():
        array.restore()
        cluster.rejoin(node)

    return restore


def lose_link(cluster):
    first, second = cluster.nodes
    routes = {first: array_in_room_of(cluster, second).address, second: array_in_room_of(cluster, first).address}
    cluster.lab.each(lambda node: node.check(f"ip route add blackhole {routes[node]}"), cluster.nodes)
    cluster.lab.partition([first], [second])

    def restore():
        cluster.lab.heal()
        cluster.lab.each(lambda node: node.check(f"ip route del blackhole {routes[node]}"), cluster.nodes)
        cluster.wait_all()

    return restore


def runs_on_one_half(cluster):
    """Asks each node, because a node that is cut off has an outdated database."""
    for node in cluster.nodes:
        if node.running and node.run("grep -q '\\[2/1\\]' /proc/mdstat && holdfast cluster status --json").rc == 0:
            status = cluster.status(node)
            members = [other["name"] for other in status["nodes"] if other["state_text"] == "Up"]
            if status["phase"] == "member" and members == [node.name] and cluster.owner(node, "twin") is node:
                return True
    return False


def test_the_status_shows_the_guarantee(cluster):
    owner, _ = cluster.owner_and_other("twin")
    assert "[guarantee on]" in cluster.holdfast("resource list")
    assert mounted_map(owner).startswith("holdfast-mirror-md")
    checked = " ".join(owner.run("holdfast cluster check", timeout=240).out.split())
    assert "disks" in checked and "guarantee" not in checked, checked


def test_the_mirror_keeps_running_through_a_restart_of_holdfastd(cluster, tmp_path, figures):
    owner, _ = cluster.owner_and_other("twin")
    started = cluster.resource("twin-app")["published"]
    with Client(cluster, tmp_path / "records.log", figures, "a restart of holdfastd in maintenance") as client:
        owner.check(f"holdfast --yes node maintenance {owner.name} --for 10m && systemctl restart holdfastd", timeout=180)
        cluster.wait_all()
        cluster.holdfast(f"node maintenance {owner.name} --off")
        cluster.holdfast("resource offline twin-disk-b")
        cluster.wait_survivor("a")
        client.progress()
    assert cluster.resource("twin-app")["published"] == started
    cluster.holdfast("resource online twin-disk-b")


def test_a_write_on_one_half_waits_for_the_record(cluster):
    """holdfastd keeps its heartbeats, but the monitor that would publish the survivor is stopped."""
    owner, _ = cluster.owner_and_other("twin")
    published = dict(item.split("=", 1) for item in cluster.resource("twin-disk-a")["published"])
    gate = owner.check(f"cat /sys/block/{published['Device'][5:]}/dm/name").strip()
    seen = owner.check(f"""kill -STOP {published['MonitorProcessId']}; dmsetup message {gate} 0 close
        (echo held | dd of=/srv/twin/held conv=fsync 2>/dev/null; touch /run/acknowledged) >/dev/null &
        until dmsetup status --target holdfast-mirror | grep -q held; do sleep 0.05; done
        sleep 1; ls /run/acknowledged 2>/dev/null; kill -CONT {published['MonitorProcessId']}; wait""", timeout=120)
    assert seen == "", "a write was acknowledged on one half before the record said so"
    assert cluster.record()["current"] == cluster.arrays["b"].identity
    assert owner.check("cat /srv/twin/held") == "held\n"
    cluster.holdfast("resource offline twin-disk-a")
    cluster.holdfast("resource online twin-disk-a")
    cluster.holdfast("resource wait twin-mirror")
    cluster.assert_halves_are_equal()


@pytest.mark.parametrize("loss", ["the owner's room", "the standby's room", "the link"])
def test_the_service_survives_the_loss_of(cluster, loss, tmp_path, figures):
    with Client(cluster, tmp_path / "records.log", figures, f"{REPEAT} losses of {loss}") as client:
        for _ in range(REPEAT):
            owner, standby = cluster.owner_and_other("twin")
            begun = time.monotonic()
            restore = lose_link(cluster) if loss == "the link" else lose_room(cluster, owner if "owner" in loss else standby)
            try:
                cluster.wait("the service runs on one half", lambda: runs_on_one_half(cluster), 300)
                client.progress()
                figures(f"{loss}: serves from one half after {time.monotonic() - begun:.0f} s")
            finally:
                restore()
            wait_guarantee(cluster)
    cluster.assert_halves_are_equal()


def test_an_outdated_half_does_not_start(cluster):
    a, b = cluster.arrays.values()
    owner, other = cluster.owner_and_other("twin")
    a.lose()
    owner.check("echo only on b | dd of=/srv/twin/late conv=fsync", timeout=120)
    other.pause()  # The standby must not start on B before B is lost.
    owner.power_cut()
    a.restore()
    b.lose()
    other.resume()
    cluster.wait("the start is refused", lambda: f"only disk {b.identity} has the current data" in cluster.resource("twin-mirror")["message"], 300)
    assert other.run("grep -q ^md /proc/mdstat").rc != 0

    failed = other.run("holdfast --wait 20 --yes resource online twin-mirror --survivor twin-disk-b", timeout=90)
    assert failed.rc != 0 and not cluster.record()["forced"], failed
    assert other.run("holdfast db get resources/twin-mirror SurvivorRequest").rc != 0

    b.restore()
    cluster.rejoin(owner)
    cluster.wait("the group starts on B", lambda: cluster.holdfast("group online twin"), 300)
    assert cluster.wait_owner(other, "twin").check("cat /srv/twin/late") == "only on b\n"


def test_a_name_of_the_array_leads_to_its_gate(cluster):
    owner, _ = cluster.owner_and_other("twin")
    name = owner.check("ls /dev/md/holdfast-*").strip()
    cluster.holdfast(f"resource set twin-fs Device={name}")
    cluster.holdfast("group restart twin")
    assert mounted_map(owner).startswith("holdfast-mirror-md")


def test_another_dependent_ends_the_guarantee(cluster):
    owner, _ = cluster.owner_and_other("twin")
    cluster.holdfast("resource create twin-raw --group twin --type generic-program Dependencies=twin-mirror 'CommandLine=/bin/sleep 1d'")
    cluster.wait("the guarantee has ended", lambda: "[guarantee off]" in cluster.holdfast("resource list"))
    assert not cluster.record()["current"]
    assert "guarantee" in owner.run("holdfast cluster check", timeout=240).out
    cluster.holdfast("group restart twin")
    assert owner.check("findmnt -no SOURCE /srv/twin").startswith("/dev/md")
