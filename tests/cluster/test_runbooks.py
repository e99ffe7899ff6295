"""The commands of the guides on a cluster that has been used. tests/README.md names the tests of the other runbooks."""
import os
import pathlib
import re
import shutil

import pytest
from administration import create, local, set_quorum_device, start_all, stop_all, wait_warning
from hfcluster import BUILD, Cluster, run, wait_for
from machines import Machines
from scenario import online_on

RUNBOOKS = pathlib.Path(__file__).parents[2] / "docs/guides"


def replace_machine(cluster, node, through):
    through.cli("node", "stop", node.name)
    node.stop()
    local(node, "cluster", "destroy", "--yes")
    token = through.json("--config", str(through.config), "node", "replace", node.name, "--yes")["token"]
    node.exec(str(BUILD / "bin/holdfast"), "cluster", "join", token, "--dir", str(node.folder / "etc"), "--no-start")
    node.localise()
    node.start()
    cluster.wait_members(cluster.nodes)


def write_state(cluster, text):
    """Changes the checkpointed file, and moves the group so that the change is stored."""
    cluster.node(online_on(cluster, "app", cluster.nodes[1])).sh(f"echo {text} >/srv/etc/state")
    cluster.nodes[1].cli("group", "move", "app")


def assert_service_runs(cluster, state="used"):
    assert cluster.node(online_on(cluster, "app", cluster.nodes[1], 60)).sh("cat /srv/etc/state").strip() == state


@pytest.fixture
def used():
    with Cluster(2, journals=True) as cluster:
        n1, n2 = cluster.nodes
        for node in cluster.nodes:
            node.sh("mkdir /srv/etc; echo new >/srv/etc/state")
        n1.start_app("CheckpointFiles=/srv/etc")
        create(n1, "disk", "app", "physical-disk", f"Device={cluster.target.add_lun(2, 16)}")
        wait_for("n2 has the CA key", lambda: "n2" in n1.json("cluster", "authority")["nodes"], every=0.3)
        replace_machine(cluster, n1, through=n2)
        stop_all(cluster.nodes)
        start_all(cluster, cluster.nodes)
        write_state(cluster, "used")
        yield cluster


def test_rebuild_from_a_backup_on_a_new_lun(used):
    n1, n2 = used.nodes
    backup = str(used.folder / "backup")
    n1.cli("backup", "create", backup)
    n1.cli("group", "create", "later")
    write_state(used, "later")
    replace_machine(used, n1, through=n2)
    members = {node["id"] for node in n2.status()["nodes"]}
    stop_all(used.nodes)
    assert "nothing is damaged" in local(n2, "quorum", "verify").stdout
    new = used.target.add_lun(3, 48)
    set_quorum_device(n2, used.target.url, new)
    assert "will have the nodes n2, n1" in local(n2, "quorum", "rebuild", "--from", backup, check=False).stderr
    local(n2, "quorum", "rebuild", "--from", backup, "--yes")
    start_all(used, [n2])
    n1.start()
    wait_warning(n2, "node 'n1' cannot reach the current quorum LUN")
    n1.stop()
    set_quorum_device(n1, used.target.url, new)
    n1.start()
    used.wait_members(used.nodes)
    assert_service_runs(used)
    assert [group["name"] for group in n1.status()["groups"]] == ["app"]
    assert {node["id"] for node in n1.status()["nodes"]} == members
    for node in used.nodes:
        (copy,) = node.folder.rglob("replica-*.backup")
        assert "later" in node.json("backup", "inspect", str(copy))["groups"]


@pytest.mark.long
def test_replace_the_quorum_lun(used):
    n1, n2 = used.nodes
    new = used.target.add_lun(3, 64)
    local(n2, "disk", "probe", new)
    n1.stop()
    n2.cli("quorum", "replace", new)
    n1.start()
    wait_for("both nodes reach the LUN", lambda: all(node["reaches_lun"] for node in n2.json("node", "list")))
    used.wait_members(used.nodes)
    local(n2, "disk", "release", "--force", used.target.url, "--yes")
    n2.cli("group", "move", "app")
    assert_service_runs(used)


@pytest.mark.long
def test_the_quorum_lun_is_lost(used):
    n1, n2 = used.nodes
    n1.cli("group", "move", "app", "n1")
    used.target.remove_lun(1)
    wait_for("both nodes notice", lambda: not any(node["reaches_lun"] for node in n1.status()["nodes"]))
    assert n1.json("quorum", "status")["state"] in ("degraded", "unreachable")
    assert local(n1, "disk", "probe", used.target.url, check=False).returncode != 0
    stop_all(used.nodes)
    assert "RESOURCE_HELD" not in n1.log.read_text()
    new = used.target.add_lun(3, 48)
    for node in used.nodes:
        set_quorum_device(node, used.target.url, new)
    local(n2, "quorum", "rebuild", "--yes")
    start_all(used, used.nodes)
    assert_service_runs(used)


