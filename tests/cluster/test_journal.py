"""Journal entries of each node reach the journals of all others, once and in order.

HOLDFAST_REPEAT=N: for 6 N seconds, 10,000 a minute on each node.
"""
from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import time

from conftest import REPEAT
from hfcluster import Cluster, Node, run, wait_for

# A line of another unit of root. Its process lives until journald has looked at it.
ELSEWHERE = """
for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
  [ ! -f $hierarchy/cgroup.procs ] || { mkdir -p $hierarchy/system.slice/$0 && echo $$ >$hierarchy/system.slice/$0/cgroup.procs; } || exit 1
done
exec systemd-cat -t holdfastd -p notice sh -c 'echo "$0"; sleep 1' "$1"
"""

# Numbered entries, by the protocol of journald: as many a second as were asked for.
WRITER = """
import socket, sys, time
journal = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
journal.connect("/run/systemd/journal/socket")
count, pause, begun = int(sys.argv[1]), float(sys.argv[2]), time.monotonic()
for number in range(count):
    journal.send(f"MESSAGE=entry {number}\\nPRIORITY=5\\nSYSLOG_IDENTIFIER=load\\nNUMBER={number}\\n".encode())
    time.sleep(max(0, begun + number * pause - time.monotonic()))
"""


def writer(node: Node, count: int, pause: float) -> subprocess.Popen:
    return subprocess.Popen([*node.inside, "python3", "-c", WRITER, str(count), str(pause)])


def entries(node: Node, origin: Node) -> list[dict]:
    text = node.exec("journalctl", "-o", "json", "--no-pager", f"HOLDFAST_ORIGIN={origin.name}", "SYSLOG_IDENTIFIER=load", check=False).stdout
    return [json.loads(line) for line in text.splitlines()]


def test_all_entries_are_everywhere_once(tmp_path):
    """With a partition, a killed service and a restarted one in between."""
    count = 1000 * REPEAT
    with Cluster(3, journals=True) as c:
        n1, n2, n3 = c.nodes
        n1.cli("cluster", "set", "EventLogUnits=*", "EventLogPriority=5")
        writers = [writer(node, count, 0.006) for node in c.nodes]
        time.sleep(1)
        c.partition([n1, n2], [n3])
        c.wait_members([n1, n2], 30)
        n2.kill_service()
        n2.start()
        c.heal()
        c.wait_members(c.nodes, 60)
        n1.stop()
        n1.start()
        for process in writers:
            assert process.wait(60 * REPEAT) == 0
        for node in c.nodes:
            for origin in c.nodes:
                if origin is node:
                    continue
                wait_for(f"{node.name} has all of {origin.name}", lambda: len(entries(node, origin)) >= count, 60)  # noqa: B023
                found = entries(node, origin)
                assert [int(e["NUMBER"]) for e in found] == list(range(count)), f"{origin.name} on {node.name}"
                assert all(e["MESSAGE"] == f"entry {e['NUMBER']}" for e in found)
                ahead = [abs(int(e["HOLDFAST_CLOCK_AHEAD_US"])) for e in found]
                assert max(ahead) < 200_000, f"all nodes have the same clock here, and yet {max(ahead)} us"


def test_a_damaged_journal_file_ends_nobody():
    """libsystemd maps the files, so the end of one that was cut off is a signal, as a bad sector is."""
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        n1.cli("cluster", "set", "EventLogUnits=*", "EventLogPriority=5")
        assert writer(n1, 2000, 0).wait(30) == 0
        wait_for("n2 has all", lambda: len(entries(n2, n1)) == 2000, 60)
        n1.exec("journalctl", "--rotate")
        wait_for("there is an old file", lambda: n1.exec("sh", "-c", "ls /run/log/journal/*/system@*").stdout)
        assert writer(n1, 5, 0).wait(10) == 0
        wait_for("the old file is in use", lambda: len(entries(n2, n1)) == 2005, 30)
        pid = n1.process.pid
        n1.exec("sh", "-c", "truncate -s 8192 /run/log/journal/*/system@*")
        # Whoever comes anew is searched for in all files.
        n2.stop()
        n2.start()
        assert writer(n1, 5, 0).wait(10) == 0
        wait_for("n2 has what came later", lambda: len(entries(n2, n1)) == 2010, 60)
        assert n1.process.poll() is None and n1.process.pid == pid
        wait_for("the file is named", lambda: re.search(r"Cannot read all of the journal file \S*/system@", n1.log.read_text()), 30)


