"""A node fails in the middle of a write, so the target delays the LUN reset of the next owner.

The tests share one cluster and run in order: first with the target's defaults, then with the pings of the manual.
HOLDFAST_LAB_REPEAT=N repeats each power cut.
"""
import json
import os
import re
import time

import pytest
from cut_write import TargetLog, cut_write, own_session_ports
from holdfast_lab.cluster import Client, LabCluster

SECOND_DISK, OTHER_DISK, KERNEL_QUORUM = 2, 3, 4
LAB = {"nodes": 3, "product": True, "luns": (64, 128, 16, 16, 64)}
ROUNDS = range(int(os.environ.get("HOLDFAST_LAB_REPEAT", "1")))
EXPLANATION = "is probably waiting for a write of the failed node"
READER = """import mmap, os, sys, time
disk, block = os.open(sys.argv[1], os.O_RDONLY | os.O_DIRECT), mmap.mmap(-1, 4096)
while True:
    begun = time.monotonic()
    os.preadv(disk, [block], 0)
    print(time.monotonic() - begun, flush=True)
    time.sleep(0.1)
"""


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster(lab)
    lab.storage.set_attributes(made.own_initiators, dataout_timeout=3)  # the default
    made.form()
    made.make_group()
    first = made.nodes[0]
    first.check(f"holdfast resource create second --group records --type physical-disk Device={first.data_disks([SECOND_DISK])[SECOND_DISK]}", 120)
    first.check("holdfast cluster set QuarantineThreshold=0 && holdfast group set records FailoverThreshold=1000")
    first.check("holdfast group create healthy PreferredOwners=node3 && "
                "holdfast resource create idler --group healthy --type generic-program 'CommandLine=/bin/sleep 100000'", 120)
    return made


class Round:
    """node1 is about to fail with the group `records`, which node2 then takes. node3 runs a healthy group."""

    def __init__(self, cluster, quorum_owner):
        self.cluster = cluster
        self.victim, self.heir, self.bystander = cluster.nodes
        if not self.victim.running:
            self.victim.boot()
        self.victim.data_disks([1])
        cluster.wait_all()
        self.heir.check("holdfast group set records PreferredOwners=node1,node2")
        if cluster.wait_owner(self.heir) is not self.victim:
            cluster.wait("node1 takes the group", lambda: self.heir.check("holdfast --wait 120 group move --no-hold records node1", 150))
        if cluster.status(self.heir)["quorum"]["owner"] != cluster.nodes.index(quorum_owner) + 1:
            cluster.wait("the quorum moves", lambda: self.heir.check(f"holdfast quorum move {quorum_owner.name}", 90))
        assert cluster.wait_owner(self.heir, "healthy") is self.bystander
        self.victim.check("sync")
        # The file system writes too, which must not take the place of the disk heartbeat.
        self.ports = own_session_ports(self.victim) if quorum_owner is self.victim else []
        self.before = self.identities()
        self.log = TargetLog(cluster.lab)

    def identities(self):
        """These change if a survivor leaves the cluster, or if the healthy group is stopped."""
        survivors = self.cluster.status(self.heir)["nodes"][1:]
        return [node["incarnation"] for node in survivors], self.bystander.check("pgrep -f '^/bin/sleep 100000'")

    def power_cut(self):
        with cut_write(self.cluster.lab, self.victim, self.ports) as self.cut_at:
            self.victim.power_cut()

    def finish(self):
        assert self.cluster.wait_owner(self.heir, other_than=self.victim) is self.heir
        assert self.identities() == self.before

    def seconds_until(self, kind, name, value):
        asked = time.time()
        offset = float(self.heir.check("date +%s.%N")) - (asked + time.time()) / 2
        lines = self.heir.check(f"timeout 20 holdfast events --json | grep '\"{kind}\"'").splitlines()
        last = [event for event in map(json.loads, lines) if (event["kind"], event["object"], event["new_value"]) == (kind, name, value)][-1]
        return float(last["wall_time_ms"]) / 1000 - offset - self.cut_at


def cut_the_disk_heartbeat(cluster, figures, what):
    cut = Round(cluster, quorum_owner=cluster.nodes[0])
    cut.power_cut()
    cut.finish()
    figures(f"{what}: assigned {cut.seconds_until('GROUP_OWNER', 'records', 'node2'):.1f} s after the cut")
    return cut


def cut_a_data_write(cluster, figures, what, acks, while_waiting=lambda cut: None):
    cut = Round(cluster, quorum_owner=cluster.nodes[1])
    cut.heir.put("/run/reader.py", READER)
    disk = cut.heir.data_disks([OTHER_DISK])[OTHER_DISK]
    cut.heir.check("systemctl stop reader; systemd-run --quiet --collect --unit=reader -p StandardOutput=truncate:/run/reads "
                   f"/usr/bin/python3 /run/reader.py {disk}")
    with Client(cluster, acks, figures, what) as client:
        cut.power_cut()
        while_waiting(cut)
        cut.finish()
        client.progress()
    reads = [float(line) for line in cut.heir.check("systemctl stop reader && cat /run/reads").split()]
    assert cut.log.held_a_write(), cut.log.text()
    assert not re.search(r"RESOURCE_STATE (disk|second): Failed", cut.heir.journal(f"-u holdfastd --since=-{int(time.time() - cut.cut_at)}s"))
    figures(f"{what}: disk online {cut.seconds_until('RESOURCE_STATE', 'disk', 'Online'):.1f} s after the cut, {cut.log.resets()} resets; "
            f"another disk had {sum(seconds > 0.4 for seconds in reads)} reads above 0.4 s, the longest {max(reads):.2f} s")
    return cut


