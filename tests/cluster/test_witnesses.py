"""A quorum on several witnesses survives any single failure, and the commands keep its majority."""
from __future__ import annotations

import concurrent.futures
import contextlib
import json
import shlex
import threading
import time
from collections.abc import Iterator

import pytest
from hfcluster import NETS, Node, Prober, boot_now, wait_for
from machines import Machines
from scenario import PORT, holders, make_group, online_on
from witnesses import WitnessCluster, set_witnesses, wait_until_current, witness_states

THREE_NODES = ("node:n1", "node:n2", "node:n3")


@contextlib.contextmanager
def web(c: WitnessCluster) -> Iterator[Prober]:
    """Starts the group `web` and a client. Fails if its address is ever on two nodes."""
    c.nodes[0].cli("cluster", "set", "QuarantineThreshold=0", "ClusterGroupWaitDelay=3")
    address, done = make_group(c, "web", 100), threading.Event()

    def watch() -> None:
        while not done.wait(0.2):
            # The nodes are read one after the other, so a single reading can span a move.
            assert len(holders(c, address)) < 2 or len(holders(c, address)) < 2, "the address is on two nodes"

    client = Prober(c, address, PORT, 0.05)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        watcher = pool.submit(watch)
        try:
            wait_until_served(client)
            yield client
        finally:
            done.set()
            client.stop()
        watcher.result()


def wait_until_served(client: Prober) -> None:
    since = boot_now()
    wait_for("the client is served", lambda: client.first_answer_after(since), 60, 0.2)


@contextlib.contextmanager
def without_outage(client: Prober) -> Iterator[None]:
    wait_until_served(client)
    since = boot_now()
    yield
    wait_until_served(client)
    assert client.longest_outage(since) < 2


def move_web(c: WitnessCluster, node: Node) -> None:
    if online_on(c, "web", node, 60) != node.name:
        node.cli("group", "move", "web", node.name)


def warning(node: Node, code: str) -> str:
    return wait_for(f"the warning {code}", lambda: next((w["text"] for w in node.status()["warning_details"] if w["code"] == code), ""), 30, 0.2)


def follow_advice(node: Node, text: str) -> None:
    """Runs the `quorum set` command that a message recommends."""
    set_witnesses(node, *shlex.split(text.partition("holdfast quorum set ")[2].splitlines()[0]))


def local(node: Node, *argv: str, check: bool = True):
    return node.cli("--config", str(node.config), "--yes", *argv, check=check)


def shut_down(c: WitnessCluster) -> None:
    c.nodes[0].cli("cluster", "shutdown", "--yes")
    for node in c.nodes:
        node.process.wait(60)
        node.process = None


def test_two_nodes_survive_the_death_of_their_lun():
    with WitnessCluster(2, quorum="lun") as c, web(c) as client:
        n1, n2 = c.nodes
        unconfirmed = n1.cli("quorum", "set", "node:n1", "node:n2", c.target.url, check=False)
        assert unconfirmed.returncode == 2 and "trusted" in unconfirmed.stdout and not witness_states(n1), unconfirmed
        with without_outage(client):
            set_witnesses(n1, "node:n1", "node:n2", c.target.url)
            c.target.remove_lun(1)
            assert c.target.url in warning(n2, "witness-failed")
            n2.cli("db", "set", "apps/shop", "Written=without the LUN")
        assert n1.status()["quorum"]["spare_witnesses"] == 0
        wait_for("the preview shows the loss", lambda: [move["to"] for move in n1.json("whatif", "--fail", "n2")["moves"]] == [""])
        for command in ("node", "stop", "n2"), ("cluster", "destroy"):
            refused = local(n1, *command, check=False)
            assert refused.returncode == 1 and "witness" in refused.stderr, refused
        for node in n2, n1:
            move_web(c, node)
        with without_outage(client):
            new = c.target.add_lun(2, 64)
            local(n2, "quorum", "replace", new, "--old", c.target.url)
            wait_until_current(n2, "node:n1", "node:n2", new)
        n1.power_loss()
        wait_until_served(client)
        assert n2.json("db", "get", "apps/shop")["Written"] == "without the LUN"


