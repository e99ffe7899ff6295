"""What the cluster keeps (the database, files of resources) survives power cuts and kills at any moment, and nobody has to help.

HOLDFAST_LAB_REPEAT=100 does it so often, at moments that HOLDFAST_SEED (a number) decides.
"""

from __future__ import annotations

import json
import os
import random
import time

import pytest
from holdfast_lab.cluster import HERE, LabCluster
from holdfast_lab.machine import Machine

LAB = {"nodes": 2, "product": True}
ROUNDS = int(os.environ.get("HOLDFAST_LAB_REPEAT", "2").split(",")[0])
PROGRAM = "/usr/local/lib/holdfast-demo/state_writer.py"
FOLDER = "/srv/app"


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab)
    first = made.nodes[0]
    lab.each(lambda node: node.put(PROGRAM, HERE / "state_writer.py", mode=0o755, persist=True))
    first.check("holdfast group create app")
    first.check(f"holdfast resource create app --group app --type generic-program 'CommandLine=/usr/bin/python3 {PROGRAM} files {FOLDER} /persist/found'")
    first.check(f"holdfast checkpoint add app {FOLDER}")
    first.check("holdfast --wait 60 group online app", timeout=90)
    first.wait("the files are stored", f"holdfast checkpoint show app --json | grep -q {FOLDER}/second", 120)
    lab.each(take_starts)  # Only the first start may find no files.
    return made


def numbers(node: Machine, log: str) -> list[list[int]]:
    """Whole lines; the last one may have been under way when the power went."""
    lines = node.check(f"cat {log} 2>/dev/null || true").split("\n")[:-1]
    return [[int(word) for word in line.split()] for line in lines]


def acknowledged(node: Machine) -> list[int]:
    return [number for line in numbers(node, "/persist/acknowledged") for number in line]


def take_starts(node: Machine) -> list[list[int]]:
    """Returns the numbers that the program found at each start since the last call."""
    found = numbers(node, "/persist/found")
    node.check(": >/persist/found && sync -f /persist")
    return found


def start_writer(cluster: LabCluster, node: Machine) -> None:
    node.check("rm -f /persist/acknowledged && sync -f /persist && "
               f"systemd-run --quiet --unit=state-writer --collect /usr/bin/python3 {PROGRAM} database apps/{node.name} /persist/acknowledged")
    cluster.wait(f"{node.name} counts", lambda: len(acknowledged(node)) > 3)


def finish_writer(node: Machine) -> list[int]:
    """Stops the writer and deletes its key. Returns the acknowledged numbers that the key lacked."""
    node.check("! systemctl is-active --quiet state-writer || systemctl stop state-writer", timeout=60)
    kept = json.loads(node.check(f"holdfast db get apps/{node.name} --json", timeout=60))
    node.check(f"holdfast --yes db delete apps/{node.name}", timeout=60)
    return [number for number in acknowledged(node) if kept.get(f"Number{number}") != number]


def test_nothing_is_lost_and_nobody_has_to_help(cluster, figures):
    seed = int(os.environ.get("HOLDFAST_SEED", time.time_ns() % 1_000_000))
    chance = random.Random(seed)
    cuts = kills = starts = 0
    newest = 1  # the highest number that an earlier round found in the files
    for round_ in range(ROUNDS):
        for node in cluster.nodes:
            start_writer(cluster, node)
        cluster.wait("the program runs", lambda: cluster.owner(cluster.nodes[0], "app"))
        # Its files are captured and restored all the time; now the group moves, too.
        cluster.nodes[0].check("holdfast --yes --wait 0 group move app", timeout=60)
        victims = chance.choice([cluster.nodes[:1], cluster.nodes[1:], cluster.nodes])
        cut = round_ % 3 == 0
        time.sleep(chance.uniform(0, 3))
        began = time.monotonic()
        for node in victims:
            if cut:
                node.power_cut()
            else:
                # Until systemd knows of it: the others may not have noticed yet, and everything would still look well.
                node.check("p=$(pidof holdfastd holdfast-monitor); kill -KILL $p; for i in $p; do while test -d /proc/$i; do sleep 0.01; done; done")
        cuts, kills = cuts + cut, kills + (not cut)
        if cut:
            for node in victims:
                node.start()
            for node in victims:
                node.wait_boot()
        cluster.wait_all()
        cluster.wait("the program runs again", lambda: cluster.owner(cluster.nodes[0], "app"))
        what = f"round {round_ + 1} of seed {seed}: {'power cut' if cut else 'kill'} of {' and '.join(n.name for n in victims)}"
        for node in cluster.nodes:
            lost = finish_writer(node)
            assert not lost, f"{what}: the database lacks {lost}, which {node.name} acknowledged"
        cluster.wait("the program has read its files", lambda: any(numbers(node, "/persist/found") for node in cluster.nodes))
        found = [pair for node in cluster.nodes for pair in take_starts(node)]
        for first, second in found:
            assert second >= newest and first in (second, second + 1), f"{what}: the program found {first} and {second}, after {newest}"
        newest = max(second for _, second in found)
        starts += len(found)
        figures(f"{what}: all there after {time.monotonic() - began:.0f} s")
    figures(f"{cuts} power cuts and {kills} kills: nothing acknowledged was lost, {starts} starts found whole files")
