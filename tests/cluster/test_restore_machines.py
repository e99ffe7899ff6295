"""A restore, rollback or rebuild brings back old settings, but keeps the present facts about the machines."""
import signal

import pytest
from administration import local, start_all, stop_all
from hfcluster import BUILD, Cluster, ip_in, wait_for
from scenario import holders, make_group, online_on
from test_runbooks import replace_machine
from test_stuck import ADDRESS, Stuck

pytestmark = pytest.mark.long


@pytest.fixture
def pair():
    with Cluster(2) as c:
        c.nodes[0].cli("cluster", "set", "QuarantineThreshold=0", "ClusterGroupWaitDelay=2")
        yield c, *c.nodes


def backup_of(node, name="backup"):
    path = str(node.folder / name)
    node.cli("backup", "create", path)
    return path


def rebuild(node, backup):
    return local(node, "--yes", "quorum", "rebuild", "--from", backup)


def delete_web(node):
    node.cli("group", "offline", "web")
    node.cli("--yes", "group", "delete", "web", "--force")


def start_alone(cluster, node):
    """Returns when the node may start virtual IPs."""
    node.start()
    cluster.wait_members([node], 60)
    make_group(cluster, "other", 101, node)


@pytest.mark.parametrize("verb", ["rollback", "restore", "rebuild"])
def test_a_new_server_keeps_its_fence_device(pair, verb):
    c, n1, n2 = pair
    n1.cli("cluster", "set", "FenceAgents=/bin/true", "FenceOptions=n1:plug=one,n2:plug=old")
    sequence, backup = n1.status()["quorum"]["last_sequence"], backup_of(n1)
    replace_machine(c, n2, n1)
    n1.cli("cluster", "set", "FenceAgents=/bin/true", "FenceOptions=n1:plug=one,n2:plug=new", "FenceTimeout=77")
    if verb == "rebuild":
        stop_all([n2, n1])
        result = rebuild(n1, backup)
        start_all(c, c.nodes)
    else:
        result = n1.cli("--yes", *(["rollback", str(sequence)] if verb == "rollback" else ["backup", "restore", backup]))
    settings = n1.json("db", "get", "cluster")
    assert "n2:plug=new" in settings["FenceOptions"] and "FenceTimeout" not in settings
    assert "A node has been replaced" in result.stderr


def test_a_resource_whose_only_owner_is_omitted_stays_offline(pair):
    c, n1, _ = pair
    make_group(c, "web", 100)
    n1.cli("group", "move", "web", "n2")
    n1.cli("resource", "set", "web-srv", "PossibleOwners=n2")
    backup = backup_of(n1)
    n1.cli("--yes", "backup", "restore", backup, "--node", "n2=")
    assert n1.json("db", "get", "resources/web-srv")["PossibleOwners"] == ["n2"]
    delete_web(n1)
    assert "stays offline" in n1.cli("--yes", "backup", "restore", backup, "--node", "n2=").stderr
    assert n1.json("db", "get", "resources/web-srv")["StartHolds"] == ["owner"]


def test_a_rebuild_remembers_a_failed_stop(monkeypatch):
    with Cluster(2, start=False) as c:
        stuck = Stuck(c, monkeypatch)
        n1, n2 = c.nodes
        n1.cli("cluster", "set", "ClusterGroupWaitDelay=2")
        backup = backup_of(n1)
        n1.cli("group", "move", "app", "n2")
        stuck.script.write_text("exit 1")
        n1.cli("--wait", "0", "group", "move", "app", "n1")
        wait_for("the stop fails", lambda: stuck.left(n1), 60)
        n2.kill_service()
        c.wait_members([n1])
        n1.stop()
        rebuild(n1, backup)
        start_alone(c, n1)
        assert stuck.left(n1) and holders(c, ADDRESS) == ["n2"]


def test_a_rebuild_leaves_a_group_on_a_node_in_maintenance(pair):
    c, n1, n2 = pair
    without_web = backup_of(n1, "first")
    address = make_group(c, "web", 100)
    n1.cli("group", "move", "web", "n1")
    backup = backup_of(n1)
    n1.cli("group", "move", "web", "n2")
    n1.cli("--yes", "node", "maintenance", "n2", "--for", "10m")
    n2.signal_service(signal.SIGINT)
    n2.process.wait(30)
    n1.stop()
    assert "may still run on node 'n2'" in local(n1, "--yes", "quorum", "rebuild", "--from", without_web, check=False).stderr
    rebuild(n1, backup)
    start_alone(c, n1)
    assert c.owner_of("web", n1) == "n2" and holders(c, address) == ["n2"] and n2.runs(BUILD / "tests/greeter")


def test_a_rebuild_does_not_undo_a_confirmed_change(pair):
    c, n1, n2 = pair
    make_group(c, "web", 100)
    with_web = backup_of(n1, "first")
    delete_web(n1)
    n1.cli("--yes", "backup", "restore", with_web, "--confirm", "10m")
    backup = backup_of(n1)
    n1.cli("confirm")
    stop_all([n2, n1])
    rebuild(n1, backup)
    start_all(c, c.nodes)
    assert online_on(c, "web", n1) and n1.cli("db", "get", "unconfirmed", check=False).returncode != 0


def test_a_rebuild_warns_of_a_virtual_ip_that_a_node_now_has(pair):
    c, n1, n2 = pair
    address = make_group(c, "web", 100)
    backup = backup_of(n1)
    delete_web(n1)
    ip_in(n2.ns, "addr", "add", f"{address}/24", "dev", "a")
    local(n1, "--yes", "network", "set", "a", f"n2={address}")
    stop_all([n2, n1])
    assert "belongs to node 'n2'" in rebuild(n1, backup).stderr


def test_an_undo_and_a_rollback_omit_an_evicted_node(pair):
    c, n1, n2 = pair
    n1.cli("group", "create", "web")
    sequence = n1.status()["quorum"]["last_sequence"]
    n1.cli("group", "set", "web", "PreferredOwners=n1,n2")
    n1.cli("cluster", "set", "FenceOptions=n1:plug=one,n2:plug=old")
    with_n2 = n1.status()["quorum"]["last_sequence"]
    n2.stop()
    c.wait_members([n1])
    n1.cli("--yes", "rollback", str(sequence), "--confirm", "10s")
    n1.cli("--yes", "node", "evict", "n2")
    wait_for("the undo", lambda: n1.json("db", "get", "groups/web").get("PreferredOwners") == ["n1"], 30)
    assert "old" not in str(n1.json("db", "get", "cluster").get("FenceOptions"))
    n1.cli("--yes", "rollback", str(with_n2))
    assert n1.json("db", "get", "cluster")["FenceOptions"] == ["n1:plug=one"]


def test_a_second_replacement_keeps_an_exclusion(pair):
    c, n1, n2 = pair
    n2.stop()
    c.wait_members([n1])
    make_group(c, "web", 100)
    for owners in ("n1,n2", "n1"):
        n1.cli("resource", "set", "web-srv", f"PossibleOwners={owners}")
        local(n1, "--yes", "node", "replace", "n2")
        assert n1.json("db", "get", "resources/web-srv")["PossibleOwners"] == owners.split(",")


def test_a_node_that_missed_a_replacement_rebuilds_the_new_lun(pair):
    c, n1, n2 = pair
    n2.stop()
    new = c.target.add_lun(2, 64)
    n1.cli("quorum", "replace", new)
    backup = backup_of(n1)
    n1.cli("group", "create", "later")
    n1.stop()
    rebuild(n2, backup)
    assert new in n2.config.read_text()
    start_all(c, c.nodes)
    assert not n1.status()["groups"]