def test_three_nodes_without_storage_survive_each_power_cut():
    with WitnessCluster(3) as c, web(c) as client:
        assert "witness" in c.nodes[1].cli("node", "stop", "n1", check=False).stderr
        follow_advice(c.nodes[0], warning(c.nodes[0], "witnesses-shared"))
        for node in c.nodes:
            move_web(c, node)
            node.power_loss()
            wait_until_served(client)
            node.power_on()
            c.wait_members(c.nodes, 60)
            wait_until_current(node, *THREE_NODES)


@pytest.mark.long
def test_the_array_pauses_while_a_node_is_off():
    with WitnessCluster(3, quorum="lun") as c, web(c) as client:
        n1, n2, n3 = c.nodes
        n1.cli("resource", "create", "disk", "--group", "web", "--type", "physical-disk", f"Device={c.target.add_lun(2, 16)}")
        n1.cli("group", "online", "web")
        follow_advice(n1, local(n1, "cluster", "check", check=False).stdout)
        n1.cli("node", "stop", "n3")
        n3.power_loss()
        c.wait_members([n1, n2])
        time.sleep(11)  # The failure of a newer disk would not affect its group.
        with without_outage(client):
            c.target.freeze()
            time.sleep(30)
            n2.cli("db", "set", "apps/shop", "Written=during the pause")
            c.target.thaw()


@pytest.mark.long
def test_two_rooms_lose_each_site_and_each_link():
    with WitnessCluster(2, outside=1) as c, web(c) as client:
        n1, n2 = c.nodes
        [third] = c.outside
        devices = "node:n1", "node:n2", third.device
        set_witnesses(n1, *devices)

        def split_rooms() -> None:
            n1.block(n2, nets=NETS)
            n2.block(n1, nets=NETS)

        def repair() -> None:
            c.heal()
            third.reconnect()
            c.wait_members(c.nodes, 60)
            wait_until_current(n1, *devices)
            wait_until_served(client)

        for room, other, link_is_late in (n1, n2, 40), (n2, n1, 0):
            move_web(c, room)
            room.power_loss()
            wait_until_served(client)
            other.cli("db", "set", "apps/shop", f"Written=on {other.name}")
            with without_outage(client):
                split_rooms()
                room.power_on()
                time.sleep(link_is_late)
                repair()
            assert room.json("db", "get", "apps/shop")["Written"] == f"on {other.name}"

            with without_outage(client):
                third.cut_off(other)
                warning(room, "witness-failed")
                other.cli("db", "set", "apps/shop", "Written=without a link")
                repair()

            split_rooms()
            wait_for("one room is left", lambda: sorted(node.is_member() for node in c.nodes) == [False, True], 30, 0.5)
            time.sleep(5)
            wait_until_served(client)
            repair()

        with without_outage(client):
            third.power_loss()
            time.sleep(25)  # longer than QuorumStallMaxMs
            n2.cli("db", "set", "apps/shop", "Written=without the third site")
            third.power_on()
            repair()


@pytest.mark.long
def test_a_replaced_node_gets_its_witness_back():
    with WitnessCluster(3) as c, web(c) as client:
        n1, n2, n3 = c.nodes
        set_witnesses(n1, *THREE_NODES)
        n3.stop()
        c.wait_members([n1, n2])
        n1.cli("--yes", "node", "evict", "n3")
        local(n3, "cluster", "destroy")
        n3.witness.kill()
        c.join(n3)
        c.wait_members(c.nodes)
        follow_advice(n1, warning(n1, "witness-lost"))
        move_web(c, n1)
        n1.power_loss()
        wait_until_served(client)


