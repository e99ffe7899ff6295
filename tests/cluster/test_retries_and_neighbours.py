"""Retries and adopted failures leave healthy programs running."""
import os
import signal

import pytest
from administration import create
from hfcluster import Cluster, wait_for
from scenario import await_proven
from test_failed_groups import Programs, stored
from test_maintenance import begin, restart

pytestmark = pytest.mark.long

HEALTH = "HealthProgram=test ! -e /run/sick"
QUICK_RETRY = ["RetryPeriodOnFailure=2s"]


def break_everywhere(programs, *names):
    for node in programs.cluster.nodes:
        node.sh("touch " + " ".join(f"/run/{name}.broken" for name in names))
    for pid in [programs.find(name)[1] for name in names]:
        os.kill(pid, signal.SIGKILL)


def await_retries(node, group, count):
    wait_for(f"{count} timed retries", lambda: int(stored(node, group, "Retries") or 0) >= count, 60)


def add_rival(programs, other, node):
    """Adds the group `web`, which runs apart from `other`."""
    n1 = programs.cluster.nodes[0]
    programs.add("web")
    n1.cli("group", "move", "web", node)
    n1.cli("group", "set", "web", f"ApartFrom={other}", "PreferredOwners=n1")


def expect_undisturbed_rival(programs, failed_group):
    n1 = programs.cluster.nodes[0]
    await_retries(n1, failed_group, 3)  # In the first rounds, each node gets one attempt.
    web = wait_for("the rival runs", lambda: programs.find("web"))
    await_retries(n1, failed_group, 6)
    assert programs.find("web") == web


def test_retries_on_an_unhealthy_node_leave_a_rival_running():
    with Cluster(3, journals=True) as c:
        programs = Programs(c)
        programs.add("db", HEALTH, "HealthInterval=1", resources={"db": QUICK_RETRY})
        add_rival(programs, "db", "n3")
        c.nodes[1].sh("touch /run/sick")
        await_proven(c.nodes[0], "db", "web")
        break_everywhere(programs, "db")
        expect_undisturbed_rival(programs, "db")


@pytest.mark.parametrize("has_address", [True, False])
def test_a_broken_group_stays_on_an_unhealthy_node_to_leave_its_rival_running(has_address):
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("db", HEALTH, "HealthInterval=1", resources={"db": QUICK_RETRY})
        if has_address:
            create(n1, "db-ip", "db", "ip-address", "Address=10.99.1.100", "PrefixLength=24")
        n1.cli("group", "move", "db", "n2")
        programs.add("web", "ApartFrom=db", resources={"web": ["PossibleOwners=n1"]})
        await_proven(n1, "db", "web", *(["db-ip"] if has_address else []))
        for node in c.nodes:
            node.sh("touch /run/db.broken")
        n2.sh("touch /run/sick")
        expect_undisturbed_rival(programs, "db")


def test_a_failed_follower_returns_to_the_node_on_which_it_worked():
    """The optional helper stays failed all the time."""
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("db")
        programs.add("app", "SameNodeAs=db", resources={"app": QUICK_RETRY, "helper": ["RestartAction=0"]})
        await_proven(n1, "db", "app", "helper")
        break_everywhere(programs, "helper")
        n2.stop()
        n1.sh("touch /run/app.broken")
        os.kill(programs.find("app")[1], signal.SIGKILL)
        wait_for("app has failed", lambda: stored(n1, "app", "Failed"), 30)
        n2.start()
        programs.await_nodes(45, db="n2", app="n2")
        wait_for("only n1 counts as tried", lambda: str(stored(n1, "app", "TriedOn")) == "1", 30)
        n2.stop()
        wait_for("app has failed on n1", lambda: stored(n1, "app", "Failed"), 30)
        n2.start()
        programs.await_nodes(45, app="n2")