def test_it_can_be_switched_off():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        n1.cli("cluster", "set", "EventLogUnits=*", "EventLogPriority=5", "EnableEventLogReplication=0")
        time.sleep(3)  # services look at it every 2 s
        assert writer(n1, 5, 0).wait(10) == 0
        time.sleep(2)
        assert entries(n2, n1) == []
        n1.cli("cluster", "set", "EnableEventLogReplication=1")
        wait_for("they come after all", lambda: len(entries(n2, n1)) == 5, 30)


def test_lines_say_whose_they_are():
    """Those of the service on another node begin with the name of that node, and nodes are called by their names in them."""
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        n2.exec("systemd-cat", "-t", "holdfastd", "-p", "notice", "echo", "what n2 says")

        def lines(node: Node) -> list[str]:
            return node.exec("journalctl", "-o", "cat", "--no-pager", "-t", "holdfastd").stdout.splitlines()

        wait_for("n1 has it", lambda: "[n2] what n2 says" in lines(n1), 30)
        assert "what n2 says" in lines(n2), "its own are as they were"
        # Root runs other services too: what they write under this name is not the service's.
        unit = f"holdfast-test-{os.getpid()}.service"
        n2.exec("sh", "-c", ELSEWHERE, unit, "what another says")
        n2.exec("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "systemd-cat", "-t", "holdfastd", "-p", "notice", "echo", "what another says")
        n2.exec("systemd-cat", "-t", "holdfastd", "-p", "notice", "echo", "what n2 says then")
        wait_for("n1 has the later one", lambda: "[n2] what n2 says then" in lines(n1), 30)
        assert lines(n2).count("what another says") == 2 and "[n2] what another says" not in lines(n1)
        run("find", "/sys/fs/cgroup", "-depth", "-name", unit, "-type", "d", "-exec", "rmdir", "{}", ";", check=False)
        n2.power_loss()
        c.wait_members([n1], 30)
        events = [json.loads(line) for line in n1.cli("events", "--json").stdout.splitlines()]
        causes = [e["cause"] for e in events if e["kind"] == "REGROUP" and e["new_value"] == "heartbeat-timeout"]
        assert causes and all(cause.startswith("n2 was not heard for") for cause in causes), causes


def test_a_slow_journald_does_not_shift_the_steps_of_a_postmortem(tmp_path, monkeypatch):
    # These daemons run in no unit.
    (tmp_path / "journalctl").write_text('#!/bin/bash\nexec /bin/journalctl "${@/#_SYSTEMD_UNIT=*/--quiet}"\n')
    (tmp_path / "journalctl").chmod(0o755)
    monkeypatch.setenv("JOURNAL_STREAM", "0:0")
    with Cluster(2, journals=True) as c:
        first = c.nodes[0]
        first.cli("cluster", "set", "ClusterLogLevel=3")  # the socket of journald holds only a few entries
        first.start_app()
        # The start outlasts the error of the clock comparison.
        first.cli("resource", "set", "app", "WaitForReady=1", "CommandLine=/bin/sh -c 'sleep 0.5; systemd-notify --ready; exec sleep 1000'")
        target = next(node for node in c.nodes if node.name != c.owner_of("app", first))
        for node in c.nodes:
            node.exec("journalctl", "--sync")
            node.journald.send_signal(signal.SIGSTOP)
        first.cli("group", "move", "app", target.name)
        time.sleep(2)  # the delay of journald
        resumed = time.time()
        for node in c.nodes:
            node.journald.send_signal(signal.SIGCONT)
        monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
        for node in c.nodes:
            story = wait_for("the events are in the journal", lambda: (found := node.json("postmortem"))["duration_us"] and found)  # noqa: B023
            assert story["begun_us"] + story["duration_us"] < resumed * 1e6
