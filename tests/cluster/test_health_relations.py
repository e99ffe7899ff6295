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
        assert {state_of(first, name) for name in safe} == {"protected"}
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
            first.cli("group", "move", "app", target, check=False)
            wait_for("the group has returned", lambda: cluster.owner_of("app", first) == "n1" and "protected" in state_of(first, "app"), 60)
            assert state_of(first, "app") == state