def remedies(node, command):
    return set(re.findall(r"Run on the target: (targetcli .*? saveconfig)", " ".join(node.check(command, 240).split())))


@pytest.mark.parametrize("round_", ROUNDS)
def test_a_cut_disk_heartbeat_with_the_defaults(cluster, figures, round_):
    cut = cut_the_disk_heartbeat(cluster, figures, "iscsi:// quorum, defaults")
    assert cut.log.missed_data(), cut.log.text()


@pytest.mark.parametrize("round_", ROUNDS)
def test_a_long_reset_of_the_quorum_keeps_its_session(cluster, figures, round_):
    cluster.lab.storage.set_attributes(cluster.own_initiators, dataout_timeout=10)
    cut = cut_the_disk_heartbeat(cluster, figures, "iscsi:// quorum, dataout_timeout 10 s")
    assert cut.log.missed_data() and cut.log.reset_met_a_write(), cut.log.text()
    journal = cut.heir.journal(f"-u holdfastd --since=-{int(time.time() - cut.cut_at)}s")
    assert EXPLANATION in journal and "Cannot arbitrate" not in journal, journal


def test_an_owner_resumes_its_write_during_the_reset(cluster):
    storage = cluster.lab.storage
    storage.set_attributes(cluster.own_initiators, dataout_timeout=18)
    cut = Round(cluster, quorum_owner=cluster.nodes[0])
    assert cut.ports
    try:
        with cut_write(cluster.lab, cut.victim, cut.ports):
            cut.victim.pause()
            cluster.wait("the reset meets the write", cut.log.reset_met_a_write)
    finally:
        cut.victim.resume()
    cut.finish()
    assert not cut.log.missed_data(), cut.log.text()
    cluster.wait_all()
    storage.set_attributes(cluster.own_initiators, dataout_timeout=3)


def test_a_waiting_disk_explains_itself(cluster, figures, tmp_path):
    def check_explanations(cut):
        cut.heir.wait("the status explains the wait", f"holdfast cluster status | grep -q '{EXPLANATION}'")
        for command in ("holdfast why group records", "holdfast postmortem", "journalctl -u holdfastd --since=-30s"):
            assert EXPLANATION in " ".join(cut.heir.check(command, 60).split()), command

    cut = cut_a_data_write(cluster, figures, "data write, defaults", tmp_path / "acks", check_explanations)
    assert cut.log.reset_met_a_write(), cut.log.text()
    assert EXPLANATION in " ".join(cut.heir.check("holdfast postmortem", 60).split())
    assert EXPLANATION not in cut.heir.check("holdfast cluster status")


def test_the_checks_warn_until_their_commands_have_run(cluster):
    node = Round(cluster, quorum_owner=cluster.nodes[0]).victim
    probe = f"holdfast disk probe {node.data_disks([OTHER_DISK])[OTHER_DISK]} {cluster.quorum}"
    check, drill = "holdfast cluster check; true", "holdfast group drill records"
    commands = remedies(node, check)
    assert len(commands) == 2 * len(cluster.nodes), commands
    assert remedies(node, drill) == commands
    assert remedies(node, probe) == {command for command in commands if "node1" in command}
    assert "nopin" not in node.check("holdfast cluster status --json")  # Alerts come from the warnings of the status.
    for command in commands:
        cluster.lab.storage.administer(command)
    assert [remedies(node, command) for command in (check, drill, probe)] == [set()] * 3


@pytest.mark.parametrize("round_", ROUNDS)
def test_a_cut_data_write_with_the_pings_of_the_manual(cluster, figures, tmp_path, round_):
    cluster.set_target_pings()
    cut_a_data_write(cluster, figures, "data write, short pings", tmp_path / "acks")


@pytest.fixture(scope="module")
def kernel_quorum(cluster):
    cluster.set_target_pings()
    node = Round(cluster, quorum_owner=cluster.nodes[0]).victim
    node.check(f"holdfast --yes quorum replace {node.data_disks([KERNEL_QUORUM])[KERNEL_QUORUM]}", 240)


@pytest.mark.parametrize("round_", ROUNDS)
def test_a_cut_disk_heartbeat_through_the_kernel(cluster, kernel_quorum, figures, round_):
    cut = cut_the_disk_heartbeat(cluster, figures, "kernel quorum, short pings")
    assert cut.log.held_a_write(), cut.log.text()
