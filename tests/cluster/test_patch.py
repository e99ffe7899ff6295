"""Every node is patched and booted anew, one after the other, and the groups stay online meanwhile."""
from __future__ import annotations

import json

import pytest
from hfcluster import Cluster
from machines import Machines
from scenario import add_late_crash, crash_on, make_group, online_on

PATCH = 'holdfast --json cluster status >"$HERE/seen"; echo "patched $(cat "$HERE/seen" | wc -l)"; touch /run/reboot-required'


def test_node_by_node_with_reboots_and_this_one_last():
    with Cluster(3) as c, Machines(c) as machines:
        n1, n2, n3 = c.nodes
        make_group(c, "web", 80)
        n1.cli("group", "move", "web", "n2")
        plan = machines.holdfast(n1, "cluster", "patch", "--dry-run", "--", "sh", "-c", PATCH)
        assert plan.returncode == 0 and [line.split(":")[0] for line in plan.stdout.splitlines()] == ["n2", "n3", "n1"], plan
        assert "groups move: web to " in plan.stdout and not machines.boots
        plan = machines.holdfast(n1, "cluster", "patch", "--dry-run", "--", "env", "http_proxy=http://u:s3cret@proxy", "TOKEN=s3cret two", "true")
        assert "then: env http_proxy=http://***@proxy 'TOKEN=***' true" in plan.stdout, plan

        done = machines.holdfast(n1, "--yes", "cluster", "patch", "--no-hold", "--", "sh", "-c", PATCH)
        assert done.returncode == 0, done
        assert machines.boots == ["n2", "n3"], "its own reboot is left to the person"
        assert "all other nodes are done" in done.stdout and "n2 | patched" in done.stdout, done
        for node in c.nodes:
            seen = json.loads((node.folder / "seen").read_text())
            assert {n["name"]: n["state_text"] for n in seen["nodes"]} == {n.name: "Paused" if n is node else "Up" for n in c.nodes}
            assert [g["state_text"] for g in seen["groups"]] == ["Online"] and seen["groups"][0]["owner"] != node.name

        machines.reboot(n1)
        # Any node can end it.
        rest = machines.holdfast(n2, "--yes", "cluster", "patch", "--no-hold", "--resume")
        assert rest.returncode == 0 and "every node is done: n2, n3, n1" in rest.stdout, rest
        assert {n["state_text"] for n in n2.status()["nodes"]} == {"Up"}
        assert online_on(c, "web", n3)


def test_it_stops_at_the_first_failure_and_says_how_to_go_on():
    with Cluster(3) as c, Machines(c) as machines:
        n1, n2, n3 = c.nodes
        n2.folder.joinpath("no-ssh").touch()
        refused = machines.holdfast(n1, "--yes", "cluster", "patch", "--", "true")
        assert refused.returncode == 1 and "Connection refused" in refused.stderr, refused
        n2.folder.joinpath("no-ssh").unlink()

        broken = 'test ! -e "$HERE/broken" || { printf "5%%\\rno space left\\r\\n"; exit 100; }'
        n3.folder.joinpath("broken").touch()
        stopped = machines.holdfast(n1, "--yes", "cluster", "patch", "--no-reboot", "--", "sh", "-c", broken)
        assert stopped.returncode == 1 and "node n3: the command exited with 100; done: n2" in stopped.stderr, stopped
        assert "n3 | no space left\n" in stopped.stdout and "--resume" in stopped.stderr
        assert {n["name"]: n["state_text"] for n in n1.status()["nodes"]} == {"n1": "Up", "n2": "Up", "n3": "Paused"}
        second = machines.holdfast(n2, "--yes", "cluster", "patch", "--", "true")
        assert second.returncode == 1 and "is at node n3" in second.stderr, second
        assert "patch run has not finished" in n2.cli("status").stdout
        make_group(c, "web", 80)
        n1.cli("group", "move", "--no-hold", "web", "n1")
        n1.cli("resource", "set", "web-srv", "PossibleOwners=n1,n3")
        (web,) = n1.status()["health"]["services"]
        assert "'n3' is paused" in web["cause"] and "patch --resume" in web["next"], web
        n1.cli("resource", "set", "web-srv", "--unset", "PossibleOwners")

        n3.folder.joinpath("broken").unlink()
        rest = machines.holdfast(n1, "--yes", "cluster", "patch", "--resume")
        assert rest.returncode == 0 and "every node is done: n2, n3, n1" in rest.stdout, rest
        assert "patch run" not in n1.cli("status").stdout


