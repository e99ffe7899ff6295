"""An array with two controllers on two fabrics: four paths to the data and to the quorum. As long as one of them works nothing happens.

HOLDFAST_LAB_REPEAT=N: so many failures and returns, each of a kind that is drawn; HOLDFAST_LAB_SEED=N draws the same again.
HOLDFAST_CUTS=N: so often the quorum's path is cut. HOLDFAST_LAST_PATHS=N: so often only one of four is left to it.
"""

from __future__ import annotations

import json
import os
import random
import time

import pytest
from holdfast_lab.cluster import Client, LabCluster
from holdfast_lab.config import patient
from holdfast_lab.controller import PORT, Controllers
from holdfast_lab.machine import Machine

LAB = {"nodes": 3, "product": True, "nets": ("front", "back", "san", "fabric"), "storage_nets": ("san", "fabric"), "luns": (64, 256)}
FAILURES = int(os.environ.get("HOLDFAST_LAB_REPEAT", "5"))
CUTS = int(os.environ.get("HOLDFAST_CUTS", "5"))
LAST_PATHS = int(os.environ.get("HOLDFAST_LAST_PATHS", "2"))
SEED = int(os.environ.get("HOLDFAST_LAB_SEED", str(int(time.time()))))
MULTIPATH = """defaults {
  user_friendly_names yes
  polling_interval 2
  no_path_retry queue
}
blacklist {
  wwid ".*"
}
blacklist_exceptions {
  wwid "3%s"
}
"""


class San(Controllers):
    """Both controllers on both fabrics."""

    def __init__(self, storage):
        super().__init__(storage, [0, 1])
        self.portals = [f"{storage.ip(net)}:{port}" for net in storage.portal_nets for port in (3260, PORT)]

    def connect(self, node) -> None:
        """Logs in to every portal and finds both LUNs behind each; multipathd makes one device of the data disk."""
        for portal in self.portals:
            self.log_in(node, portal)
        node.check("for h in /sys/class/iscsi_host/*; do for l in 0 1; do echo \"0 0 $l\" >/sys/class/scsi_host/$(basename $h)/scan; done; done; "
                   "udevadm settle", timeout=60)
        node.wait("it has four paths to both", "test $(/usr/lib/holdfast-lab/disks | wc -l) = 8", 60)
        node.put("/etc/multipath.conf", MULTIPATH % self.storage.luns[1].naa)
        node.register_multipath(self.storage.luns[1].naa)
        node.check("modprobe dm-multipath && systemctl unmask --quiet multipathd.service multipathd.socket && systemctl start multipathd", timeout=60)
        node.wait("multipath has them", "test $(multipathd show paths format '%m' | grep -c mpath) = 4", 60)

    def way_of(self, node, path: str) -> tuple[str, int]:
        """The fabric and the controller that a disk of the node leads through."""
        link = next(word for word in node.check(f"udevadm info -q symlink {path}").split() if word.startswith("disk/by-path/ip-"))
        address, port = link.split("-")[2].split(":")
        return next(net for net in self.storage.portal_nets if self.storage.ip(net) == address), 2 if int(port) == PORT else 1

    def whole(self, node) -> bool:
        """All paths are there and in use again."""
        lines = node.check("multipathd show paths format '%m %t %o'").splitlines()
        return sum(line.split() == ["mpatha", "active", "running"] for line in lines) == 4


class Failures:
    """What breaks: one of each kind at a time. Each function returns what mends it."""

    def __init__(self, cluster, san, dice: random.Random):
        self.cluster, self.san, self.dice = cluster, san, dice

    def path(self):
        node, net = self.dice.choice(self.cluster.nodes), self.dice.choice(("san", "fabric"))
        node.silent_loss(net)
        return f"{net} of {node.name}", lambda: node.silent_heal(net)

    def controller(self, number: int = 0):
        number = number or self.dice.choice((1, 2))
        self.san.power(number, False)
        return f"controller {number}", lambda: self.san.power(number, True)

    def switch(self, net: str = ""):
        net = net or self.dice.choice(("san", "fabric"))
        self.san.storage.silent_loss(net)
        return f"switch {net}", lambda: self.san.storage.silent_heal(net)

    def node(self):
        node = self.dice.choice(self.cluster.nodes)
        node.power_cut()

        def mend() -> None:
            node.boot()
            self.san.connect(node)
            self.cluster.wait_member(node)

        return f"node {node.name}", mend


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster(lab)
    made.san = San(lab.storage)
    for node in lab.nodes:
        made.san.connect(node)
    made.quorum = f"/dev/disk/by-id/wwn-0x{lab.storage.luns[0].naa}"
    made.form()
    made.make_group(disk="/dev/mapper/mpatha")
    return made


def quorum_paths(node) -> list[dict]:
    return json.loads(node.check("holdfast quorum status --json"))["paths"]


