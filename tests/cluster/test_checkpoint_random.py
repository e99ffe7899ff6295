"""Random edits, moves, restarts, power cuts and full disks neither invent nor lose the content of a checkpointed file.

HOLDFAST_SEED selects other steps.
"""
import collections
import hashlib
import io
import os
import pathlib
import random
import signal
import subprocess
import tarfile

import pytest
from hfcluster import NETS, Cluster, run, wait_for

STEPS = {"edit": 8, "move": 4, "restart": 3, "power_cut": 2, "toggle_full_disk": 2, "toggle_full_lun": 1}


def digest(content):
    return hashlib.sha256(content).hexdigest()


def srv(node):
    return pathlib.Path(f"/proc/{node.journald.pid}/root/srv")


def digests_below(directory):
    return {digest(path.read_bytes()) for path in directory.rglob("*") if path.is_file() and ".holdfast-new-" not in str(path)}


class History:
    def __init__(self, cluster, dice):
        self.cluster, self.dice, self.first = cluster, dice, cluster.nodes[0]
        self.written, self.stored, self.read_versions, self.last_synced = set(), set(), set(), {}
        self.full_disk = None
        self.first.cli("cluster", "set", "QuarantineThreshold=1000")
        for node in cluster.nodes:  # the state directory shares the disk that fills up
            node.stop()
            node.sh(f"mount -o remount,size=1G /srv; cp -a {node.folder}/state /srv/state; mount --bind /srv/state {node.folder}/state")
            node.start()
            cluster.wait_members(cluster.nodes)
        self.first.start_app("CheckpointFiles=/srv/app", "CheckpointKeep=50", "RestartThreshold=0")
        self.first.cli("group", "set", "app", "FailoverThreshold=1000")

    def owner(self):
        def online():
            return self.cluster.group_online("app", self.first) or not self.first.cli("--wait", "3", "group", "online", "app")
        return self.cluster.node(wait_for("the group is online", online, 120, 0.1))

    def write(self, name, size):
        """Writes as the program would. A program on a full disk writes nothing."""
        owner, content = self.owner(), self.dice.randbytes(size)
        if owner is not self.full_disk:
            (srv(owner) / "app").mkdir(exist_ok=True)
            (srv(owner) / "new").write_bytes(content)
            (srv(owner) / "new").rename(srv(owner) / "app" / name)
            self.written.add(digest(content))
            self.last_synced[owner, name] = digest(content)

    def edit(self):
        self.write(self.dice.choice("abcd"), self.dice.randrange(16, 20000))

    def move(self):
        self.first.cli("group", "move", "app", self.dice.choice(self.cluster.nodes).name, check=False, hold=False)  # fails on a full disk

    def restart(self):
        owner = self.owner()
        before = digests_below(srv(owner) / "app")
        self.first.cli("group", "offline", "app")
        self.first.cli("group", "online", "app", "--node", owner.name)
        assert digests_below(srv(owner) / "app") == before

    def power_cut(self):
        """Spares only the process that keeps the node's disk mounted."""
        node = self.owner()
        node.signal_service(signal.SIGSTOP)
        for net in NETS:
            node.port(net, False)
        run("kill", "-9", *set(run("ip", "netns", "pids", node.ns).stdout.split()) - {str(node.journald.pid)}, check=False)
        node.kill_service()
        self.cluster.wait_members([other for other in self.cluster.nodes if other is not node])
        node.power_on()
        self.cluster.wait_members(self.cluster.nodes, 60)

    def toggle_full_disk(self):
        if self.full_disk:
            self.full_disk.sh("mount -o remount,size=1G /srv; rm /srv/filler")
            self.full_disk = None
        else:
            self.full_disk = self.dice.choice(self.cluster.nodes)
            self.full_disk.sh("mount -o remount,size=$(($(df -k --output=used /srv | tail -1) + 1024))k /srv; ! cat /dev/zero >/srv/filler")

    def toggle_full_lun(self):
        """The LUN has room for one version with the large file, so all later changes stay unstored."""
        large = srv(self.owner()) / "app/large"
        self.write("large", 16 if large.exists() and large.stat().st_size > 16 else 12 << 20)

    def read_new_versions(self):
        file = self.cluster.folder / "version"
        for version in {v["version"] for v in self.first.json("checkpoint", "list")[0]["versions"]} - self.read_versions:
            if self.first.cli("checkpoint", "save", "app", str(file), "--version", str(version), check=False).returncode != 0:
                continue  # dropped since the listing
            with tarfile.open(fileobj=io.BytesIO(subprocess.check_output(["zstd", "-dc", file]))) as archive:
                self.stored |= {digest(archive.extractfile(member).read()) for member in archive if member.isfile()}
            self.read_versions.add(version)
            file.unlink()

    def check(self):
        self.owner()
        self.read_new_versions()
        live = {node: digests_below(srv(node) / "app") for node in self.cluster.nodes}
        assert self.stored.union(*live.values()) <= self.written
        for (node, name), content in self.last_synced.items():
            assert content in live[node] | self.stored or content in digests_below(srv(node) / "state/saved-files"), (node.name, name)


@pytest.mark.long
def test_200_random_steps(record_property):
    dice = random.Random(int(os.environ.get("HOLDFAST_SEED", "1")))
    steps = dice.choices(list(STEPS), list(STEPS.values()), k=200)
    with Cluster(3, journals=True) as cluster:
        history = History(cluster, dice)
        for number, step in enumerate(steps):
            print(number, step)
            getattr(history, step)()
            history.check()
        copies = set().union(*(digests_below(srv(node) / "state/saved-files") for node in cluster.nodes))
        assert copies and copies <= history.written
        logs = "".join(node.log.read_text() for node in cluster.nodes)
        assert "has no room" in logs and "Cannot restore" in logs, "the steps must reach a full LUN and a full disk"
        record_property("steps", f"{dict(collections.Counter(steps))}, {len(history.read_versions)} versions, {len(copies)} saved files")