@pytest.mark.long
@pytest.mark.parametrize(("restarts", "cause"), [(0, "is Failed"), (100, "keeps restarting")])
def test_it_stops_at_an_instance_that_the_patch_has_broken(restarts, cause):
    with Cluster(3) as c, Machines(c) as machines:
        n1, n2, _ = c.nodes
        program = c.folder / "cache"
        program.write_text(f'#!/bin/sh\nip -o address | grep -qf {c.folder}/broken && sleep 2 && exit 1\nexec sleep 1000000\n')
        program.chmod(0o755)
        (c.folder / "broken").touch()
        n1.cli("group", "create", "cache", "Parallel=1", "PersistentState=0")
        n1.cli("resource", "create", "cache", "--group", "cache", "--type", "generic-program", f"CommandLine={program}", f"RestartThreshold={restarts}")
        n1.cli("group", "online", "cache")
        stopped = machines.holdfast(n1, "--yes", "cluster", "patch", "--reboot", "--", "sh", "-c", f"echo 10.99.1.{n2.number}/ >{c.folder}/broken")
        assert stopped.returncode == 1 and cause in stopped.stderr and machines.boots == ["n2"], stopped
        again = machines.holdfast(n1, "--yes", "cluster", "patch", "--resume")
        assert again.returncode == 1 and machines.boots == ["n2"], again
        n1.cli("group", "offline", "cache")
        rest = machines.holdfast(n1, "--yes", "cluster", "patch", "--resume")
        assert rest.returncode == 0 and machines.boots == ["n2", "n3"], rest


@pytest.mark.long
def test_it_waits_until_groups_have_separated():
    with Cluster(2) as c, Machines(c) as machines:
        n1, _ = c.nodes
        make_group(c, "locks", 80)
        make_group(c, "copy", 81)
        n1.cli("group", "set", "copy", "PreferApartFrom=locks", "FailbackDelay=5")
        done = machines.holdfast(n1, "--yes", "cluster", "patch", "--no-reboot", "--", "true")
        assert done.returncode == 0 and "'copy' should run apart" in done.stdout.partition("n1: moving the groups")[0], done


def breaks_db(c, *nodes):
    """Returns an update after which the program of `db` crashes on these nodes."""
    return "--", "sh", "-c", "".join(f'[ "$HERE" != {node.folder} ] || echo 10.99.1.{node.number}/ >>{c.folder}/broken; ' for node in nodes)


def test_it_does_not_touch_a_node_whose_group_comes_back():
    with Cluster(2) as c, Machines(c) as machines:
        n1, n2 = c.nodes
        add_late_crash(c, on=n2)
        crash_on(n1)
        stopped = machines.holdfast(n1, "--yes", "cluster", "patch", "--reboot", "--", "echo", "patched")
        assert stopped.returncode == 1 and "the group runs on n2" in stopped.stderr, stopped
        assert "patched" not in stopped.stdout and not machines.boots


@pytest.mark.long
def test_it_stops_at_the_first_damaged_node():
    with Cluster(3) as c, Machines(c) as machines:
        n1, n2, n3 = c.nodes
        add_late_crash(c, on=n3)
        n1.cli("group", "set", "db", "PreferredOwners=n3,n2,n1")
        stopped = machines.holdfast(n1, "--yes", "cluster", "patch", "--no-reboot", *breaks_db(c, *c.nodes))
        assert stopped.returncode == 1 and "may have damaged node n2" in stopped.stderr, stopped
        assert (c.folder / "broken").read_text() == f"10.99.1.{n2.number}/\n" and c.group_online("db", n1) == "n1"


@pytest.mark.long
def test_it_does_not_reboot_a_node_that_runs_a_group_again():
    with Cluster(2) as c, Machines(c) as machines:
        n1, n2 = c.nodes
        add_late_crash(c, on=n2, seconds=3)
        crash_on(n1)
        stopped = machines.holdfast(n1, "--yes", "cluster", "patch", "--no-hold", "--reboot", "--", "sleep", "5")
        assert stopped.returncode == 1 and "runs on the drained node again" in stopped.stderr and not machines.boots, stopped


@pytest.mark.long
def test_it_sees_a_crash_loop_across_nodes():
    with Cluster(2) as c, Machines(c) as machines:
        n1, _ = c.nodes
        add_late_crash(c, seconds=3)
        n1.cli("group", "set", "db", "FailoverThreshold=100")
        stopped = machines.holdfast(n1, "--yes", "cluster", "patch", "--no-hold", "--no-reboot", *breaks_db(c, *c.nodes))
        assert stopped.returncode == 1 and "resource 'db'" in stopped.stderr, stopped
