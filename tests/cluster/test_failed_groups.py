"""A service runs whenever it can: retries of failed groups, units that move together, and arrays that pause."""
import os
import pathlib
import signal
import time

import pytest
from administration import create
from hfcluster import Cluster, run, wait_for
from restoring import at_prompt
from scenario import await_proven


class Programs:
    """Programs that are found by their processes, and that can be broken on single nodes."""

    def __init__(self, cluster):
        self.cluster, self.script = cluster, cluster.folder / "program"
        self.script.write_text('#!/bin/sh\ntest ! -e /run/$1.broken || exit 1\nRUNS=$1 exec sleep 100000\n')
        self.script.chmod(0o755)

    def add(self, group, *properties, resources=None):
        """`resources` maps each name to its properties. The default is one program with the name of the group."""
        n1 = self.cluster.nodes[0]
        n1.cli("group", "create", group, "PersistentState=0", *properties)
        for name, settings in (resources or {group: []}).items():
            create(n1, name, group, "generic-program", f"CommandLine={self.script} {name}", "RestartThreshold=0", *settings)
        n1.cli("group", "online", group, "--node", "n1")

    def find(self, name):
        """Returns the node and the pid of the program, or None."""
        for node in self.cluster.nodes:
            for pid in run("ip", "netns", "pids", node.ns, check=False).stdout.split():
                try:
                    if f"RUNS={name}".encode() in pathlib.Path(f"/proc/{pid}/environ").read_bytes().split(b"\0"):
                        return node.name, int(pid)
                except (FileNotFoundError, ProcessLookupError):
                    continue
        return None

    def node_of(self, name):
        return (self.find(name) or [None])[0]

    def await_nodes(self, timeout=30, **nodes):
        wait_for(f"the programs run on {nodes}", lambda: all(self.node_of(name) == node for name, node in nodes.items()), timeout, every=0.2)


def stored(node, group, name):
    return node.json("db", "get", f"groups/{group}").get(name)


def test_a_failed_group_keeps_its_database_through_retries_and_a_repair():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("shop", resources={"db": [], "helper": ["Dependencies=db", "RetryPeriodOnFailure=1s"]})
        await_proven(n1, "helper", timeout=20)
        for node in c.nodes:
            node.sh("touch /run/helper.broken")
        os.kill(programs.find("helper")[1], signal.SIGKILL)
        wait_for("the group has failed", lambda: stored(n1, "shop", "Failed"), 20)
        database = wait_for("the database runs", lambda: programs.find("db"))
        wait_for("three retries", lambda: int(stored(n1, "shop", "Retries") or 0) >= 3, 20)
        assert programs.find("db") == database

        n1.cli("resource", "set", "helper", "RetryPeriodOnFailure=1h")
        wait_for("why names the next retry", lambda: "is retried in" in n1.cli("why", "group", "shop").stdout)
        assert "under repair" in n1.cli("resource", "offline", "helper").stdout
        assert "not retried" in n1.cli("why", "group", "shop").stdout
        assert "is the owner, and has failed to run the group" in n1.cli("why", "group", "shop").stdout
        n2.sh("rm /run/helper.broken")
        n1.cli("group", "online", "shop")
        assert (programs.find("db"), programs.node_of("helper")) == (database, "n2")


def test_a_failed_group_starts_on_a_node_that_returns():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("app")
        n2.sh("touch /run/app.broken")
        n1.stop()
        wait_for("the group has failed", lambda: stored(n2, "app", "Failed"), 20)
        n1.start()
        programs.await_nodes(app="n1")


def test_a_unit_goes_back_if_its_follower_fails():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        programs = Programs(c)
        programs.add("db")
        programs.add("app", "SameNodeAs=db", "Requires=db", "FailoverThreshold=0")
        wait_for("the follower has run", lambda: stored(n1, "app", "HasRun"))
        n2.sh("touch /run/app.broken")
        for command in ("group", "move", "db", "n2"), ("node", "pause", "n1", "--drain"):
            done = n1.cli(*command, check=False)
            assert (done.returncode, programs.node_of("db"), programs.node_of("app")) == (1, "n1", "n1"), done.stderr


