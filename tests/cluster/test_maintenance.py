"""`holdfast node maintenance`: resources outlive the service, and nothing outlives the maintenance.

HOLDFAST_REPEAT=N: so many crashes, and so many upgrades.
"""
from __future__ import annotations

import pathlib
import signal
import subprocess
import time

import pytest
from conftest import REPEAT
from hfcluster import BUILD, Cluster, Node, wait_for
from scenario import make_group, never_twice, online_on

SLOW_HEARTBEATS = ["HeartbeatIntervalMs=1000", "HeartbeatTimeoutMs=5000", "LeaseMarginMs=1000", "MonitorSilenceMs=6000"]
ECHO = """
import socket, sys
server = socket.create_server((sys.argv[1], 9000))
while connection := server.accept()[0]:
    while data := connection.recv(4096):
        connection.sendall(data)
"""
#: One connection until its input ends; then it tells the longest wait for an answer.
TALK = """
import select, socket, sys, time
connection = None
while not connection:
    try:
        connection = socket.create_connection((sys.argv[1], 9000), 10)
    except ConnectionRefusedError:
        time.sleep(0.05)
print("connected", flush=True)
worst = 0
while not select.select([sys.stdin], [], [], 0.005)[0]:
    begun = time.monotonic()
    connection.sendall(b"x")
    assert connection.recv(1) == b"x"
    worst = max(worst, time.monotonic() - begun)
print(worst)
"""


def begin(node: Node, length: str) -> None:
    node.cli("node", "maintenance", node.name, "--for", length, "--yes")


def restart(node: Node) -> None:
    """The first half of `systemctl restart`."""
    node.signal_service(signal.SIGINT)
    assert node.process.wait(30) == 0
    node.process = None


def resource(node: Node, name: str) -> dict:
    return next(r for r in node.status()["resources"] if r["name"] == name)


def pid_of(node: Node, name: str, which: str = "ProcessId") -> int:
    return int(dict(item.split("=", 1) for item in resource(node, name)["published"])[which])


def runs(pid: int) -> bool:
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] not in "ZT"
    except (FileNotFoundError, ProcessLookupError):
        return False


@pytest.fixture
def web():
    """Two nodes, and the group `web` on the first."""
    with Cluster(2) as cluster:
        cluster.address = make_group(cluster, "web", 100)
        cluster.nodes[0].cli("group", "move", "web", "n1")
        yield cluster


def test_crashes_and_upgrades_break_no_connection(web):
    first, second = web.nodes
    (web.folder / "echo.py").write_text(ECHO)
    first.cli("resource", "create", "echo", "--group", "web", "--type", "generic-program", "Dependencies=web-ip", "SeparateMonitor=1",
              f"CommandLine=/usr/bin/python3 {web.folder}/echo.py {web.address}")
    first.cli("resource", "online", "echo")
    pids = [pid_of(first, name) for name in ("web-srv", "echo")]
    generation = first.status()["groups"][0]["generation"]
    with subprocess.Popen(["ip", "netns", "exec", web.switch, "/usr/bin/python3", "-c", TALK, web.address], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True) as client:
        assert client.stdout.readline() == "connected\n"
        begin(first, "30m")
        for turn in range(2 * REPEAT):
            if turn % 2 == 0:
                first.kill_service()
            else:
                restart(first)
                first.build = BUILD / "next-1" if first.build == BUILD else BUILD
                first.localise()
            status = web.wait_members([second])
            assert (status["groups"][0]["owner"], status["groups"][0]["state_text"]) == ("n1", "Online")
            assert any("'n1' is away in maintenance" in warning for warning in status["warnings"])
            first.start()
            web.wait_members(web.nodes)
        worst = float(client.communicate("")[0])
    print(f"{REPEAT} crashes and {REPEAT} upgrades: the longest wait for an answer was {worst * 1000:.0f} ms")
    assert [pid_of(first, name) for name in ("web-srv", "echo")] == pids and all(map(runs, pids))
    assert first.status()["groups"][0]["generation"] == generation
    assert "RESOURCE_HELD" not in first.log.read_text() and "NODE_QUARANTINED" not in second.log.read_text()
    assert not second.json("db", "get", "nodes/1").get("Departures"), "the restarts count towards a quarantine"

    # The new life is in charge: of a program that dies, of a monitor that is not its child, of a move.
    first.exec("kill", "-9", str(pids[0]))
    wait_for("it is started again", lambda: pid_of(first, "web-srv") != pids[0])
    first.exec("kill", "-9", str(pid_of(first, "echo", "MonitorProcessId")))
    wait_for("its program is swept and started again", lambda: not runs(pids[1]) and pid_of(first, "echo") != pids[1])
    first.cli("node", "maintenance", "n1", "--off")
    assert first.json("node", "show", "n1")["maintenance_until_ms"] == 0
    restart(first)
    assert online_on(web, "web", second) == "n2"


def test_nothing_outlives_the_maintenance(web):
    first, second = web.nodes
    pid = pid_of(first, "web-srv")
    first.cli("resource", "create", "spare", "--group", "web", "--type", "generic-program", "CommandLine=/bin/sleep 1000")
    first.cli("resource", "offline", "spare")
    begun = time.monotonic()
    begin(first, "10s")
    first.kill_service()
    web.wait_members([second])
    for refused in (["node", "evict", "n1", "--yes", "--force"], ["node", "maintenance", "n1", "--off"], ["resource", "delete", "web-srv"]):
        assert second.cli(*refused, check=False).returncode != 0, refused
    assert "'n1' is in maintenance" in second.cli("--yes", "resource", "delete", "spare", check=False).stderr

    def taken() -> bool:
        there = second.has_address(web.address)
        assert not (there and runs(pid)), "it runs on two nodes"
        never_twice(web, web.address)
        return there

    wait_for("the other node takes it", taken, 20)
    assert time.monotonic() - begun >= 10
    wait_for("its monitor has ended", lambda: not first.monitor_pids())
    first.start()
    assert web.wait_members(web.nodes)["groups"][0]["owner"] == "n2"


