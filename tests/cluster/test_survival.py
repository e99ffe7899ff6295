"""The status, why, whatif, the drill and node stop say what a power cut then shows."""
import json

import pytest
from hfcluster import Cluster, wait_for

SLEEP = "CommandLine=/bin/sleep 1000000"


def add(node, name, *properties, resource=()):
    node.cli("group", "create", name, "PersistentState=0", *properties)
    node.cli("resource", "create", name, "--group", name, "--type", "generic-program", SLEEP, *resource)
    node.cli("group", "online", name, "--node", node.name)


def services(node):
    return {service["name"]: service for service in node.status()["health"]["services"]}


def drill(node, group):
    return node.cli("--config", str(node.config), "group", "drill", group, check=False)


def online(node):
    return {group["name"] for group in node.status()["groups"] if group["state_text"] == "Online" and group["owner"] == node.name}


def test_all_answers_predict_the_power_cut():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        add(n1, "plain")
        add(n1, "manual", "Priority=0")
        n1.cli("resource", "online", "manual")
        add(n1, "pinned", resource=["PossibleOwners=n1"])
        add(n1, "requires", "Requires=pinned")
        add(n1, "after", "Dependencies=pinned")
        names = set(services(n2))
        assert {name for name in names if drill(n2, name).returncode == 0} == {"plain"}
        assert {name for name, service in services(n2).items() if service["state"] == "protected"} == {"plain"}
        assert {name for name in names if "  n2    yes" in n2.cli("why", "group", name).stdout} == {"plain"}
        assert names - {outage["group"] for outage in n2.json("whatif", "--fail", "n1")["outages"]} == {"plain"}
        stop = n2.cli("node", "stop", "n1", check=False)
        assert stop.returncode == 1 and "--force" in stop.stderr and online(n1) == names
        n1.power_loss()
        wait_for("plain runs on n2", lambda: "plain" in online(n2))
        wait_for("the other groups are down", lambda: {name: service["state"] for name, service in services(n2).items()} ==
                 {"plain": "not-protected", "manual": "offline", "pinned": "down", "requires": "down", "after": "down"})


def test_a_standby_protects_only_after_its_checks():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        gate = c.folder / "gate"
        program = f"test $HOLDFAST_NODE = n1 || until test -e {gate}; do sleep 0.1; done"
        add(n1, "db", f"HealthProgram={program}", "HealthInterval=60")
        status = n1.status()["health"]
        assert (status["severity"], services(n1)["db"]["state"], services(n1)["db"]["cause"]) == ("ok", "not-protected", "node 'n2' is being checked")
        assert json.loads(n1.cli("--json", "whatif", "--fail", "n1").stdout)["outages"] == [{"group": "db", "cause": "node 'n2' is being checked"}]
        gate.touch()
        n2.cli("node", "pause", "n1", "--drain")
        assert online(n2) == {"db"}


@pytest.mark.long
def test_a_node_that_may_not_own_the_group_does_not_fail_the_drill():
    with Cluster(3) as c:
        n1 = c.nodes[0]
        add(n1, "db", "GroupStartDelay=2000", resource=["PossibleOwners=n1,n2"])
        done = drill(n1, "db")
        assert done.returncode == 0 and "with a wait of up to 2.0 s" in done.stdout, done


@pytest.mark.long
def test_the_last_instance_keeps_its_node():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        n1.cli("group", "create", "cache", "Parallel=1")
        n1.cli("resource", "create", "cache", "--group", "cache", "--type", "generic-program", SLEEP)
        n1.cli("group", "online", "cache")
        n1.cli("group", "offline", "cache@n1")
        assert "only node 'n2' runs an instance of group 'cache'" in n1.cli("node", "stop", "n2", check=False).stderr
        assert "cache" not in n1.json("whatif", "--fail", "n2")["unchanged"]


@pytest.mark.long
def test_why_promises_no_early_retry_after_the_maintenance_of_a_leader():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        add(n1, "db")
        add(n1, "app", "SameNodeAs=db", resource=["RestartThreshold=0"])
        n1.cli("cluster", "maintenance", "group:db")
        n1.cli("resource", "fail", "app")
        wait_for("app has failed", lambda: "is retried in" in n1.cli("why", "group", "app").stdout)
        n1.cli("cluster", "maintenance", "group:db", "--off")
        why = n1.cli("why", "group", "app").stdout
        assert "To retry it now, run: holdfast group online app" in why and "as soon as" not in why


@pytest.mark.long
def test_a_healthy_move_is_never_down():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        add(n1, "db")
        for node in c.nodes[::-1] * 3:
            n1.cli("--wait", "0", "group", "move", "db", node.name)
            states = []
            wait_for("the group has moved", lambda: states.append(services(n1)["db"]["state"]) or "db" in online(node), every=0)
            assert "down" not in states
