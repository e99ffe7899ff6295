"""Checkpointed files belong to one resource and one path. A later resource or path with the same name inherits nothing."""
from __future__ import annotations

import itertools

import pytest
from hfcluster import BUILD, Cluster, Node, wait_for
from restoring import (apply, at_once, await_capture, create_program, delete_group, interrupt_restore, last_update, long, make_backup, pid_of,
                       restore, saved_copies, start_group, stored, versions)
from test_released import released  # noqa: F401

NUMBERS = itertools.count(1)


@pytest.fixture(scope="module")
def pair():
    with Cluster(2, journals=True) as cluster:
        yield cluster


class Shop:
    """The name of a group and its program, and a directory in which each node has its own file `conf`."""

    def __init__(self, cluster: Cluster) -> None:
        self.name = f"shop{next(NUMBERS)}"
        self.directory = f"/srv/{self.name}"
        self.file = f"{self.directory}/conf"
        for node, text in zip(cluster.nodes, ("good", "factory")):
            node.sh(f"mkdir {self.directory}; echo {text} >{self.file}")

    def start(self, node: Node, *more_paths: str) -> None:
        start_group(node, self.name, f"CheckpointFiles={','.join((self.directory, *more_paths))}")
        await_capture(node, self.name)

    def read(self, node: Node) -> str:
        return node.sh(f"cat {self.file}")

    def write(self, node: Node, text: str) -> None:
        node.sh(f"echo {text} >{self.file}")

    def move(self, node: Node) -> str:
        """Returns the content that the program finds there."""
        node.cli("group", "move", self.name, node.name)
        return self.read(node)


@pytest.fixture
def shop(pair):
    made, n1 = Shop(pair), pair.nodes[0]
    yield made
    for name in n1.json("cluster", "export").get("groups", {}):
        delete_group(n1, name)


@pytest.mark.parametrize("how", ["create", long("rollback")])
def test_a_recreated_resource_is_captured_at_its_first_start(pair, shop, how):
    n1, n2 = pair.nodes
    shop.start(n1)
    update = last_update(n1)
    n1.cli("resource", "offline", shop.name)
    n1.cli("resource", "delete", shop.name)
    if how == "rollback":
        n1.cli("--yes", "rollback", update)
    else:
        create_program(n1, shop.name, shop.name, f"CheckpointFiles={shop.directory}")
    await_capture(n1, shop.name)
    assert [shop.move(n2), shop.move(n1)] == ["good", "good"]
    assert [saved_copies(node, shop.file) for node in pair.nodes] == [[], ["factory"]]


@pytest.mark.parametrize("earlier", ["resource", long("path")])
def test_files_that_were_stored_earlier_get_a_saved_copy(pair, shop, earlier):
    n1, n2 = pair.nodes
    n1.sh(f"touch {shop.directory}.other")
    shop.start(n1, f"{shop.directory}.other")
    if earlier == "resource":
        delete_group(n1, shop.name)
        shop.start(n2)
    else:
        n1.cli("group", "offline", shop.name)
        n1.cli("checkpoint", "remove", shop.name, shop.directory)
        n1.cli("group", "online", shop.name, "--node", "n2")
        n2.cli("checkpoint", "add", shop.name, shop.directory)
    assert shop.move(n1) == "factory"
    assert saved_copies(n1, shop.file) == ["good"]


@pytest.mark.parametrize("others", [long("only path"), "one of two paths"])
@pytest.mark.parametrize("how", ["checkpoint remove", long("resource set"), long("apply"), long("db set")])
def test_a_removed_path_is_not_restored_from_an_earlier_version(pair, shop, how, others):
    n1, n2 = pair.nodes
    rest = [] if others == "only path" else [f"{shop.directory}.other"]
    n1.sh(f"echo other >{shop.directory}.other")
    shop.start(n1, *rest)
    n1.cli("group", "offline", shop.name)
    if how == "checkpoint remove":
        n1.cli("checkpoint", "remove", shop.name, shop.directory)
    elif how == "resource set":
        n1.cli("resource", "set", shop.name, f"CheckpointFiles={','.join(rest)}")
    elif how == "db set":
        n1.cli("db", "set", f"resources/{shop.name}", f"CheckpointFiles={','.join(rest)}", "--type", "list")
    else:
        wanted = n1.json("cluster", "export")
        wanted["resources"][shop.name]["CheckpointFiles"] = rest
        apply(n1, wanted)
    n2.sh(f"echo june >{shop.file}; touch {shop.directory}/new")
    n1.cli("checkpoint", "add", shop.name, shop.directory)
    n1.cli("group", "online", shop.name, "--node", "n2")
    assert n2.sh(f"cat {shop.file} {shop.directory}/new") == "june"
    assert all(n2.sh(f"cat {path}") == "other" for path in rest)
    await_capture(n2, shop.name)
    assert shop.move(n1) == "june" and saved_copies(n1, shop.file) == ["good"]


