"""Rollback, restore and the timed undo stay exact after rare sequences: restarts, rebuilds, upgrades and reused names."""
from __future__ import annotations

import pytest
from administration import create, local
from hfcluster import Cluster, Node, wait_for
from restoring import (apply, at_once, await_capture, create_program, delete_group, exported, interrupt_restore, last_update, make_backup, pid_of,
                       program, restore, saved_copies, start_group, stored, write_configuration)
from test_released import released  # noqa: F401

pytestmark = pytest.mark.long
FILE = "/srv/shop/conf"


@pytest.fixture
def pair():
    with Cluster(2, journals=True) as cluster:
        yield cluster


def start_shop(node: Node, text: str = "good", *properties: str) -> None:
    node.sh(f"mkdir -p /srv/shop; echo {text} >{FILE}")
    start_group(node, "shop", "CheckpointFiles=/srv/shop", *properties)
    await_capture(node, "shop")


def start_shop_with_stale_standby(owner: Node, standby: Node, paths: str) -> None:
    owner.sh(f"mkdir /srv/shop; touch /srv/first; echo good >{FILE}")
    standby.sh(f"mkdir /srv/shop; echo stale >{FILE}")
    start_group(owner, "shop", f"CheckpointFiles={paths}")
    await_capture(owner, "shop")


def describe(node: Node, text: str) -> str:
    """Returns the update that has set the description."""
    node.cli("group", "set", "web", f"Description={text}")
    return last_update(node)


def assert_exact_or_refused(node: Node, update: str, text: str) -> None:
    before = stored(node, "groups/web")["Description"]
    done = node.cli("--yes", "rollback", update, check=False)
    assert (done.returncode, stored(node, "groups/web")["Description"]) in ((0, text), (1, before))


def await_undo(node: Node) -> None:
    wait_for("the undo", lambda: not stored(node, "unconfirmed"), 30)


def test_a_gap_survives_a_restart_of_the_cluster(pair):
    n1, n2 = pair.nodes
    n1.cli("group", "create", "web")
    before = describe(n1, "before")
    n2.stop()
    inside = describe(n1, "inside")
    describe(n1, "wrong")
    for number in range(12):  # The quorum log gets a checkpoint after 256 KiB.
        n1.cli("db", "set", "apps/shop", f"Text={number}{'x' * 30000}")
    n2.start()
    pair.wait_members(pair.nodes)
    n1.stop()
    n2.stop()
    n2.start()
    pair.wait_members([n2], 60)
    assert_exact_or_refused(n2, inside, "inside")
    n2.cli("--yes", "rollback", before)
    assert stored(n2, "groups/web")["Description"] == "before"


def test_a_rollback_crosses_a_gap_with_a_new_parallel_group(pair):
    n1, n2 = pair.nodes
    n1.cli("group", "create", "web")
    update, before = describe(n1, "good"), exported(n1)
    n2.stop()
    describe(n1, "wrong")
    n1.cli("group", "create", "agents", "Parallel=1", "PersistentState=0")
    create_program(n1, "first", "agents")
    wait_for("the first instances", lambda: stored(n1, "resources/first@n1"))
    n2.start()
    pair.wait_members(pair.nodes)
    create_program(n2, "second", "agents")
    wait_for("the second instances", lambda: stored(n2, "resources/second@n1"))
    n2.cli("--yes", "rollback", update)
    assert exported(n2) == before


def test_a_rebuild_keeps_newer_files_and_forgets_discarded_updates(pair):
    n1, n2 = pair.nodes
    n1.cli("group", "create", "web")
    start_shop(n1, "january", "PossibleOwners=n1")
    backup = make_backup(n1)
    n1.sh(f"echo june >{FILE}")
    await_capture(n1, "shop")
    for number in range(20):
        describe(n1, f"discarded{number}")
    n2.stop()
    n1.stop()
    local(n1, "--yes", "quorum", "rebuild", "--from", backup, "--force")
    n1.start()
    wait_for("the program runs", lambda: pid_of(pair, "shop"), 60)
    assert (n1.sh(f"cat {FILE}"), saved_copies(n1, FILE)) == ("january", ["june"])
    update = describe(n1, "good")
    describe(n1, "later")
    n2.start()
    pair.wait_members(pair.nodes, 60)
    assert_exact_or_refused(n2, update, "good")


