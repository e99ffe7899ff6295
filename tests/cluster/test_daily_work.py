"""A mistake in daily work leaves the service running, and each command reports its real result."""
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from hfcluster import BUILD, Cluster, Prober, wait_for
from scenario import PORT, await_proven, make_group

MISTAKES = {
    "physical-disk": ["Device=naa.60014050000000000000000000000bad"],
    "volume-group": ["VolumeGroup=missing"],
    "filesystem": ["MountPoint=/srv/missing", "Device=/dev/missing"],
    "ip-address": ["Address=10.99.1.101", "Network=missing"],
    "network-name": ["Name=no-domain", "Dependencies=web-ip"],
    "nfs-export": ["Clients=*", "Directory=/srv/missing"],
    "iscsi-target": ["Target=misspelt", "Initiators=*", "Dependencies=web-ip"],
    "generic-program": ["CommandLine=/bin/sleep --no-such-option"],
    "systemd-unit": ["Unit=misspelt@"],
    "ocf-agent": ["Agent=ocf:heartbeat:missing"],
    "script": ["Script=/srv/missing"],
}


@pytest.fixture
def web():
    with Cluster(2, journals=True) as cluster:  # with journals, each node has its own /srv
        make_group(cluster, "web", 100)
        cluster.nodes[0].cli("group", "move", "web", "n1")
        yield cluster


def resource(node, name):
    return node.json("resource", "show", name)


def server_pid(node):
    return next(value for value in resource(node, "web-srv")["published"] if value.startswith("ProcessId="))


def warned(node, code):
    return {warning["resource"] for warning in node.status()["warning_details"] if warning["code"] == code}


def add_app(cluster, *properties, group="web"):
    """Adds a script that starts only on nodes with /srv/licence, which n1 has."""
    n1, script = cluster.nodes[0], cluster.folder / "app"
    script.write_text("#!/bin/sh\ncase $1 in start) sleep 0.3; cp /srv/licence /srv/up;; stop) rm -f /srv/up;; *) [ -e /srv/up ] || exit 3;; esac\n")
    script.chmod(0o755)
    n1.exec("touch", "/srv/licence")
    n1.cli("resource", "create", "app", "--group", group, "--type", "script", f"Script={script}", "RestartThreshold=0", *properties)
    n1.cli("group", "online", group)


def test_a_new_resource_of_each_type_fails_alone(web):
    n1, n2 = web.nodes
    before = server_pid(n1)
    created = {kind for kind, values in MISTAKES.items()
               if n1.cli("resource", "create", kind, "--group", "web", "--type", kind, *values, check=False).returncode == 0}
    assert set(MISTAKES) - created == {"volume-group"}, "only a missing dependency is visible in the configuration"
    wait_for("all new resources have failed", lambda: warned(n1, "new-resource-failed") == created, 60)
    assert server_pid(n1) == before

    n1.power_loss()
    wait_for("the failover", lambda: web.owner_of("web", n2) == "n2" and warned(n2, "new-resource-failed") == created, 60)
    assert resource(n2, "web-srv")["state_text"] == "Online"


def test_failed_moves_go_back(web):
    n1, n2 = web.nodes
    add_app(web)
    for command in ["group move web n2"] * 2 + ["node pause n1 --drain"]:
        result = n1.cli(*command.split(), check=False)
        assert result.returncode == 1
        assert "could not start on 'n2': resource 'app'" in result.stderr
        assert web.group_online("web", n1) == "n1"
    n2.exec("touch", "/srv/licence")
    n1.cli("node", "pause", "n1", "--drain")
    n2.exec("test", "-e", "/srv/up")
    last = [row for row in n1.cli("events").stdout.splitlines() if "web-srv" in row][-1]
    assert "n2" in last and "Online" in last


@pytest.mark.parametrize("group, slow_group", [("web", "web"), ("follower", "follower"), ("follower", "web")])
def test_a_failed_move_waits_for_a_slow_return(web, group, slow_group):
    n1, slow = web.nodes[0], web.folder / "slow"
    if group == "follower":
        n1.cli("group", "create", group, "SameNodeAs=web", "Dependencies=web")
    # The scheduler forgets a failed move after 10 s, unless a group is still starting.
    slow.write_text("#!/bin/sh\ncase $1 in start) [ ! -e /srv/delay ] || sleep 12; touch /srv/slow;; stop) rm -f /srv/slow;;\n"
                    "*) [ -e /srv/slow ] || exit 3;; esac\n")
    slow.chmod(0o755)
    n1.cli("resource", "create", "slow", "--group", slow_group, "--type", "script", f"Script={slow}")
    n1.cli("group", "online", slow_group)
    add_app(web, group=group)
    wait_for("the follower has run", lambda: group == "web" or "HasRun" in n1.cli("db", "export").stdout)
    n1.exec("touch", "/srv/delay")
    result = n1.cli("group", "move", "web", "n2", check=False)
    assert result.returncode == 1
    assert "could not start on 'n2': resource 'app'" in result.stderr and "the group runs on n1" in result.stderr
    assert web.group_online(group, n1) == "n1"