@pytest.mark.long
@pytest.mark.parametrize("keep", ["cluster", "node"])
def test_quorum_rolled_back(used, keep):
    n1, n2 = used.nodes
    stop_all(used.nodes)
    snapshot = pathlib.Path(used.target.image).read_bytes()
    start_all(used, [n2])
    n2.cli("group", "create", "later")
    n2.stop()
    with open(used.target.image, "r+b") as lun:
        lun.write(snapshot)
    start_all(used, [n1])
    n2.start()
    wait_warning(n1, "node 'n2' cannot join")
    stop_all(used.nodes)
    local(n1 if keep == "cluster" else n2, "quorum", "rebuild", "--yes")
    start_all(used, used.nodes)
    assert ("later" in [group["name"] for group in n1.status()["groups"]]) == (keep == "node")
    assert_service_runs(used)


@pytest.mark.long
def test_change_the_checkpoint_key(used):
    n1, n2 = used.nodes
    tls = n2.folder / "etc/tls"
    steps = re.findall(r"`((?:openssl rand -hex 32 >new|cat \w+\.key|mv new\.key)[^`]*)`", (RUNBOOKS / "checkpoint-key.md").read_text())
    assert len(steps) == 4

    def old_keys():
        return [line for line in n2.exec(str(BUILD / "bin/holdfast"), "--config", str(n2.config), "cluster", "check", check=False).stdout.splitlines()
                if "old key" in line]

    assert not old_keys()
    for step in steps:
        if step is steps[-1]:
            assert old_keys()
            wait_for("only older versions need the old key", lambda: all(re.search(r"Version \d+ of", line) for line in old_keys()), 90, every=1)
        run("sh", "-ec", f"cd {tls}; umask 077; {step}")
        shutil.copy(tls / "checkpoint.key", n1.folder / "etc/tls")
    stop_all(used.nodes)
    start_all(used, used.nodes)
    replace_machine(used, n1, through=n2)
    assert_service_runs(used)


@pytest.mark.long
def test_the_keys_are_lost(used):
    n1, n2 = used.nodes
    backups = used.folder / "backups"
    n1.cli("cluster", "set", f"BackupFolder={backups}", "BackupKeep=1")
    n1.cli("backup", "create", "--scheduled")
    (complete,) = backups.iterdir()
    stop_all(used.nodes)
    key = os.urandom(32).hex() + "\n"
    for node in used.nodes:
        (node.folder / "etc/tls/checkpoint.key").write_text(key)
    start_all(used, used.nodes)
    wait_warning(n1, "no node can open the CA key")
    failed = n1.cli("backup", "create", "--scheduled", check=False)
    assert failed.returncode == 1 and "resource 'app'" in failed.stderr
    (incomplete,) = set(backups.iterdir()) - {complete}
    assert "lacks the files of resource 'app'" in n1.cli("backup", "restore", str(incomplete), "--dry-run").stderr
    local(n2, "cluster", "authority", "--replace", "--yes")
    n1.cli("group", "offline", "app")
    n1.cli("backup", "restore", str(complete), "--group", "app", "--yes")
    n1.cli("group", "online", "app")
    assert_service_runs(used)


@pytest.mark.long
def test_group_failed(used):
    n1 = used.nodes[0]
    n1.cli("resource", "set", "app", "CommandLine=/missing", "RestartThreshold=0")
    n1.cli("resource", "fail", "app")
    wait_for("the group fails", lambda: n1.json("db", "get", "groups/app").get("Failed"))
    for kind in ("group", "resource"):
        assert "/missing" in n1.cli(kind, "show", "app").stdout
    n1.cli("resource", "set", "app", "CommandLine=/bin/sleep 1000")
    n1.cli("group", "online", "app")
    assert_service_runs(used)


@pytest.mark.long
def test_cannot_be_ended_and_node_does_not_join(used):
    n1, n2 = used.nodes
    script = used.folder / "stubborn"
    script.write_text("#!/bin/sh\ncase $1 in start) touch /srv/runs;; stop) test ! -e /srv/runs;; status) test -e /srv/runs || exit 3;; esac\n")
    script.chmod(0o755)
    n1.cli("group", "move", "app", "n1")
    create(n1, "stubborn", "app", "script", f"Script={script}")
    n1.cli("group", "online", "app")
    n1.cli("group", "move", "app", "n2", "--wait", "0")
    wait_warning(n2, "may still run on node 'n1'")
    assert "may still run" in n2.cli("why", "group", "app").stdout
    n1.power_loss()
    used.wait_members([n2])
    n2.cli("node", "evict", "n1", "--force", "--yes")
    assert_service_runs(used)
    n1.power_on()
    wait_for("n1 learns of its eviction", lambda: "evicted" in n1.cli("cluster", "status", check=False).stdout, every=0.3)
    n1.stop()
    local(n1, "cluster", "destroy", "--yes")
    used.join(n1, through=n2)
    used.wait_members(used.nodes)


@pytest.mark.long
def test_upgrade(used):
    n1 = used.nodes[0]
    level = n1.status()["functional_level"]
    with Machines(used) as machines:
        assert machines.holdfast(n1, "--yes", "cluster", "patch", "--no-hold", "--no-reboot", "--", "true").returncode == 0
    for node in used.nodes:
        used.upgrade(node, BUILD / "next-1")
    used.wait_members(used.nodes)
    n1.cli("cluster", "upgrade")
    assert n1.status()["functional_level"] == level + 1
    assert_service_runs(used)