def test_an_earlier_quorum_owner_does_not_cost_a_copy(released):  # noqa: F811
    with Cluster(2, builds={1: released}, journals=True) as cluster:
        n1, n2 = cluster.nodes
        start_shop(n2, "old")
        delete_group(n2, "shop")
        n1.sh(f"mkdir /srv/shop; echo new >{FILE}")
        start_group(n1, "shop", "CheckpointFiles=/srv/shop")
        wait_for("the first version", lambda: stored(n2, "resources/shop/Checkpoints/1"))
        n2.cli("group", "move", "shop", "n2")
        assert (n2.sh(f"cat {FILE}"), saved_copies(n2, FILE)) == ("new", ["old"])


def test_a_restore_replaces_unsaved_changes(pair):
    n1 = pair.nodes[0]
    start_shop(n1)
    backup = make_backup(n1)
    n1.sh(f"head -c 20M /dev/urandom >/srv/big; mv /srv/big /srv/shop/big; echo damaged >{FILE}")
    n1.cli("group", "offline", "shop")
    restore(n1, backup, "--group", "shop")
    n1.cli("group", "online", "shop", "--node", "n1")
    assert (n1.sh(f"cat {FILE}; ls /srv/shop").split(), saved_copies(n1, FILE)) == (["good", "conf"], ["damaged"])


def test_a_restore_of_files_cannot_be_undone_and_keeps_a_copy(pair):
    n1 = pair.nodes[0]
    start_shop(n1, "january", "CheckpointKeep=1")
    backup = make_backup(n1)
    n1.sh(f"echo june >{FILE}")
    n1.cli("group", "offline", "shop")
    refused = n1.cli("--yes", "backup", "restore", backup, "--group", "shop", "--confirm", "1m", check=False)
    assert refused.returncode == 1 and "--force" in refused.stderr
    restore(n1, backup, "--group", "shop")
    n1.cli("group", "online", "shop", "--node", "n1")
    assert (n1.sh(f"cat {FILE}"), saved_copies(n1, FILE)) == ("january", ["june"])


def test_a_group_does_not_start_a_resource_that_waits_for_its_files(pair):
    n1 = pair.nodes[0]
    start_shop(n1)
    backup = make_backup(n1)
    delete_group(n1, "shop")
    n1.sh(f"echo stale >{FILE}")
    interrupt_restore(n1, backup, "shop")
    assert any("backup restore" in warning for warning in n1.status()["warnings"])
    n1.cli("group", "offline", "shop")
    assert "interrupted restore" in n1.cli("--wait", "0", "group", "online", "shop", "--node", "n1").stdout
    assert stored(n1, "resources/shop")["StartHolds"] == ["files"]
    restore(n1, backup)
    wait_for("the program runs", lambda: pid_of(pair, "shop"))
    assert n1.sh(f"cat {FILE}") == "good"


def test_a_version_without_a_path_does_not_cost_its_only_copy(pair):
    n1, n2 = pair.nodes
    start_shop_with_stale_standby(n1, n2, "/srv/first")
    n1.cli("checkpoint", "add", "shop", "/srv/shop")
    n1.cli("group", "offline", "shop")
    n1.cli("--yes", "checkpoint", "restore", "shop", "1")
    n1.cli("group", "online", "shop", "--node", "n2")
    n1.cli("group", "move", "shop", "n1")
    assert saved_copies(n1, FILE) == ["good"]


def test_a_restored_resource_was_offline_with_its_group(pair):
    n1 = pair.nodes[0]
    start_group(n1, "shop")
    create_program(n1, "job", "shop")
    n1.cli("group", "offline", "shop")
    backup = make_backup(n1)
    n1.cli("--yes", "resource", "delete", "job")
    n1.cli("group", "online", "shop")
    restore(n1, backup)
    assert stored(n1, "resources/job")["PersistentState"] == 0