def test_a_cancelled_move_waits_for_the_working_part_of_a_failed_group(web):
    n1 = web.nodes[0]
    n1.cli("group", "set", "web", "FailoverThreshold=0")
    add_app(web, "LooksAlivePollInterval=500", "IsAlivePollInterval=500")
    slow = web.folder / "slow"
    slow.write_text("#!/bin/sh\ncase $1 in start) sleep 1; touch /srv/slow;; stop) rm -f /srv/slow; while [ -e /srv/block ]; do sleep 0.1; done;;\n"
                    "*) [ -e /srv/slow ] || exit 3;; esac\n")
    slow.chmod(0o755)
    n1.cli("resource", "create", "slow", "--group", "web", "--type", "script", f"Script={slow}")
    n1.cli("group", "online", "web")
    await_proven(n1, "app", "slow", timeout=60)
    n1.sh("rm /srv/licence /srv/up; touch /srv/block")
    wait_for("the group has failed", lambda: resource(n1, "app")["state_text"] == "Failed" and "failed on 'n1'" in n1.cli("group", "list").stdout)
    with ThreadPoolExecutor() as pool:
        move = pool.submit(n1.cli, "group", "move", "web", "n2", check=False)
        wait_for("the stop has begun", lambda: resource(n1, "slow")["state_text"] == "OfflinePending")
        n1.cli("node", "pause", "n2")
        n1.exec("rm", "/srv/block")
        assert move.result().returncode == 1 and "was cancelled" in move.result().stderr
    assert resource(n1, "slow")["state_text"] == "Online"


def test_a_change_is_pending_until_the_restart(web):
    n1, n2 = web.nodes
    before = server_pid(n1)
    n2.cli("resource", "set", "web-srv", "CurrentDirectory=/srv/missing")
    assert resource(n2, "web-srv")["pending_changes"] == ["CurrentDirectory"]
    for command in "status", "group drill web":
        assert "value of CurrentDirectory" in n2.cli(*command.split(), check=False).stdout
    wait_for("the owner finds the mistake", lambda: warned(n2, "start-would-fail") == {"web-srv"}, 30)
    assert n2.cli("group", "drill", "web", check=False).returncode == 1
    assert server_pid(n1) == before

    failed = n2.cli("resource", "restart", "web-srv", check=False)
    assert failed.returncode == 1 and "on n1" in failed.stderr
    n2.cli("resource", "set", "web-srv", "CurrentDirectory=/srv")
    n2.cli("group", "restart", "web")
    assert web.group_online("web", n2) == "n1"
    assert (resource(n2, "web-srv")["pending_changes"], resource(n2, "web-srv")["restarts"]) == ([], 0)


def test_a_repair_keeps_the_failed_resource_down(web):
    n1 = web.nodes[0]
    add_app(web, "Dependencies=web-ip")
    n1.exec("rm", "/srv/licence")
    n1.cli("resource", "fail", "app")
    wait_for("the group has failed", lambda: n1.json("db", "get", "groups/web").get("Failed"), 30)
    n1.cli("resource", "online", "web-ip")
    owner = web.node(web.owner_of("web", n1))
    assert warned(n1, "group-under-repair") and owner.has_address("10.99.1.100")
    assert resource(n1, "app")["state_text"] == "Failed"
    owner.exec("touch", "/srv/licence")
    n1.cli("resource", "online", "app")
    wait_for("the group runs", lambda: web.group_online("web", n1) == owner.name)
    assert "failed" not in n1.json("group", "show", "web")["reason"]


def test_after_maintenance_only_the_present_state_counts(web):
    n1 = web.nodes[0]
    add_app(web, "IsAlivePollInterval=200")
    n1.cli("cluster", "maintenance", "group:web")
    for command, state in ("rm", "Failed"), ("touch", "Online"):
        n1.exec(command, "/srv/up")
        wait_for(f"the script is {state}", lambda state=state: resource(n1, "app")["state_text"] == state)
    n1.port("a", up=False)
    wait_for("the address has failed", lambda: resource(n1, "web-ip")["state_text"] == "Failed")
    n1.port("a", up=True)
    before = server_pid(n1)
    n1.exec("kill", before.partition("=")[2])
    wait_for("the program has failed", lambda: warned(n1, "resource-failed") == {"web-srv"}, 30)
    n1.cli("cluster", "maintenance", "group:web", "--off")
    wait_for("the program is restarted", lambda: web.group_online("web", n1) == "n1" and server_pid(n1) != before)
    assert resource(n1, "app")["restarts"] == resource(n1, "web-ip")["restarts"] == 0


@pytest.mark.long
@pytest.mark.serial
def test_an_alert_states_the_outage_that_a_client_sees(web):
    n1, n2 = web.nodes
    received, agent = web.folder / "received", web.folder / "agent"
    received.touch()
    agent.write_text(f'#!/bin/sh\necho "$HOLDFAST_ALERT_SUBJECT" >>{received}\n')
    agent.chmod(0o755)
    n1.cli("alert", "add", "own", "--program", str(agent))
    with subprocess.Popen([*n1.inside, BUILD / "bin/holdfast-alert", "--socket", n1.socket]) as sender:
        n1.cli("group", "move", "web", "n2")
        client = Prober(web, "10.99.1.100", PORT)
        try:
            wait_for("a quiet period", lambda: len(client.lines()) > 800, 60)
            n2.power_loss()
            stated = wait_for("the alert", lambda: re.search(r"([\d.]+) s\b", received.read_text()), 60)
            wait_for("the client agrees", lambda: abs(float(stated[1]) - client.longest_outage()) < 1)
        finally:
            client.stop()
            sender.terminate()


def test_a_host_without_a_cluster_says_so(tmp_path):
    result = subprocess.run([BUILD / "bin/holdfast", "--config", tmp_path / "missing.toml", "status"], capture_output=True, text=True, check=False)
    assert result.returncode == 3
    assert "holdfast setup HOST" in result.stderr