def test_what_was_lost_meanwhile_is_started_again(web):
    first, second = web.nodes
    pid = pid_of(first, "web-srv")
    begin(first, "5m")
    restart(first)
    first.exec("kill", "-9", str(pid))
    first.start()
    wait_for("the failure is counted", lambda: resource(second, "web-srv")["restarts"] == 1 and pid_of(second, "web-srv") != pid)
    assert "killed by signal 9" in first.log.read_text()

    pid = pid_of(second, "web-srv")
    first.kill_service_and_monitors()
    first.start()
    wait_for("all is swept and started again", lambda: not runs(pid) and pid_of(second, "web-srv") != pid)
    wait_for("the maintenance is over", lambda: second.json("node", "show", "n1")["maintenance_until_ms"] == 0)


def test_a_dead_node_keeps_its_groups_until_a_person_knows_better(web):
    first, second = web.nodes
    asked = first.cli("node", "maintenance", "n1", "--for", "1h", check=False)
    assert asked.returncode == 2 and "even if the node dies" in asked.stderr
    begin(first, "1h")
    first.power_loss()
    assert web.wait_members([second])["groups"][0]["owner"] == "n1"
    second.cli("node", "maintenance", "n1", "--off", "--force", "--yes")
    wait_for("the other node has it", lambda: web.group_online("web", second) == "n2")


@pytest.mark.long
def test_a_node_that_is_alone_keeps_its_resources():
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        node.start_app()
        node.cli("group", "set", "app", "ColdStartSetting=1")
        node.cli("resource", "fail", "app")  # the log tells of that at each start
        wait_for("it runs again", lambda: resource(node, "app")["restarts"] == 1 and pid_of(node, "app"))
        pid = pid_of(node, "app")
        begin(node, "5m")
        for end in (restart, Node.kill_service):
            end(node)
            node.start()
            wait_for("it has formed", node.is_member, 60)
            node.cli("group", "set", "app", f"Description=after {end.__name__}")
            assert runs(pid) and pid_of(node, "app") == pid
        node.stop()
        assert not runs(pid) and not node.monitor_pids()


def test_ending_the_maintenance_just_after_a_restart_suspends_nothing(web):
    first = web.nodes[0]
    # With slow heartbeats, the command arrives before the first lease.
    first.cli("cluster", "set", *SLOW_HEARTBEATS)
    pid = pid_of(first, "web-srv")
    for _ in range(3):
        begin(first, "10m")
        restart(first)
        first.start()
        web.wait_members(web.nodes)
        first.cli("node", "maintenance", first.name, "--off")
        assert runs(pid)
    assert "RESOURCE_HELD" not in first.log.read_text()


def test_a_crash_just_after_a_shorter_maintenance_fails_over_at_the_new_end(web):
    first, second = web.nodes
    first.cli("cluster", "set", *SLOW_HEARTBEATS)
    pid = pid_of(first, "web-srv")
    begin(first, "10m")
    restart(first)  # The heartbeats of the join tell the other node about the long maintenance.
    first.start()
    web.wait_members(web.nodes)
    begin(first, "10s")
    first.kill_service()
    wait_for("the other node has the address", lambda: second.has_address(web.address), 60)
    assert not runs(pid)


def assert_stop_moves_the_group(web, pid):
    first, second = web.nodes
    assert first.process.wait(60) == 0
    first.process = None
    wait_for("the other node has the address", lambda: second.has_address(web.address))
    assert not runs(pid)
    assert second.json("node", "show", "n1")["maintenance_until_ms"] == 0


@pytest.mark.parametrize("end", [restart, Node.kill_service_and_monitors])
def test_a_stop_before_the_rejoin_moves_the_groups(web, end):
    first, second = web.nodes
    pid = pid_of(first, "web-srv")
    begin(first, "10m")
    # After a crash of the monitors, only the replica tells holdfastd about the maintenance.
    first.cli("cluster", "set", "Description=after the maintenance began")
    wait_for("the replica is current", lambda: any(b"after the maintenance began" in file.read_bytes()
                                                   for file in first.folder.glob("state/replica.db*")))
    end(first)
    web.wait_members([second])
    first.block(second)
    first.start()
    wait_for("holdfastd answers", lambda: first.status()["phase"])
    first.signal_service(signal.SIGTERM)
    wait_for("holdfastd has the signal", lambda: "stopping: " in first.log.read_text())
    first.unblock()
    assert_stop_moves_the_group(web, pid)


def test_a_stop_during_the_pause_after_crashes_moves_the_groups(web):
    first, second = web.nodes
    pid = pid_of(first, "web-srv")
    begin(first, "10m")
    first.kill_service()
    web.wait_members([second])
    first.start(earlier_crashes=10)
    wait_for("holdfastd pauses", lambda: "crashed repeatedly" in first.log.read_text())
    first.signal_service(signal.SIGTERM)
    assert_stop_moves_the_group(web, pid)