def test_a_running_resource_without_a_version_causes_a_warning(pair, shop):
    n1, n2 = pair.nodes

    def warnings() -> list[str]:
        return [text for text in n2.status()["warnings"] if shop.name in text and "no version" in text]

    start_group(n1, shop.name, f"CheckpointFiles={shop.directory}/later")
    wait_for("the warning", warnings, 5)
    assert n2.json("resource", "show", shop.name)["unsaved_files"]
    n1.sh(f"touch {shop.directory}/later")
    wait_for("the warning is gone", lambda: not warnings(), 15)
    assert versions(n1, shop.name)


def test_concurrent_path_changes_are_all_kept(pair, shop):
    n1 = pair.nodes[0]
    n1.cli("group", "create", shop.name, "PersistentState=0")
    create_program(n1, shop.name, shop.name)
    paths = [f"{shop.directory}/{number}" for number in range(6)]
    for _ in range(3):
        for verb, expected in ("add", paths), ("remove", []):
            assert not any(at_once(*((node, ["checkpoint", verb, shop.name, path]) for node, path in zip(itertools.cycle(pair.nodes), paths))))
            assert sorted(stored(n1, f"resources/{shop.name}").get("CheckpointFiles", [])) == expected


def test_two_resources_cannot_get_overlapping_paths_at_once(pair, shop):
    n1, n2 = pair.nodes
    n1.cli("group", "create", shop.name, "PersistentState=0")
    for name in "outer", "inner":
        create_program(n1, name, shop.name)
    for number in range(10):
        path = f"{shop.directory}/{number}"
        assert sorted(at_once((n1, ["checkpoint", "add", "outer", path]), (n2, ["checkpoint", "add", "inner", f"{path}/file"]))) == [0, 1]


def lose_and_partly_restore(pair: Cluster, shop: Shop) -> str:
    """Interrupts the restore of a deleted group, which also has the offline program `retired`. Returns the backup."""
    n1 = pair.nodes[0]
    shop.start(n1)
    n1.sh(f"touch {shop.directory}.retired")
    create_program(n1, "retired", shop.name, f"CheckpointFiles={shop.directory}.retired")
    await_capture(n1, "retired")
    n1.cli("resource", "offline", "retired")
    backup = make_backup(n1)
    delete_group(n1, shop.name)
    for node in pair.nodes:
        shop.write(node, "damaged")
    interrupt_restore(n1, backup, shop.name)
    for name in shop.name, "retired":
        assert stored(n1, f"resources/{name}").get("StartHolds") == ["files"] and not versions(n1, name) and not pid_of(pair, name)
    return backup


def test_a_repeated_restore_finishes_an_interrupted_restore(pair, shop):
    n1, n2 = pair.nodes
    restore(n2, lose_and_partly_restore(pair, shop))
    wait_for("the program runs", lambda: pid_of(pair, shop.name))
    assert shop.read(pair.node(pair.owner_of(shop.name, n1))) == "good"
    assert versions(n1, "retired") and not pid_of(pair, "retired") and stored(n1, "resources/retired")["PersistentState"] == 0
    assert not any("StartHolds" in stored(n1, f"resources/{name}") for name in (shop.name, "retired"))


@pytest.mark.long
def test_a_repeated_restore_keeps_the_decisions_of_an_administrator(pair, shop):
    n1 = pair.nodes[0]
    backup = lose_and_partly_restore(pair, shop)
    n1.cli("resource", "offline", shop.name)
    n1.cli("resource", "online", "retired")
    pid = pid_of(pair, "retired")
    restore(n1, backup)
    assert stored(n1, f"resources/{shop.name}")["PersistentState"] == 0
    assert pid and (pid_of(pair, "retired"), pid_of(pair, shop.name)) == (pid, None)
    n1.cli("resource", "online", shop.name)
    assert shop.read(pair.node(pair.owner_of(shop.name, n1))) == "good"


@pytest.mark.long
def test_files_of_a_release_survive_the_upgrade_without_needless_copies(released):  # noqa: F811
    """The versions of earlier releases have no lineage, so nodes save copies until they have stored or restored a newer version."""
    with Cluster(2, journals=True, builds={1: released, 2: released}) as cluster:
        n1, n2 = cluster.nodes
        shop, texts = Shop(cluster), (f"text{number}" for number in itertools.count())
        start_group(n1, shop.name, f"CheckpointFiles={shop.directory}")
        wait_for("the first version", lambda: versions(n1, shop.name))
        assert [shop.move(n2), shop.move(n1)] == ["good", "good"]

        def change_and_move() -> None:
            for _ in range(3):
                owner = cluster.node(wait_for("the group runs", lambda: cluster.group_online(shop.name, n1)))
                shop.write(owner, text := next(texts))
                assert shop.move(n2 if owner is n1 else n1) == text

        for node in n2, n1:
            cluster.upgrade(node, BUILD)
            change_and_move()
        copies = [saved_copies(node, shop.file) for node in cluster.nodes]
        n1.cli("cluster", "upgrade")
        change_and_move()
        assert [saved_copies(node, shop.file) for node in cluster.nodes] == copies
