"""During an outage, the status, `why`, the events and the alerts describe the same present."""
import os
import signal
import time

import pytest
from broken_clusters import state_of
from hfcluster import Cluster, wait_for

pytestmark = pytest.mark.long


def add_program(node, script, *properties, group=()):
    """Starts the group db on n1. Its program runs `script` with the shell."""
    path = node.cluster.folder / "db"
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)
    node.cli("group", "create", "db", "PersistentState=0", *group)
    node.cli("resource", "create", "app", "--group", "db", "--type", "generic-program", f"CommandLine={path}", *properties)


def add_disk(cluster, url):
    cluster.nodes[0].cli("resource", "create", "disk", "--group", "db", "--type", "physical-disk", f"Device={url}")
    cluster.nodes[0].cli("resource", "set", "app", "Dependencies=disk")


def start(node):
    node.cli("group", "online", "db", "--node", "n1")
    wait_for("the service is protected", lambda: state_of(node, "db") == "protected", 40)


def kill_program(node):
    (app,) = (resource for resource in node.status()["resources"] if resource["name"] == "app")
    os.kill(int(dict(item.split("=", 1) for item in app["published"])["ProcessId"]), signal.SIGKILL)


def healths(node, seconds):
    """Yields the health for this time."""
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        yield node.status()["health"]
        time.sleep(0.1)


def assert_stays_down(node, seconds):
    for health in healths(node, seconds):
        assert (health["services"][0]["state"], health["severity"]) == ("down", "critical"), health


def problems(node):
    """The test clusters may report that they lack the CA key, which no fault here causes."""
    return [problem for problem in node.status()["health"]["problems"] if problem["severity"] != "note" and problem["code"] != "ca-key-lost"]


def test_a_service_stays_down_while_the_array_is_silent():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        starts, broken = c.folder / "starts", c.folder / "broken"
        add_program(n1, f"echo >>{starts}; test -e {broken} && exit 1; exec sleep 100000")
        add_disk(c, c.target.add_lun(2, 16))
        start(n1)
        c.target.freeze()
        wait_for("the service is down", lambda: state_of(n2, "db") == "down", 40)
        broken.touch()
        kill_program(n1)
        assert_stays_down(n2, 12)
        assert starts.read_text() == "\n"
        (problem,) = problems(n2)
        assert "'disk'" in problem["text"] and problem["services"] == ["db"]
        assert "survives" not in n2.cli("status").stdout.lower()
        for node in c.nodes:
            assert node.cli("events").stdout.count("DISK_STATE disk: does not answer") == 1
        broken.unlink()
        c.target.thaw()
        wait_for("the service is protected", lambda: state_of(n2, "db") == "protected", 90)
        assert c.owner_of("db", n1) == "n1"
        for node in c.nodes:
            assert "DISK_STATE disk: answers again" in node.cli("events").stdout


def test_a_crash_loop_is_down_on_every_node_and_a_single_crash_is_not():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        broken = c.folder / "broken"
        add_program(n1, f"test -e {broken} && exec sleep 1; exec sleep 100000", "RestartThreshold=2", "RetryPeriodOnFailure=2s")
        start(n1)
        kill_program(n1)
        assert all(health["services"][0]["state"] != "down" for health in healths(n2, 3))
        broken.touch()
        kill_program(n1)
        wait_for("the service is down", lambda: state_of(n2, "db") == "down")
        assert_stays_down(n2, 15)
        assert len(problems(n2)) == 1
        for node in c.nodes:
            assert "GROUP_OWNER db: moved from n1 to n2" in node.cli("events").stdout
        broken.unlink()
        wait_for("the service runs", lambda: state_of(n2, "db") in ("protected", "not-protected"), 60)


