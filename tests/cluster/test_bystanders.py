"""Whatever users ask, however long names and the journal take: no heartbeat waits for it, and nothing that runs ends."""
from __future__ import annotations

import json
import os
import pathlib
import re
import select
import signal
import subprocess
import time

import pytest
from connections import KEY_OF_THE_CLUSTER, OVERVIEW, STATUS, Connection, connected, greedy
from hfcluster import Cluster, Node, run, wait_for
from scenario import make_group, online_on

pytestmark = pytest.mark.serial

#: A directory service that is slow for whoever is not in /etc/passwd: several heartbeat timeouts, but well within the 10 s that
#: the CLI waits for an answer.
NAMES = """
#include <nss.h>
#include <pwd.h>
#include <unistd.h>
enum nss_status _nss_slow_getpwuid_r(uid_t, struct passwd*, char*, size_t, int*);
enum nss_status _nss_slow_getpwuid_r(uid_t u, struct passwd* p, char* b, size_t n, int* e) { sleep(5); return NSS_STATUS_NOTFOUND; }
"""
USER = 4242


def as_user(node: Node, *argv: str, **kw) -> subprocess.Popen:
    return subprocess.Popen([*node.inside, "setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups", str(node.build / "bin/holdfast"),
                             "--socket", str(node.socket), *argv], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True, **kw)


def waits_of_heartbeats(log: str) -> list[str]:
    """Returns the stalls that indicate a fault. These tests block a thread for seconds, or repeat an expensive request.

    A hypervisor that pauses a CPU causes a short, isolated stall, which the guest can even count as CPU time.
    """
    said = re.finditer(r"heartbeats waited (\d+) ms for: .* \((\d+) ms of it computing\)", log)
    waits = [wait for wait in said if int(wait[1]) >= 100 or int(wait[2]) >= 20]
    return [wait[0] for wait in waits if int(wait[1]) >= 500 or len(waits) > 2]