def test_the_undo_reverses_the_notation_of_an_address(pair):
    n1 = pair.nodes[0]
    n1.cli("group", "create", "web", "PersistentState=0")
    create(n1, "ip", "web", "ip-address", "Address=10.99.1.100")
    before, wanted = exported(n1), n1.json("cluster", "export")
    wanted["resources"]["ip"]["Address"] = "10.99.2.100/28%b"
    apply(n1, wanted, "--confirm", "1s")
    await_undo(n1)
    assert exported(n1) == before


def test_the_undo_leaves_new_objects_with_old_names_alone(pair):
    n1 = pair.nodes[0]
    start_group(n1, "shop")
    n1.cli("group", "create", "web", "PersistentState=0")
    create_program(n1, "old", "web")
    n1.cli("group", "set", "shop", "Dependencies=web", "Description=good")
    wanted = n1.json("cluster", "export")
    del wanted["resources"]["old"]
    wanted["groups"]["shop"] = {"Description": "wrong"}
    wanted["resources"]["added"] = program("shop", "added", PersistentState=0)
    apply(n1, wanted, "--confirm", "10s")
    n1.cli("--yes", "resource", "delete", "added")
    n1.cli("--yes", "group", "delete", "web")
    n1.cli("group", "create", "web")
    create_program(n1, "added", "shop")
    pid = wait_for("the new program runs", lambda: pid_of(pair, "added"))
    await_undo(n1)
    assert exported(n1)["groups"] == {"shop": {"Dependencies": ["web"], "Description": "good"}, "web": {}}
    assert pid_of(pair, "added") == pid and not stored(n1, "resources/old")


def test_the_undo_keeps_the_dependencies_of_a_rollback(pair):
    n1 = pair.nodes[0]
    n1.cli("group", "create", "web", "PersistentState=0")
    create_program(n1, "db", "web")
    create_program(n1, "app", "web", "Dependencies=db")
    update, before = last_update(n1), exported(n1)
    apply(n1, {"groups": {"web": {}}, "resources": {"app": program("web", "app")}}, "--confirm", "5s")
    n1.cli("--yes", "rollback", update)
    await_undo(n1)
    assert exported(n1) == before


def test_a_node_that_cannot_write_its_history_refuses_a_rollback(pair):
    n1, n2 = pair.nodes
    state = n2.folder / "state"
    n2.stop()
    n2.sh(f"cp -a {state} /srv/state; mount -t tmpfs -o size=8m tmpfs {state}; cp -a /srv/state/. {state}")
    n2.start()
    pair.wait_members(pair.nodes)
    n1.cli("group", "create", "web")
    update = describe(n2, "good")
    n2.sh(f"cat /dev/zero >{state}/filler || true")
    for number in range(20):
        describe(n2, f"wrong{number}")
    assert_exact_or_refused(n2, update, "good")


def test_an_old_version_does_not_revive_the_record_of_a_removed_path(pair):
    n1, n2 = pair.nodes
    start_shop_with_stale_standby(n1, n2, "/srv/first,/srv/shop")
    n1.cli("group", "offline", "shop")
    n1.cli("checkpoint", "remove", "shop", "/srv/shop")
    n1.cli("--yes", "checkpoint", "restore", "shop", "1")
    n1.cli("group", "online", "shop", "--node", "n2")
    n2.cli("checkpoint", "add", "shop", "/srv/shop")
    n1.cli("group", "move", "shop", "n1")
    assert saved_copies(n1, FILE) == ["good"]


def test_a_configuration_with_a_shared_path_causes_a_warning(pair):
    resources = {name: program("web", name, CheckpointFiles=[path]) for name, path in (("a", "/srv/shop/"), ("b", FILE))}
    assert f"'a' and 'b' both checkpoint {FILE}" in apply(pair.nodes[0], {"groups": {"web": {"PersistentState": 0}}, "resources": resources}).stdout


def test_two_whole_configurations_are_not_mixed(pair):
    empty = {"groups": {"web": {"PersistentState": 0}}}
    files = [write_configuration(node, empty | {"resources": {node.name: program("web", node.name)}}) for node in pair.nodes]
    for _ in range(10):
        assert at_once(*((node, ["--yes", "apply", file]) for node, file in zip(pair.nodes, files))) == [0, 0]
        (name,) = exported(pair.nodes[0])["resources"]
        pair.nodes[0].cli("--yes", "resource", "delete", name)