def test_a_dependent_stays_down_while_its_required_group_keeps_crashing():
    with Cluster(1) as c:
        (n1,) = c.nodes
        for name, settings, command in ("db", [], "/bin/sleep 2"), ("app", ["Requires=db"], "/bin/sleep 100000"):
            n1.cli("group", "create", name, "PersistentState=0", *settings)
            n1.cli("resource", "create", name, "--group", name, "--type", "generic-program", f"CommandLine={command}", "RestartThreshold=100")
            n1.cli("group", "online", name)
        wait_for("db is down", lambda: state_of(n1, "db") == "down")

        def runs_again():
            status = n1.status()
            return all(group["state_text"] == "Online" for group in status["groups"]) and status

        assert [service["state"] for service in wait_for("both groups run again", runs_again)["health"]["services"]] == ["down", "down"]


def test_a_takeover_is_never_only_partly_online():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        add_program(n1, "exec sleep 100000")
        add_disk(c, c.target.add_lun(2, 16))
        start(n1)
        n1.power_loss()
        for health in healths(n2, 60):
            (service,) = health["services"]
            assert service["state"] != "down" or service["owner"] == "n1", health
            if service["owner"] == "n2" and service["state"] == "not-protected":
                break
        assert [problem["code"] for problem in problems(n2)] == ["node-down"]


def test_the_wait_after_a_cold_start_has_a_cause():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        add_program(n1, "exec sleep 100000")
        add_disk(c, c.target.add_lun(2, 16))
        start(n1)
        n1.cli("cluster", "set", "HeartbeatTimeoutMs=2500")
        n1.cli("group", "set", "db", "PreferredOwners=n2")
        n1.cli("group", "move", "db", "n2")
        for node in c.nodes:
            node.power_loss()
        for node in c.nodes:
            node.power_on()
        c.wait_members(c.nodes, 60)
        seen = {(health["services"][0]["state"], health["services"][0]["cause"]) for health in healths(n1, 6)}
        assert not any("partly online" in cause for _, cause in seen), seen
        assert any(state == "changing" and "leases" in cause for state, cause in seen), seen


def test_a_late_array_uses_no_failover():
    with Cluster(2, second_portal=True) as c:
        n1, n2 = c.nodes
        add_program(n1, "exec sleep 100000")
        add_disk(c, c.target.add_lun(2, 16).replace("10.99.3.254", "10.99.2.254"))
        n1.cli("resource", "set", "disk", "AcquireTimeout=500", "CommandTimeout=200")
        start(n1)
        for node in c.nodes:
            node.power_loss()
        for node in c.nodes:
            node.block_portal("10.99.2.254")
            node.power_on()
        c.wait_members(c.nodes, 60)
        wait_for("the status names the disk", lambda: "answer" in n1.status()["health"]["services"][0]["cause"], 60)
        assert_stays_down(n1, 25)
        assert len(problems(n1)) == 1
        for node in c.nodes:
            node.unblock_portal()
        wait_for("the service is protected", lambda: state_of(n1, "db") == "protected", 90)
        assert "FailoverCount" not in n1.json("db", "get", "groups/db")


def test_a_failure_with_restarts_left_counts_against_its_node():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        add_program(n1, "exec sleep 100000")
        start(n1)
        n1.cli("--wait", "0", "group", "move", "db", "n2")
        wait_for("the group runs on n2", lambda: c.group_online("db", n1) == "n2")
        kill_program(n2)
        wait_for("the failure is counted", lambda: n1.status()["resources"][0]["restarts"] == 1)
        n1.cli("group", "move", "db", "n1")
        (service,) = n1.status()["health"]["services"]
        assert service["state"] == "not-protected" and "n2" in service["cause"]


def test_why_shows_a_failure_in_maintenance():
    with Cluster(1) as c:
        (n1,) = c.nodes
        add_program(n1, "exec sleep 100000")
        n1.cli("group", "online", "db")
        n1.cli("cluster", "maintenance", "group:db")
        kill_program(n1)
        wait_for("the status shows the failure", lambda: n1.status()["resources"][0]["state_text"] == "Failed", 30)
        assert "'app' is Failed" in n1.cli("why", "resource", "app").stdout
        assert "State: Failed" in n1.cli("why", "group", "db").stdout