def test_the_follower_of_a_failed_leader_fails_over():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("db", resources={"db": ["RetryPeriodOnFailure=1h"]})
        programs.add("app", "SameNodeAs=db")
        await_proven(n1, "db", "app")
        break_everywhere(programs, "db")
        wait_for("db has failed", lambda: stored(n1, "db", "Failed"), 30)
        programs.await_nodes(app="n2")
        n2.sh("touch /run/app.broken")
        os.kill(programs.find("app")[1], signal.SIGKILL)
        programs.await_nodes(app="n1")


def test_retries_of_a_leader_leave_the_rival_of_its_follower_running():
    with Cluster(2, journals=True) as c:
        programs = Programs(c)
        programs.add("db", resources={"db": QUICK_RETRY})
        programs.add("app", "SameNodeAs=db", resources={"app": QUICK_RETRY})
        add_rival(programs, "app", "n2")
        await_proven(c.nodes[0], "db", "app", "web")
        break_everywhere(programs, "db", "app")
        expect_undisturbed_rival(programs, "db")


def test_a_node_that_returns_unhealthy_gets_no_working_service():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("shop", HEALTH, resources={"db": [], "helper": []})
        await_proven(n1, "db", "helper")
        n2.stop()
        n2.sh("touch /run/sick")
        break_everywhere(programs, "helper")
        wait_for("the group has failed", lambda: stored(n1, "shop", "Failed"), 20)
        database = programs.find("db")
        n2.start()
        await_retries(n1, "shop", 1)
        assert programs.find("db") == database


def test_an_adopted_old_failure_does_not_move_a_running_group():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("shop", resources={"db": [], "base": [], "helper": ["Dependencies=base"]})
        await_proven(n1, "db", "base", "helper")
        os.kill(programs.find("helper")[1], signal.SIGKILL)
        programs.await_nodes(db="n2", helper="n2")
        n1.cli("resource", "offline", "base", "--yes")
        n1.cli("group", "move", "shop", "n1")
        programs.await_nodes(db="n1")
        database = programs.find("db")

        begin(n1, "5m")
        restart(n1)
        n1.start()
        c.wait_members(c.nodes)
        n1.cli("node", "maintenance", "n1", "--off")
        n1.cli("resource", "online", "base")
        programs.await_nodes(base="n1", helper="n1")
        assert programs.find("db") == database


def test_a_group_that_fails_on_an_unhealthy_node_leaves_it_in_spite_of_a_rival():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        for node in c.nodes:
            node.sh("mkdir /run/data")
        programs.add("db", HEALTH, "HealthInterval=1", resources={"db": ["CurrentDirectory=/run/data"]})
        add_rival(programs, "db", "n2")
        await_proven(n1, "db", "web")
        os.kill(programs.find("db")[1], signal.SIGKILL)
        programs.await_nodes(db="n2", web="n1")
        n2.sh("touch /run/sick; rmdir /run/data")
        os.kill(programs.find("db")[1], signal.SIGKILL)
        programs.await_nodes(db="n1")


def test_a_retried_group_leaves_an_unhealthy_node_although_a_stopped_resource_is_in_maintenance():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("shop", HEALTH, "HealthInterval=1", resources={"db": QUICK_RETRY, "helper": ["Dependencies=db"]})
        await_proven(n1, "db", "helper")
        break_everywhere(programs, "db")
        wait_for("a timed retry has failed on n1", lambda: all(stored(n1, "shop", name) for name in ("Retries", "Failed"))
                 and int(stored(n1, "shop", "RetriedOn") or 0) == 1, 60)
        n2.sh("rm /run/db.broken")
        programs.await_nodes(db="n2", helper="n2")
        n1.cli("resource", "set", "db", "RestartThreshold=100", "RestartDelay=3s")
        os.kill(programs.find("db")[1], signal.SIGKILL)
        wait_for("the helper has stopped", lambda: n1.json("db", "get", "resources/helper")["State"] == 3)
        n1.cli("cluster", "maintenance", "resource:helper")
        programs.await_nodes(db="n2", helper=None)
        n1.sh("rm /run/db.broken")
        n2.sh("touch /run/sick")
        programs.await_nodes(db="n1")