def test_commands_name_the_groups_that_they_stop_and_ask_on_a_terminal():
    with Cluster(2, journals=True) as c:
        n1 = c.nodes[0]
        programs = Programs(c)
        programs.add("db", resources={"db": [], "extra": []})
        programs.add("app", "Requires=db")
        before = programs.find("app")
        with at_prompt(n1, "group", "move", "db", "n2") as terminal:
            terminal.answer("n")
            assert terminal.exit_code() != 0
        assert "'app'" in n1.cli("resource", "offline", "extra").stdout
        assert programs.find("app") == before
        assert "'app'" in n1.cli("group", "move", "db", "n2").stdout
        assert programs.find("app") not in (None, before)

        n1.cli("group", "create", "test", "PersistentState=0", "ApartFrom=db")
        create(n1, "test", "test", "generic-program", f"CommandLine={programs.script} test")
        n1.cli("group", "online", "test", "--node", "n1")
        n1.cli("node", "pause", "n2")
        assert "'test'" in n1.cli("group", "move", "db", "n1").stdout
        assert n1.cli("group", "online", "test", "--node", "n1", check=False).returncode == 1


@pytest.mark.long
@pytest.mark.parametrize("limit", ["300s", "20s"])
def test_a_pause_of_the_array_uses_no_restart_and_no_failover(limit):
    with Cluster(2, journals=True) as c:
        n1 = c.nodes[0]
        programs = Programs(c)
        n1.cli("group", "create", "shop", "PersistentState=0")
        create(n1, "disk", "shop", "physical-disk", f"Device={c.target.add_lun(2, 16)}", "RestartThreshold=0", f"SharedOutageTolerance={limit}")
        create(n1, "db", "shop", "generic-program", f"CommandLine={programs.script} db", "Dependencies=disk", "RestartThreshold=0")
        n1.cli("group", "online", "shop", "--node", "n1")
        before = programs.find("db")
        c.target.freeze()
        time.sleep(60)
        assert programs.find("db") == (before if limit == "300s" else None)
        wait_for("the status shows the outage", lambda: n1.status()["health"]["services"][0]["state"] == "down")
        c.target.thaw()
        programs.await_nodes(60, db="n1")
        wait_for("the group is online", lambda: c.group_online("shop", n1) == "n1", 30)
        assert (programs.find("db") == before) == (limit == "300s")
        assert not stored(n1, "shop", "FailoverCount") and "Restarts" not in n1.json("db", "get", "resources/disk")


@pytest.mark.long
def test_a_command_fails_if_a_new_resource_does_not_run_again():
    with Cluster(2, journals=True) as cluster:
        programs, (n1, n2) = Programs(cluster), cluster.nodes
        programs.add("db")
        n2.sh("touch /run/web.broken")
        # Without WaitForReady, a program is Online until it exits, and the command could finish first.
        script = f"test ! -e /run/web.broken && systemd-notify --ready --no-block && exec {programs.script} web"
        create(n1, "web", "db", "generic-program", f'CommandLine=/bin/sh -c "{script}"', "WaitForReady=1", "RestartThreshold=0")
        programs.await_nodes(web="n1")
        assert n2.cli("node", "stop", "n1", check=False).returncode == 1


@pytest.mark.long
def test_a_repair_continues_after_a_restart_of_the_owner():
    with Cluster(1, journals=True) as cluster:
        programs, (n1,) = Programs(cluster), cluster.nodes
        programs.add("shop", "FailoverThreshold=0", resources={"low": [], "top": ["Dependencies=low", "RetryPeriodOnFailure=never"]})
        await_proven(n1, "top", timeout=25)
        os.kill(programs.find("top")[1], signal.SIGKILL)
        wait_for("the group has failed", lambda: stored(n1, "shop", "Failed"))
        assert "under repair" in n1.cli("resource", "online", "low").stdout
        n1.power_loss()
        n1.power_on()
        cluster.wait_members([n1], 60)
        programs.await_nodes(low="n1")
        assert "under repair" in n1.cli("resource", "online", "low").stdout


@pytest.mark.long
def test_resource_offline_names_the_groups_that_require_its_group():
    with Cluster(1, journals=True) as cluster:
        programs, (n1,) = Programs(cluster), cluster.nodes
        programs.add("shop", resources={"address": [], "db": ["Dependencies=address"]})
        programs.add("app", "Requires=shop")
        before = programs.find("app")
        assert "'app'" in n1.cli("resource", "offline", "db").stdout
        assert programs.find("db") is None and programs.find("app") == before