class Undisturbed:
    """While something is asked no node is removed, no resource touched, and no heartbeat waits."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.epoch = cluster, cluster.nodes[0].status()["epoch"]
        self.read = {node: node.log.stat().st_size for node in cluster.nodes}

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind, *_) -> None:
        for node in self.cluster.nodes if kind is None else ():
            assert node.status()["epoch"] == self.epoch, "a node was removed"
            log = node.log.read_bytes()[self.read[node]:].decode()
            late = waits_of_heartbeats(log) + [line for line in log.splitlines() if "RESOURCE_STATE" in line]
            assert not late, late


@pytest.mark.parametrize("queue", [10, 512])  # of a fresh namespace; of a machine with systemd
def test_a_journal_that_stands_still(monkeypatch, queue):
    monkeypatch.setenv("JOURNAL_STREAM", "1:1")  # as systemd sets it: the services write to the journal
    start = Node.start_journal

    def start_journal(node: Node) -> None:
        run("ip", "netns", "exec", node.ns, "sysctl", "-qw", f"net.unix.max_dgram_qlen={queue}")
        start(node)

    monkeypatch.setattr(Node, "start_journal", start_journal)
    with Cluster(3, journals=True) as c:
        c.nodes[0].cli("cluster", "set", "ClusterLogLevel=5")
        make_group(c, "web", 100)
        owner = c.node(online_on(c, "web", c.nodes[0]))
        other = next(n for n in c.nodes if n is not owner)
        epoch = other.status()["epoch"]
        os.kill(owner.journald.pid, signal.SIGSTOP)
        try:
            for number in range(queue + 100):  # each is a line
                other.cli("db", "set", "apps/shop", f"Number={number}")
            assert (other.status()["epoch"], online_on(c, "web", other)) == (epoch, owner.name)
            assert owner.status()["epoch"] == epoch
        finally:
            os.kill(owner.journald.pid, signal.SIGCONT)
        wait_for("nothing is lost that it had room for", lambda: f"apps/shop:Number: {queue + 98} -> {queue + 99}" in
                 owner.exec("journalctl", "--no-pager", "-o", "cat").stdout)  # fmt: skip
        assert not waits_of_heartbeats(owner.exec("journalctl", "--no-pager", "-o", "cat").stdout)


def test_code_that_has_never_run_needs_no_disk():
    with Cluster(1) as c:
        node = c.nodes[0]
        make_group(c, "web", 100)
        for pid in (node.process.pid, *node.monitor_pids()):
            program = re.escape(os.readlink(f"/proc/{pid}/exe"))
            parts = re.findall(rf" r-.p .* {program}\nSize: +(\d+) kB\n(?:.*\n)*?Rss: +(\d+) kB", pathlib.Path(f"/proc/{pid}/smaps").read_text())
            assert parts and all(size == resident for size, resident in parts), (program, parts)


def test_names_that_take_long(tmp_path, monkeypatch):
    (tmp_path / "names.c").write_text(NAMES)
    run("cc", "-shared", "-fPIC", "-o", str(tmp_path / "libnss_slow.so.2"), str(tmp_path / "names.c"))
    (tmp_path / "nsswitch.conf").write_text("passwd: files slow\ngroup: files\n")
    monkeypatch.setenv("LD_LIBRARY_PATH", str(tmp_path))
    start = Node.start_journal

    def start_journal(node: Node) -> None:
        start(node)
        node.exec("mount", "--bind", str(tmp_path / "nsswitch.conf"), "/etc/nsswitch.conf")

    monkeypatch.setattr(Node, "start_journal", start_journal)
    with Cluster(3, journals=True) as c:
        c.folder.chmod(0o755)
        with Undisturbed(c):
            asking = [as_user(node, "cluster", "status") for node in c.nodes]
            begun = time.monotonic()
            c.nodes[0].status()
            assert time.monotonic() - begun < 2, "root waits for the name of somebody else"
            for one in asking:
                assert one.wait(30) == 0, one.stderr.read()
            assert time.monotonic() - begun > 4, "the names were quick"


def test_the_kernels_network_lock_is_held(tmp_path):
    """As by a driver that waits for its device: whoever changes or reads interfaces waits with it, on each node of this machine."""
    run("cc", "-O1", "-pthread", "-o", str(tmp_path / "lock"), str(pathlib.Path(__file__).with_name("network_lock.c")))
    with Cluster(3) as c:
        address = make_group(c, "web", 100)
        owner = c.node(online_on(c, "web", c.nodes[0]))
        with Undisturbed(c):
            holder = subprocess.Popen([str(tmp_path / "lock"), "4"], stdout=subprocess.PIPE, text=True)
            assert holder.stdout.readline() == "held\n"
            assert c.group_online("web", c.nodes[1]) == owner.name
            assert holder.wait(20) == 0
        wait_for("the address, which nobody could refresh, is back", lambda: owner.has_address(address), 5)
        assert c.group_online("web", c.nodes[1]) == owner.name


def test_a_check_between_the_loss_of_an_address_and_its_refresh():
    """A machine that stalls lets the address expire, and the next refresh brings it back: its group is not restarted for that."""
    with Cluster(2) as c:
        address = make_group(c, "web", 100)
        owner = c.node(online_on(c, "web", c.nodes[0]))
        owner.cli("resource", "set", "web-ip", "IsAlivePollInterval=100")
        read = owner.log.stat().st_size
        for _ in range(30):
            owner.exec("ip", "address", "flush", "to", address)
            wait_for("it is back", lambda: owner.has_address(address), 10)
            assert "Failed" not in owner.log.read_bytes()[read:].decode()


@pytest.fixture(scope="module")
def large():
    """A thousand groups, of which one runs."""
    with Cluster(3) as c:
        c.folder.chmod(0o755)
        names = [f"g{number}" for number in range(999)]
        resources = {f"{name}-app": {"Group": name, "Type": "generic-program", "CommandLine": "/bin/true"} for name in names}
        (c.folder / "groups.json").write_text(json.dumps({"groups": {name: {"PersistentState": 0} for name in names}, "resources": resources}))
        c.nodes[0].cli("apply", "--yes", str(c.folder / "groups.json"))
        make_group(c, "web", 100)
        owner = c.node(online_on(c, "web", c.nodes[0]))
        wait_for("its log is up to date", lambda: "RESOURCE_STATE web-srv: Online" in owner.log.read_text())
        yield c


@pytest.mark.long
def test_two_hundred_readers_and_a_what_if(large):
    n1 = large.nodes[0]
    with Undisturbed(large), greedy(n1, {0: 12} | {USER + number: 47 for number in range(1, 5)}, OVERVIEW) as sizes:
        supposing = as_user(n1, "whatif", "--fail", "n2")
        assert supposing.wait(60) == 0, supposing.stderr.read()
        wait_for("they go on", lambda: len(sizes) > 200, 120)
    assert min(sizes) > 10_000, "one was refused"


def test_a_user_who_takes_all_that_he_may(large):
    n1, n2, _ = large.nodes

    def ask(user: int) -> None:
        with Connection(n1, user) as one:
            one.ask(KEY_OF_THE_CLUSTER)
            assert b"FunctionalLevel" in one.answer()

    def greedy_answers_during(action) -> int:
        before = len(sizes)
        action()
        return len(sizes) - before

    others = {"root": lambda: ask(0), "another user": lambda: ask(USER + 6), "a node": lambda: n2.cli("db", "set", "apps/x", f"At={time.time()}")}
    with Undisturbed(large), greedy(n1, {USER + 5: 48}, STATUS) as sizes:
        wait_for("he is at it", lambda: sizes, 60)
        for who, action in others.items():
            answers = sorted(greedy_answers_during(action) for _ in range(50))
            print(f"{who} waits for {answers[25]} answers to the greedy user (median), {answers[-1]} (worst of 50)")
            assert answers[25] < 48 / 2, f"{who} waits in the queue of the greedy user: {answers}"


def test_a_user_who_does_not_read(large):
    with connected(large.nodes[1], {USER: 48}) as connections:
        for one in connections:
            one.ask(STATUS)
        wait_for("all are answered", lambda: len(select.select(connections, [], [], 0)[0]) == 48, 60)
        answers = [one.answer() for one in connections]
    assert sum(map(len, answers)) < 17 << 20
    assert any(b"unread responses" in answer for answer in answers)


def test_all_users_together_leave_room_for_root(large):
    n3 = large.nodes[2]
    with connected(n3, {USER + number: 48 for number in range(1, 5)}):
        assert "limit of 192 connections" in as_user(n3, "cluster", "status").communicate(timeout=60)[1]
        assert n3.is_member()


SILENT = """
import socket, ssl, sys
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
context.set_alpn_protocols(["holdfast-enroll/1"])
held = [context.wrap_socket(socket.create_connection((sys.argv[1], 7420))) for _ in range(8)]
print("connected", flush=True)
sys.stdin.read()
"""


def test_a_stranger_who_begins_to_enroll_keeps_no_node_out():
    with Cluster(1) as c:
        c.nodes.append(Node(c, 2))
        with subprocess.Popen(["ip", "netns", "exec", c.switch, "/usr/bin/python3", "-c", SILENT, c.nodes[0].address["a"]],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as stranger:
            assert stranger.stdout.readline() == "connected\n"
            c.join(c.nodes[1])
        c.wait_members(c.nodes)