def quorum_path(cluster) -> tuple[Machine, str]:
    """Who owns the quorum, and the disk by which it writes there."""
    owner = cluster.wait("somebody owns the quorum", lambda: next(
        cluster.lab.machine(n["name"]) for n in cluster.status(cluster.nodes[0])["nodes"] if n["quorum_owner"]))
    return owner, cluster.wait("a path is in use", lambda: next(p["name"] for p in quorum_paths(owner) if p["in_use"]))


def lives(cluster) -> list[int]:
    return [n["incarnation"] for n in cluster.status(cluster.nodes[0])["nodes"]]


def touched(cluster, node) -> tuple[int, int]:
    """Changes whenever the group moves or something in it restarts."""
    status = cluster.status(node)
    return status["groups"][0]["generation"], sum(r["restarts"] for r in status["resources"])


def test_the_quorum_knows_its_paths(cluster):
    first = cluster.nodes[0]
    paths = cluster.wait("four paths", lambda: (lambda p: p if len(p) == 4 else None)(quorum_paths(first)))
    assert sum(p["in_use"] for p in paths) == 1 and not any(p["error"] for p in paths), paths


def test_failures_and_returns(cluster, tmp_path, figures):
    figures(f"HOLDFAST_LAB_SEED={SEED}")
    dice = random.Random(SEED)
    failures = Failures(cluster, cluster.san, dice)
    kinds = [failures.path, failures.controller, failures.switch, failures.node]
    with Client(cluster, tmp_path / "acks", figures, f"{FAILURES} failures of a SAN (seed {SEED})") as client:
        for number in range(FAILURES):
            owner = cluster.wait_owner(cluster.nodes[0])
            before = touched(cluster, owner)
            kind = kinds[number % len(kinds)] if number < len(kinds) else dice.choice(kinds)
            begun = time.monotonic()
            what, mend = kind()
            # Every other time a controller is off meanwhile: one path is left then.
            also, mend_that = failures.controller() if number % 2 == 0 and kind != failures.controller else ("", lambda: None)
            client.progress()
            alive = [n for n in cluster.nodes if n.running]
            if also or kind != failures.node:
                cluster.wait("a path is given up", lambda: not all(cluster.san.whole(n) for n in alive), 90)  # noqa: B023
                client.progress()
            assert sum(n.run("grep -q /mnt/records /proc/mounts").rc == 0 for n in alive) == 1
            witness = next(n for n in cluster.nodes if n.name not in what)
            survived = touched(cluster, witness) == before
            assert survived or what == f"node {owner.name}", f"{what} ended the group"
            took = time.monotonic() - begun
            mend_that()
            mend()
            client.progress()
            cluster.wait("all paths are back", lambda: all(cluster.san.whole(n) for n in cluster.nodes), 120)
            cluster.wait_all()
            figures(f"{number + 1}: {what}{also and ' and '}{also}, for {took:.0f} s: records went on" + ("" if survived else ", on another node"))


def test_the_quorum_finds_the_last_path(cluster, figures):
    """The switch and the controller of its path fail together. Three paths hang, and the regroup must leave the processor to the search."""
    first, failures = cluster.nodes[0], Failures(cluster, cluster.san, random.Random(SEED))
    before = touched(cluster, first), lives(cluster)
    for number in range(LAST_PATHS):
        net, controller = cluster.san.way_of(*quorum_path(cluster))
        mends = [failures.switch(net)[1], failures.controller(controller)[1]]
        try:
            begun = time.monotonic()
            first.check(f"holdfast db set apps/lab Last={number}", timeout=60)
            figures(f"switch {net} and controller {controller}: a change took {time.monotonic() - begun:.1f} s")
            cluster.wait("a path is given up", lambda: not any(cluster.san.whole(n) for n in cluster.nodes), 90)
        finally:
            for mend in mends:
                mend()
        cluster.wait("all paths are back", lambda: all(cluster.san.whole(n) for n in cluster.nodes), 120)
        assert (touched(cluster, first), lives(cluster)) == before, "the group was touched, or a node removed"


def test_the_quorums_path_is_cut(cluster, figures):
    """Changes go on by another path; the key changes, and nothing else."""
    first, waits = cluster.nodes[0], []
    before, lived = touched(cluster, first), lives(cluster)
    for number in range(CUTS):
        owner, path = quorum_path(cluster)
        state = f"/sys/block/{path.removeprefix('/dev/')}/device/state"
        owner.check(f"echo offline >{state}")
        begun = time.monotonic()
        first.check(f"holdfast db set apps/lab Number={number}", timeout=60)
        waits.append(time.monotonic() - begun)
        owner.check(f"echo running >{state}")
        cluster.wait("all paths work", lambda: not any(p["error"] for p in quorum_paths(owner)))  # noqa: B023
    figures(f"the quorum's path was cut {CUTS} times: a change took {sorted(waits)[len(waits) // 2]:.2f} s (median), {max(waits):.2f} s (worst)")
    assert touched(cluster, first) == before, "the group was touched"
    assert lives(cluster) == lived, "a node was removed"
    assert sorted(waits)[len(waits) // 2] < patient(5)