@pytest.mark.long
def test_a_patch_run_keeps_the_majority():
    with WitnessCluster(3) as c, Machines(c) as machines:
        n1, n2, n3 = c.nodes
        set_witnesses(n1, *THREE_NODES)
        n3.witness.kill()
        warning(n1, "witness-failed")
        refused = machines.holdfast(n1, "--yes", "cluster", "patch", "--reboot", "--", "true")
        assert refused.returncode == 1 and "witness" in refused.stderr and not machines.boots, refused
        assert machines.holdfast(n1, "cluster", "patch", "--force", "--dry-run", "--", "true").returncode == 0
        n3.witness.start()
        wait_until_current(n1, *THREE_NODES)
        done = machines.holdfast(n1, "--yes", "cluster", "patch", "--reboot", "--", "sh", "-c", 'holdfast --json quorum status >"$HERE/seen"')
        assert done.returncode == 0 and machines.boots == ["n2", "n3"], done
        assert [json.loads((node.folder / "seen").read_text())["spare_witnesses"] for node in (n2, n3, n1)] == [1, 1, 1]


@pytest.mark.long
def test_one_node_of_three_runs_only_after_a_rebuild():
    with WitnessCluster(3) as c, web(c) as client:
        n1, n2, n3 = c.nodes
        set_witnesses(n1, *THREE_NODES)
        n3.stop()
        assert "in use" in local(n3, "quorum", "rebuild", "--device", "node:n3", check=False).stderr
        for node, good in (n1, [False, True, True]), (n2, [False, False, True]):
            node.power_loss()
            verified = local(n3, "quorum", "verify", "--json", check=False)
            assert [witness["good"] for witness in json.loads(verified.stdout)["witnesses"]] == good
            assert verified.returncode == (0 if sum(good) > 1 else 1)
        assert "second cluster" in local(n3, "quorum", "rebuild", "--device", "node:n3").stderr
        n3.start()
        wait_until_served(client)
        for node in n1, n2:
            node.power_on()
            wait_for("the node joins", node.is_member, 60)
        c.wait_members(c.nodes, 60)
        set_witnesses(n3, *THREE_NODES)


@pytest.mark.long
def test_a_rebuild_takes_the_files_and_redirects_the_old_witnesses():
    with WitnessCluster(2, quorum="lun", journals=True) as c:
        n1, n2 = c.nodes
        set_witnesses(n1, "node:n1", "node:n2", c.target.url)
        n1.sh("echo kept >/srv/settings")
        n1.start_app("CheckpointFiles=/srv/settings", "PossibleOwners=n1")
        wait_for("the file is stored", lambda: n1.json("checkpoint", "list")[0]["versions"])
        shut_down(c)
        new = c.target.add_lun(2, 64)
        assert json.loads(local(n1, "quorum", "rebuild", "--device", new, "--json").stdout)["files_lost"] == []
        n2.start()  # Its configuration names only the old witnesses.
        assert c.wait_members([n2], 60)["quorum"]["device"] == new
        n1.start()
        c.wait_members(c.nodes, 60)
        n1.cli("group", "offline", "app")
        n1.cli("resource", "set", "app", "PossibleOwners=n1,n2")
        n1.cli("group", "online", "app", "--node", "n2")
        assert n2.sh("cat /srv/settings") == "kept"
        set_witnesses(n1, "node:n1", "node:n2", c.target.url)


@pytest.mark.long
def test_a_restore_keeps_the_set_and_destroy_wipes_it():
    with WitnessCluster(2, quorum="lun", outside=1) as c:
        n1, n2 = c.nodes
        backup, exported, sequence = str(c.folder / "backup"), n1.json("cluster", "export"), n1.status()["quorum"]["last_sequence"]
        n1.cli("backup", "create", backup)
        devices = "node:n2", c.target.url, c.outside[0].device
        set_witnesses(n1, *devices)
        assert local(n1, "disk", "release", c.target.url, check=False).returncode == 1
        for command in ("backup", "restore", backup), ("rollback", str(sequence)):
            n1.cli("group", "create", "later", "PersistentState=0")
            local(n1, *command)
            assert n1.json("cluster", "export") == exported
            assert sorted(n1.json("db", "get", "cluster")["Witnesses"]) == sorted(devices)
        shut_down(c)
        local(n2, "cluster", "destroy")
        c.outside[0].kill()
        assert local(n1, "cluster", "destroy", "--wipe-quorum", check=False).returncode == 1
        c.outside[0].start()
        local(n1, "cluster", "destroy", "--wipe-quorum")
        assert not any(c.target.image.read_bytes()[:8192]) and not list(c.outside[0].directory.glob("*/data"))
