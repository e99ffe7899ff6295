"""A move succeeds only when the group has run for 10 s on its new node."""
import json
import signal
import subprocess
import time

import pytest
from hfcluster import Cluster, wait_for
from scenario import add_late_crash, crash_on


@pytest.fixture
def c():
    with Cluster(2) as cluster:
        yield cluster


def begin(node, line):
    """Starts a command, and returns it when it has printed the first Online."""
    command = subprocess.Popen([*node.inside, node.build / "bin/holdfast", "--socket", node.socket, *line.split()],
                               stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
    assert command.stderr.readline() == "group 'db' is Online on n2; waiting until the group has run for 10 s\n"
    return command


def node_states(node):
    return [other["state_text"] for other in node.status()["nodes"]]


def test_a_crash_after_the_first_online_fails_the_command(c):
    n1, n2 = c.nodes
    add_late_crash(c)
    crash_on(n2)
    for node, line in (n1, "group move db n2"), (n2, "node stop n1"):
        done = node.cli(*line.split(), check=False)
        assert done.returncode == 1 and "is Online on n2" in done.stderr and "the group runs on n1" in done.stderr, done
        assert c.group_online("db", n1) == "n1" and node_states(n1) == ["Up", "Up"]


@pytest.mark.long
@pytest.mark.parametrize("line", ["node pause n1 --drain", "node stop n1"])
def test_the_node_takes_its_group_back(c, line):
    n1, n2 = c.nodes
    add_late_crash(c)
    crash_on(n2)
    done = n1.cli(*line.split(), check=False)
    assert done.returncode == 1 and "the group runs on n1" in done.stderr, done


@pytest.mark.long
@pytest.mark.parametrize("receiver", [0, 1])
@pytest.mark.parametrize(("setting", "option"), [("DrainOnShutdown=1", "--force"), ("DrainOnShutdown=0", "--yes")])
def test_a_stop_without_a_way_back_says_where_the_group_is(c, receiver, setting, option):
    add_late_crash(c)
    crash_on(c.nodes[1])
    c.nodes[0].cli("cluster", "set", setting)
    done = c.nodes[receiver].cli("node", "stop", "n1", option, check=False)
    if (receiver, setting) == (0, "DrainOnShutdown=0"):
        assert done.returncode == 0 and "the groups start only now" in done.stdout, done
    else:
        assert done.returncode == 1 and "the node has stopped, but" in done.stderr and "is Failed on n2" in done.stderr, done


@pytest.mark.long
@pytest.mark.parametrize("receiver", [0, 1])
def test_a_stop_names_a_group_that_stays_offline(c, receiver):
    add_late_crash(c)
    c.nodes[0].cli("cluster", "set", "DrainOnShutdown=0")
    c.nodes[0].cli("group", "set", "db", "Priority=0")
    done = c.nodes[receiver].cli("node", "stop", "n1", check=False)
    assert done.returncode == 1 and "Priority" in done.stderr, done


@pytest.mark.long
def test_the_hold_and_its_options(c):
    n1, _ = c.nodes
    add_late_crash(c)

    def timed(*words):
        begun = time.monotonic()
        return n1.cli("group", "move", "db", *words, hold=True), time.monotonic() - begun

    done, took = timed("n2", "--json")
    assert json.loads(done.stdout)["done"] and not done.stderr and took >= 10
    assert "ReturnTo" not in n1.json("db", "get", "groups/db")
    assert timed("n2")[1] < 5 and timed("n1", "--no-hold")[1] < 5
    done, took = timed("n2", "--wait", "3")
    assert "The wait ended" in done.stdout and 3 <= took < 8


@pytest.mark.long
def test_a_crash_loop_fails_at_the_end_of_the_wait(c):
    add_late_crash(c, restarts=100)
    crash_on(c.nodes[1])
    done = c.nodes[0].cli("--wait", "6", "group", "move", "db", "n2", check=False)
    assert done.returncode == 1 and "did not keep running" in done.stderr and "on n2" in done.stderr, done


@pytest.mark.long
@pytest.mark.parametrize("option", ["--yes", "--force"])
@pytest.mark.parametrize("end", ["wait", "shutdown", "interrupt"])
def test_a_stop_is_completed_when_its_hold_ends_early(c, option, end):
    n1, n2 = c.nodes
    add_late_crash(c)
    with begin(n1, f"--wait {3 if end == 'wait' else 60} node stop n1 {option}") as command:
        if end == "shutdown":
            n1.process.send_signal(signal.SIGTERM)
        if end == "interrupt":
            command.kill()
        else:
            assert command.wait(7) == 0, command.stderr.read()
    n1.process.wait(20)
    n1.process = None
    n1.start()
    wait_for("the node is back, and not paused", lambda: node_states(n2) == ["Up", "Up"], 30)
    assert c.group_online("db", n2) == "n2"


@pytest.mark.long
def test_a_stop_that_outlasts_its_wait_keeps_the_way_back(c):
    n1, n2 = c.nodes
    add_late_crash(c, seconds=4)
    n1.cli("resource", "set", "db", "WaitForReady=1")
    crash_on(n2)
    assert n2.cli("--wait", "1", "node", "stop", "n1", check=False).returncode == 4
    wait_for("the group is back", lambda: c.owner_of("db", n2) == "n1")
    assert node_states(n2)[0] != "Down"


@pytest.mark.long
def test_a_stop_waits_for_a_group_that_has_just_left(c):
    n1, n2 = c.nodes
    add_late_crash(c, seconds=3)
    crash_on(n2)
    n1.cli("group", "move", "db", "n2")
    assert n2.cli("node", "stop", "n1", check=False).returncode == 1
    assert c.group_online("db", n1) == "n1" and node_states(n1) == ["Up", "Up"]


@pytest.mark.long
def test_the_group_returns_if_its_new_node_dies(c):
    n1, n2 = c.nodes
    add_late_crash(c)
    command = begin(n1, "node pause n1 --drain")
    n2.power_loss()
    assert command.wait(40) == 1 and "lost its new node 'n2'" in command.stderr.read()
    assert c.group_online("db", n1) == "n1"


@pytest.mark.long
def test_a_resume_cancels_the_stop(c):
    n1, n2 = c.nodes
    add_late_crash(c)
    command = begin(n2, "node stop n1")
    n2.cli("node", "resume", "n1")
    assert command.wait(40) == 1 and "the node was resumed" in command.stderr.read()
    assert node_states(n2) == ["Up", "Up"]


@pytest.mark.long
def test_a_failing_health_program_cancels_the_stop(c):
    n1, n2 = c.nodes
    add_late_crash(c)
    n1.cli("group", "set", "db", f"HealthProgram=test ! -e {c.folder}/sick.$HOLDFAST_NODE", "HealthInterval=1")
    command = begin(n2, "node stop n1")
    (c.folder / "sick.n2").touch()
    assert command.wait(40) == 1 and "the health program exits with status 1" in command.stderr.read()
    assert node_states(n2) == ["Up", "Up"]


@pytest.mark.long
def test_a_warning_precedes_a_move_that_fails(c):
    n1, n2 = c.nodes
    add_late_crash(c)
    crash_on(n2)
    n1.cli("group", "move", "db", "n2", check=False)
    done = n1.cli("node", "stop", "n1", check=False)
    assert done.returncode == 1 and done.stderr.startswith("Warning: group 'db' may not continue elsewhere"), done
