"""What must hold while hundreds of updates a second are made.

HOLDFAST_REPEAT=N: N backups.
"""
from __future__ import annotations

import json
import re
import subprocess
import time

import pytest
from conftest import REPEAT
from hfcluster import BUILD, Cluster, Node, wait_for

pytestmark = pytest.mark.serial

CLIENTS = 16
# Two hundred connections, each with all events. The first half reads, the others never do.
SUBSCRIBERS = """
import ctypes, sys
api = ctypes.CDLL(sys.argv[1])
api.holdfast_connect.restype = ctypes.c_void_p
clients = [ctypes.c_void_p(api.holdfast_connect(b"subscriber", 5000, None)) for _ in range(200)]
keys = (ctypes.c_char_p * 2)(b"apps", None)
assert all(client and api.holdfast_subscribe(client, None, None, keys, 0, None) == 0 for client in clients)
event = ctypes.create_string_buffer(4096)
print("ready", flush=True)
while all(api.holdfast_next_event(client, event, 0, None) >= 0 for client in clients[:100]):
    pass
"""


def load(node: Node, seconds: int) -> subprocess.Popen:
    return subprocess.Popen([*node.inside, str(node.build / "tests/update_load"), str(node.socket), str(CLIENTS), str(seconds), "100"],
                            stdout=subprocess.PIPE, text=True)


def numbers(node: Node) -> list[tuple[int, int]]:
    """Of each client the newest of its two values. It writes them in turn."""
    found = [node.json("db", "get", f"apps/load/{client}") for client in range(CLIENTS)]
    return [(int(values["Even"].strip(".")), int(values["Odd"].strip("."))) for values in found]


def test_a_backup_is_one_moment(tmp_path):
    """And an empty LUN becomes exactly that again."""
    with Cluster(3) as c:
        for turn in range(REPEAT):
            writer, saver, heir = (c.nodes[(turn + k) % 3] for k in range(3))
            file = str(tmp_path / f"backup{turn}")
            under_way = load(writer, 3)
            wait_for("it counts", lambda: writer.cli("db", "get", f"apps/load/{CLIENTS - 1}", check=False).returncode == 0 and  # noqa: B023
                     min(min(pair) for pair in numbers(writer)) > 10, 20)  # noqa: B023
            before = numbers(saver)
            saver.cli("backup", "create", file)
            after = numbers(saver)
            told = json.loads(under_way.communicate()[0])
            # A machine that does other things as well is no measure.
            assert told["per_second"] >= (1000 if REPEAT > 1 else 1), told
            for node in c.nodes:
                node.stop()
            with open(c.target.image, "r+b") as image:
                size = image.seek(0, 2)
                image.truncate(0)
                image.truncate(size)
            heir.json("quorum", "rebuild", "--from", file, "--yes", "--force", "--config", str(heir.config))
            for node in c.nodes:
                node.start()
            c.wait_members(c.nodes, 60)
            for node in c.nodes:
                wait_for("it has the database", lambda: node.cli("db", "get", "apps/load/0", check=False).returncode == 0)  # noqa: B023
                kept = numbers(node)
                assert all(abs(even - odd) == 1 for even, odd in kept), kept
                assert all(max(old) <= max(now) <= max(new) for old, now, new in zip(before, kept, after)), (before, kept, after)
            heir.cli("db", "delete", "apps/load", "--recursive")


def test_subscribers_delay_nobody():
    with Cluster(3) as c:
        n1 = c.nodes[0]
        n1.cli("cluster", "set", "ClusterLogLevel=3")
        alone = json.loads(load(n1, 3).communicate()[0])
        crowd = subprocess.Popen([*n1.inside, "env", f"HOLDFAST_SOCKET={n1.socket}", "python3", "-c", SUBSCRIBERS, str(BUILD / "lib/libholdfast.so")],
                                 stdout=subprocess.PIPE, text=True)
        try:
            assert crowd.stdout.readline() == "ready\n"
            epoch = n1.status()["epoch"]
            watched = json.loads(load(n1, 5).communicate()[0])
            assert crowd.poll() is None
        finally:
            crowd.kill()
            crowd.wait()
        print(f"alone {alone}, with 200 subscribers {watched}")
        assert n1.status()["epoch"] == epoch, "a member was late with its heartbeats"
        # Each update is told 200 times, and yet none waits for somebody who does not read.
        assert watched["p99_us"] < 1_000_000, watched
        again = json.loads(load(n1, 3).communicate()[0])
        assert again["updates"] > 0


def test_a_thousand_groups_come_back_at_once(tmp_path):
    """What a cluster can hold it can restore: with four resources each it is one update, and no node is late for it."""
    groups = 1000
    text = ""
    for group in range(groups):
        text += f'[groups.group-{group}]\nPersistentState = 0\nPreferredOwners = ["n1", "n2"]\n'
        for number in range(4):
            text += f'[resources.program-{group}-{number}]\nGroup = "group-{group}"\nType = "generic-program"\n'
            text += f'CommandLine = "/bin/sleep 1000{group}"\n'
            text += f'Dependencies = ["program-{group}-{number - 1}"]\n' if number else ""
    file, backup = tmp_path / "all.toml", str(tmp_path / "backup")
    file.write_text(text)
    took, waited = {}, {}
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes

        def measure(what: str, node: Node, *argv: str) -> None:
            read, begun = {n: n.log.stat().st_size for n in c.nodes}, time.monotonic()
            node.cli(*argv, timeout=120)
            took[what] = round(time.monotonic() - begun, 2)
            c.wait_members(c.nodes)
            for n, at in read.items():
                for ms, step in re.findall(r"heartbeats waited (\d+) ms for: ([^(]*) ", n.log.read_bytes()[at:].decode(errors="replace")):
                    waited.setdefault(what, []).append(f"{n.name} {ms} ms for {step}")

        before = n1.json("log", "--limit", "1")[0]["sequence"]
        measure("applied", n1, "apply", str(file), "--yes")
        whole = n3.cli("cluster", "export").stdout
        assert whole.count("CommandLine") == 4 * groups
        measure("saved", n2, "backup", "create", backup)
        measure("deleted", n1, "rollback", str(before), "--yes")
        assert not n3.status()["groups"]
        measure("restored", n3, "backup", "restore", backup, "--yes")
        assert n1.cli("cluster", "export").stdout == whole
        measure("asked for the status", n2, "cluster", "status")
        waits = [int(ms) for n in c.nodes for ms in re.findall(r"heartbeats waited (\d+) ms", n.log.read_text())]
        print(f"{groups} groups with 4 resources each, in seconds: {took}; heartbeats waited up to {max(waits, default=0)} ms: {waited}")
        assert max(waits, default=0) < 1000, "less than the heartbeat timeout"
