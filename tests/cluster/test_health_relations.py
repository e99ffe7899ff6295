"""A service is protected only if it really runs after its node has lost power."""
import pytest
from broken_clusters import state_of
from hfcluster import wait_for
from witnesses import WitnessCluster


def add_service(node, name, *properties, program="/bin/sleep 100000"):
    node.cli("group", "create", name, *properties)
    node.cli("resource", "create", name, "--group", name, "--type", "generic-program", f"CommandLine={program}", "RestartThreshold=0")
    node.cli("group", "online", name)


def test_the_health_predicts_the_loss_of_a_node():
    with WitnessCluster(2, quorum="lun") as cluster:
        first, second = cluster.nodes
        add_service(first, "cache", "Parallel=1")
        for name, owner, *relations in (
            ("pinned", "n1"), ("middle", "n2", "Requires=pinned"), ("chained", "n1", "Requires=middle"),
            ("strong", "n1"), ("weak", "n2", "ApartFrom=strong"), ("needs-weak", "n1", "Requires=weak"),
            ("excused", "n1"), ("needs-excused", "n1", "Requires=excused"), ("needs-cache", "n1", "Dependencies=cache"),
            ("far", "n2"), ("needs-far", "n1", "Requires=far"),
        ):
            add_service(first, name, f"PreferredOwners={owner}", *relations)
        first.cli("resource", "set", "pinned", "PossibleOwners=n1")
        first.cli("group", "offline", "cache@n2")
        first.cli("cluster", "maintenance", "resource:excused")
        safe, unsafe = ("strong", "needs-far"), ("chained", "needs-weak", "needs-excused", "needs-cache")
        wait_for("the standby has been checked", lambda: {state_of(first, name) for name in safe} == {"protected"})
        assert {name: state_of(first, name) for name in unsafe} == dict.fromkeys(unsafe, "not-protected")

        first.power_loss()

        def running():
            return {group["name"] for group in second.status()["groups"] if (group["owner"], group["state_text"]) == ("n2", "Online")}

        wait_for("only the protected services run", lambda: running() == {*safe, "far"}, 60)
        assert "resource 'excused', which is in maintenance" in second.cli("status", "--verbose").stdout


@pytest.mark.long
def test_a_second_failed_move_does_not_hide_the_first():
    with WitnessCluster(3, quorum="lun") as cluster:
        first = cluster.nodes[0]
        script = cluster.folder / "only-on-n1"
        script.write_text(f"#!/bin/sh\nip address | grep -q {first.address['a']}/ && exec sleep 100000\n")
        script.chmod(0o755)
        add_service(first, "app", "PreferredOwners=n1", program=script)
        for target, state in ("n2", "protected"), ("n3", "not-protected"):
            first.cli("group", "move", "app", target, check=False, hold=False)
            wait_for("the group has returned", lambda: cluster.owner_of("app", first) == "n1" and "protected" in state_of(first, "app"), 60)
            wait_for("the standbys have been checked", lambda: "being checked" not in first.cli("status").stdout)
            assert state_of(first, "app") == state


@pytest.mark.long
def test_the_health_follows_the_first_choice_of_a_takeover():
    with WitnessCluster(3, quorum="lun") as cluster:
        first, second, _ = cluster.nodes
        order = "PreferredOwners=n1,n2,n3"
        script = cluster.folder / "not-on-n2"
        script.write_text(f"#!/bin/sh\nip address | grep -q {second.address['a']}/ || exec sleep 100000\n")
        script.chmod(0o755)
        add_service(first, "cache", "Parallel=1")
        add_service(first, "waits", order, "Dependencies=cache")
        first.cli("group", "offline", "cache@n2")
        add_service(first, "leader", order)
        for node in "n2", "n3":
            add_service(first, f"only-{node}", "SameNodeAs=leader")
            first.cli("resource", "set", f"only-{node}", f"PossibleOwners=n1,{node}")
        add_service(first, "stays", order, "FailoverThreshold=0", program=script)
        first.cli("group", "move", "stays", "n2", check=False, hold=False)
        wait_for("the group has returned", lambda: cluster.owner_of("stays", first) == "n1" and "protected" in state_of(first, "stays"), 60)
        assert {name for name in ("waits", "leader", "only-n2", "only-n3", "stays") if state_of(first, name) == "protected"} == {"leader", "only-n2"}


@pytest.mark.long
def test_the_move_of_a_failed_group_does_not_hide_the_failure():
    with WitnessCluster(2, quorum="lun") as cluster:
        first = cluster.nodes[0]
        add_service(first, "app", "PreferredOwners=n2", "FailoverThreshold=0")
        first.cli("resource", "fail", "app", check=False)
        wait_for("the group has failed", lambda: "group-failed" in [warning["code"] for warning in first.status()["warning_details"]], 30)
        first.cli("group", "move", "app", "n1")
        wait_for("the service has run for 10 s", lambda: state_of(first, "app") != "down", 30)
        assert state_of(first, "app") == "not-protected"
