"""Both nodes return to a disk snapshot, and with them a majority of the witnesses. Only the LUN has the later updates."""
import shutil

import pytest
from hfcluster import run, wait_for
from test_witnesses import local, shut_down, warning
from witnesses import WitnessCluster, set_witnesses, wait_until_current

pytestmark = pytest.mark.long

DISK = ("etc", "state", "state-witness")
HEAD_BYTES, LOG_OFFSET = 16384, (64 << 10) + (20 << 20)
DISCARDED = "only the LUN has this text"


@pytest.fixture
def reverted():
    """The nodes are off. Their snapshots have Number=1, and the LUN has Number=2."""
    with WitnessCluster(2, quorum="lun") as c:
        n1, n2 = c.nodes
        n1.cli("cluster", "set", "HeartbeatTimeoutMs=3000")
        set_witnesses(n1, *devices(c))
        n1.cli("db", "set", "apps/shop", "Number=1")
        shut_down(c)
        for node in c.nodes:
            node.witness.kill()
            for name in DISK:
                run("cp", "-a", "--sparse=always", node.folder / name, node.folder / f"{name}.snapshot")
        start(c)
        wait_until_current(n1, *devices(c))
        for count in range(12):  # These records lie further along the ring than those of the other history.
            n1.cli("db", "set", "apps/later", f"Text={DISCARDED * 1000}{count}")
        n1.cli("db", "set", "apps/shop", "Number=2")
        n1.cli("cluster", "maintenance")
        shut_down(c)
        for node in c.nodes:
            node.witness.kill()
            for name in DISK:
                shutil.rmtree(node.folder / name)
                (node.folder / f"{name}.snapshot").rename(node.folder / name)
        yield c, n1, n2


@pytest.fixture
def diverged(reverted):
    """The cluster has started without the LUN, and has more updates than the LUN."""
    c, n1, n2 = reverted
    data = data_of_lun(c)
    c.target.stop()
    start(c)
    for filler in range(40):
        n1.cli("db", "set", "apps/filler", f"Number={filler}")
    n1.cli("db", "set", "apps/shop", "Number=3")
    incarnations = [node["incarnation"] for node in n1.status()["nodes"]]
    c.target.start()
    for node in c.nodes:
        wait_for("the status reports the LUN", lambda: "has updates that the cluster lacks" in warning(node, "witness-lost"), 30)
    assert [node["incarnation"] for node in n1.status()["nodes"]] == incarnations
    assert data_of_lun(c) == data and number(n2) == 3
    return reverted


def devices(c):
    return "node:n1", "node:n2", c.target.url


def start(c):
    for node in c.nodes:
        node.start()
    c.wait_members(c.nodes, 60)


def start_until_refusal(c, word):
    """Stops holdfastd again, and leaves the witnesses running."""
    for node in c.nodes:
        node.start()
    reason = wait_for("a node names the command", lambda: next(
        (text for node in c.nodes if "holdfast quorum rebuild" in (text := node.status()["phase_reason"])), ""), 60)
    assert word in reason and not any(node.is_member() for node in c.nodes)
    for node in c.nodes:
        node.stop()


def number(node):
    return int(node.cli("db", "get", "apps/shop").stdout.split()[-1])


def data_of_lun(c):
    return hash(c.target.image.read_bytes()[HEAD_BYTES:])


def test_the_nodes_wait_for_the_lun_and_continue_from_it(reverted):
    c, n1, n2 = reverted
    c.target.freeze()
    for node in c.nodes:
        node.start()
    wait_for("n1 waits for the LUN", lambda: c.target.url in n1.status()["phase_reason"], 30, 0.1)
    c.target.thaw()
    c.wait_members(c.nodes, 60)
    wait_until_current(n1, *devices(c))
    assert (number(n1), number(n2)) == (2, 2)


def test_the_nodes_refuse_to_start_before_the_mark_of_a_damaged_lun(reverted):
    c, n1, n2 = reverted
    with open(c.target.image, "r+b") as image:
        image.seek(HEAD_BYTES)
        image.write(bytes(30 << 20))
    start_until_refusal(c, "damaged")
    assert "damaged" in local(n1, "quorum", "rebuild", "--from-witness", c.target.url, check=False).stderr
    local(n1, "quorum", "rebuild")
    start(c)
    assert number(n2) == 1


def test_a_late_lun_keeps_its_updates_for_a_rebuild(diverged):
    c, n1, n2 = diverged
    shut_down(c)
    start(c)
    assert [witness["diverged"] for witness in n2.status()["quorum"]["witnesses"]] == [False, False, True]
    shut_down(c)
    assert "the witnesses are" in local(n1, "quorum", "rebuild", "--from-witness", "node:n9", check=False).stderr
    local(n1, "quorum", "rebuild", "--from-witness", c.target.url)
    start(c)
    set_witnesses(n1, *devices(c))
    assert number(n2) == 2 and n2.status()["maintenance"]


def test_a_rebuild_ignores_a_late_lun_unless_it_is_named(diverged):
    c, n1, n2 = diverged
    shut_down(c)
    local(n1, "quorum", "rebuild")
    start(c)
    assert number(n2) == 3


def test_only_force_formats_a_late_lun(diverged):
    c, n1, n2 = diverged
    refused = local(n1, "quorum", "set", *devices(c), check=False)
    assert refused.returncode == 1 and "--force" in refused.stderr
    local(n1, "quorum", "set", *devices(c), "--force")
    wait_until_current(n1, *devices(c))
    assert number(n2) == 3
    assert DISCARDED.encode() not in c.target.image.read_bytes()[LOG_OFFSET:], "a later start could apply the discarded updates"


@pytest.mark.parametrize("choice", ["node:n1", "the replica", "the LUN"])
def test_the_nodes_refuse_to_choose_between_two_histories(reverted, choice):
    c, n1, n2 = reverted
    c.target.stop()
    start(c)
    n1.cli("db", "set", "apps/shop", "Number=3")
    n1.cli("node", "pause", "n2")
    shut_down(c)
    c.target.start()
    start_until_refusal(c, "--from-witness")
    source = [] if choice == "the replica" else ["--from-witness", c.target.url if choice == "the LUN" else choice]
    local(n1, "quorum", "rebuild", *source, "--device", c.target.url)
    start(c)
    assert number(n2) == (2 if choice == "the LUN" else 3)
    assert n2.status()["nodes"][1]["state_text"] == "Paused"


def test_nodes_whose_witnesses_are_empty_name_the_rebuild(reverted):
    c, n1, n2 = reverted
    for node in c.nodes:
        node.witness.lose_file()
    start_until_refusal(c, "no majority of the witnesses has its data")
    local(n1, "quorum", "rebuild")
    start(c)
    assert number(n2) == 2
