"""A service is shown as protected only if it would start after the loss of its node."""
import os
import signal

import pytest
from broken_clusters import state_of
from hfcluster import run, wait_for
from scenario import await_proven
from witnesses import WitnessCluster, set_witnesses

pytestmark = pytest.mark.long


@pytest.fixture
def cluster():
    with WitnessCluster(2, quorum="lun") as made:
        yield made


def add_group(node, name, *properties):
    node.cli("group", "create", name, *properties)
    node.cli("resource", "create", name, "--group", name, "--type", "generic-program", "CommandLine=/bin/sleep 100000", "RestartThreshold=0")
    node.cli("group", "online", name)
    expect(node, "protected", name)


def expect(node, state, name="app"):
    wait_for(f"{name} is {state}", lambda: state_of(node, name) == state, 30)


@pytest.mark.parametrize("relation, command", [
    ("Requires=db", "resource set db PossibleOwners=n1"),
    ("Requires=db", "group set db Priority=0"),
    ("SameNodeAs=db", "cluster maintenance group:db"),
    ("Dependencies=db", "group offline db")])
def test_a_related_group_removes_the_protection(cluster, relation, command):
    node = cluster.nodes[0]
    add_group(node, "db", "PreferredOwners=n1")
    add_group(node, "app", "PreferredOwners=n1", relation)
    node.cli(*command.split())
    assert (state_of(node, "db") == "protected", state_of(node, "app")) == (False, "not-protected")


def test_a_parallel_group_needs_the_quorum(cluster):
    add_group(cluster.nodes[0], "app", "Parallel=1")
    set_witnesses(cluster.nodes[0], "node:n1")
    expect(cluster.nodes[0], "not-protected")


def test_an_instance_on_a_dead_node_does_not_count(cluster):
    first, second = cluster.nodes
    add_group(first, "app", "Parallel=1")
    first.cli("--yes", "node", "maintenance", "n2", "--for", "10m")
    second.power_loss()
    expect(first, "not-protected")


def test_each_node_on_which_the_service_has_failed_is_no_standby():
    with WitnessCluster(3, quorum="lun") as c:
        node, program = c.nodes[0], c.folder / "only-on-n3"
        add_group(node, "app", "PreferredOwners=n1,n2,n3")
        program.write_text(f"#!/bin/sh\nip address | grep -q {c.nodes[2].address['a']}/ && exec sleep 100000\n")
        program.chmod(0o755)
        node.cli("resource", "set", "app", f"CommandLine={program}")
        await_proven(node, "app", timeout=60)
        os.kill(next(int(pid) for pid in run("ip", "netns", "pids", node.ns).stdout.split()
                     if run("ps", "-o", "comm=", "-p", pid, check=False).stdout.strip() == "sleep"), signal.SIGKILL)
        wait_for("the service reaches n3", lambda: c.group_online("app", node) == "n3", 60)
        wait_for("the service has run for 10 s", lambda: state_of(node, "app") != "down", 30)
        assert state_of(node, "app") == "not-protected"
