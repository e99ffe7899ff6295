"""What released versions stored and wrote opens whole, and their nodes join this one's.

`released/` has a cluster stored by each release. The packages are too large for the repository: set HOLDFAST_RELEASED to a directory
that contains them (`holdfast_VERSION*.deb`), or to a single package.
"""
from __future__ import annotations

import json
import pathlib
import shutil

import pytest
from hfcluster import BUILD, Cluster, run, wait_for
from releases import find_package, unpack_as_build
from restoring import await_capture, start_group
from scenario import make_group, never_twice, online_on
from witnesses import WitnessCluster, set_witnesses, wait_until_current

STORED = sorted((pathlib.Path(__file__).parent / "released").glob("state-*.tar.xz"))
RELEASES = [path.name.removeprefix("state-").removesuffix(".tar.xz") for path in STORED]
BEFORE_0_4_0, SINCE_0_4_0 = RELEASES[:RELEASES.index("0.4.0")], RELEASES[RELEASES.index("0.4.0"):]


@pytest.fixture(params=RELEASES)
def stored(request, tmp_path):
    run("tar", "-C", str(tmp_path), "-xJf", str(STORED[RELEASES.index(request.param)]))
    return tmp_path


def start_stored(c: Cluster, stored: pathlib.Path) -> None:
    c.target.stop()
    shutil.copy(stored / "quorum.img", c.target.image)
    c.target.start()
    for node in c.nodes:
        shutil.copytree(stored / node.name, node.folder, dirs_exist_ok=True)
        node.localise()
        node.start()
    c.wait_members(c.nodes, 60)


def test_a_stored_cluster_opens_whole(stored):
    expected = json.loads((stored / "expected.json").read_text())
    with WitnessCluster(2, quorum="lun", start=False) if (stored / "n1/state-witness").exists() else Cluster(2, start=False) as c:
        start_stored(c, stored)
        n1, n2 = c.nodes
        for node in c.nodes:
            status = node.status()
            assert sorted(g["name"] for g in status["groups"]) == expected["groups"]
            assert sorted(r["name"] for r in status["resources"]) == expected["resources"]
            found, wanted = node.json("db", "export"), json.loads((stored / "db.json").read_text())
            assert {k: v for k, v in found.items() if k.startswith("apps")} == {k: v for k, v in wanted.items() if k.startswith("apps")}
        assert n1.json("cluster", "export") == json.loads((stored / "export.json").read_text())
        assert len(n1.json("log")) >= expected["log"]
        kept = n1.json("checkpoint", "list")
        assert kept == expected["checkpoints"]
        # Files that it wrote are read as well.
        for command in ["apply", str(stored / "export.toml")], ["backup", "restore", str(stored / "backup.holdfast")]:
            n2.cli("group", "offline", "mail")
            n2.cli("--yes", "group", "delete", "mail", "--force")
            n2.cli("--yes", *command)
            assert n1.json("cluster", "export") == json.loads((stored / "export.json").read_text()), command


@pytest.mark.long
@pytest.mark.parametrize("stored", BEFORE_0_4_0, indirect=True)
def test_a_stored_cluster_gains_witnesses(stored):
    with WitnessCluster(2, quorum="lun", start=False) as c:
        start_stored(c, stored)
        n1, n2 = c.nodes
        devices = "node:n1", "node:n2", c.target.url
        assert "cluster upgrade" in n1.cli("--yes", "quorum", "set", *devices, check=False).stderr
        for node in c.nodes:
            node.stop()
        assert "cluster upgrade" in n1.cli("--config", str(n1.config), "--yes", "quorum", "rebuild", "--device", "node:n1", check=False).stderr
        for node in c.nodes:
            node.start()
        c.wait_members(c.nodes, 60)
        n1.cli("cluster", "upgrade")
        set_witnesses(n1, *devices)
        assert n1.json("--config", str(n1.config), "quorum", "verify")["problems"] == []
        c.target.stop()
        for node in c.nodes:
            node.power_loss()
        for node in c.nodes:
            node.power_on()
        c.wait_members(c.nodes, 90)
        assert n2.json("cluster", "export") == json.loads((stored / "export.json").read_text())
        assert n2.json("checkpoint", "list") == json.loads((stored / "expected.json").read_text())["checkpoints"]


@pytest.mark.long
@pytest.mark.parametrize("stored", SINCE_0_4_0, indirect=True)
def test_stored_file_witnesses_form_the_cluster_without_the_lun(stored):
    with WitnessCluster(2, quorum="lun", start=False) as c:
        c.target.stop()
        for node in c.nodes:
            shutil.copytree(stored / node.name, node.folder, dirs_exist_ok=True)
            shutil.rmtree(node.folder / "state/checkpoint-records")
            (node.folder / "state/replica.db").unlink()  # Only the witnesses have the database now.
            node.localise()
            node.start()
        c.wait_members(c.nodes, 90)
        n1, n2 = c.nodes
        wait_for("the database is read", lambda: n2.json("cluster", "export") == json.loads((stored / "export.json").read_text()), 30)
        assert n2.json("checkpoint", "list") == json.loads((stored / "expected.json").read_text())["checkpoints"]
        n1.cli("cluster", "upgrade")


@pytest.fixture(params=RELEASES)
def released(request, tmp_path) -> pathlib.Path:
    """Programs of a release, laid out as a build."""
    package = find_package(request.param)
    if not package:
        pytest.skip(f"HOLDFAST_RELEASED has no package of {request.param}")
    return unpack_as_build(package, tmp_path)


@pytest.mark.long
def test_this_cli_reads_the_past_events_of_a_release(released):
    with Cluster(1, builds={1: released}) as c:
        (node,) = c.nodes
        for number in range(10):
            node.cli("group", "create", f"group{number}")
            assert f"group{number}" in node.exec(BUILD / "bin/holdfast", "--socket", node.socket, "events", "--json").stdout


@pytest.mark.long
@pytest.mark.parametrize("released", BEFORE_0_4_0, indirect=True)
def test_a_release_refuses_a_quorum_with_witnesses(released):
    with WitnessCluster(2, quorum="lun", builds={1: released, 2: released}) as c:
        n1 = c.nodes[0]
        old_config = n1.config.read_text()
        for node in c.nodes:
            c.upgrade(node, BUILD)
        n1.cli("cluster", "upgrade")
        set_witnesses(n1, "node:n1", "node:n2", c.target.url)
        for node in c.nodes:
            node.stop()
        before = c.target.image.read_bytes()
        n1.config.write_text(old_config)
        shutil.rmtree(n1.folder / "state")  # Only the LUN shows the upgrade now.
        n1.build = released
        n1.start()
        wait_for("the release refuses the LUN", lambda: "superblock" in n1.status()["phase_reason"], 30)
        n1.stop()
        assert c.target.image.read_bytes() == before


@pytest.mark.long
@pytest.mark.parametrize("released", SINCE_0_4_0, indirect=True)
def test_nodes_and_witnesses_of_two_releases_work_together(released):
    with WitnessCluster(3, builds={1: released, 2: released, 3: released}) as c:
        n1, n2, n3 = c.nodes
        devices = [node.witness.device for node in c.nodes]
        set_witnesses(n1, *devices)
        address = make_group(c, "web", 100)

        def lose(node, survivor) -> None:
            """The majority that remains needs both other witnesses."""
            online_on(c, "web", survivor)
            survivor.cli("group", "move", "web", node.name)
            node.power_loss()
            wait_for("the group fails over", lambda: c.group_online("web", survivor) not in (None, "", node.name), 60)
            never_twice(c, address)
            node.power_on()
            c.wait_members(c.nodes, 60)
            wait_until_current(survivor, *devices)

        # Each step replaces one more holdfastd or witness. The last step goes back to the release.
        for node, build, lost in (n1, BUILD, n3), (n2, BUILD, n1), (n3, BUILD, n2), (n1, released, n3):
            c.upgrade(node, build)
            wait_until_current(node, *devices)
            node.witness.kill()
            node.witness.start()
            wait_until_current(node, *devices)
            lose(lost, node)


def test_nodes_of_a_release_are_upgraded_one_by_one(released):
    with Cluster(3, builds={1: released, 2: released, 3: released}) as c:
        address = make_group(c, "web", 100)
        online_on(c, "web", c.nodes[0])
        for node in c.nodes:
            c.upgrade(node, BUILD)
            # To the new one and on to the next, each order given on another node.
            for turn, target in enumerate((node, *c.nodes)):
                c.nodes[turn % 3].cli("group", "move", "web", target.name, check=False, hold=False)  # it may be there
                wait_for("it is there", lambda: c.group_online("web", target) == target.name, 30)  # noqa: B023
                never_twice(c, address)
        complaints = "Cannot decode", "cannot be decoded, ignoring", "is damaged, ignoring"  # 0.1.0 and 0.2.0 use the last two.
        assert not [(node.name, text) for node in c.nodes for text in complaints if text in node.log.read_text()]
        c.nodes[1].cli("cluster", "upgrade")


@pytest.mark.long
def test_the_way_back_ends_with_the_cluster_upgrade(released):
    with Cluster(2, builds={1: released, 2: released}) as c:
        n1, n2 = c.nodes
        address = make_group(c, "web", 100)
        before = n1.json("cluster", "export")
        for turn, build in enumerate((BUILD, released, BUILD)):
            for node in c.nodes:
                c.upgrade(node, build)
                online_on(c, "web", node)
                node.cli("group", "move", "web", node.name)
                assert c.group_online("web", node) == node.name
                never_twice(c, address)
            n1.cli("db", "set", "apps/turns", f"Turn{turn}=done")
            if build == released:  # The old release must also form the cluster from the stored state.
                for node in c.nodes:
                    node.stop()
                for node in c.nodes:
                    node.start()
                c.wait_members(c.nodes, 60)
                assert n2.json("cluster", "export") == before
                assert n2.cli("db", "get", "apps/turns", "Turn0").stdout.strip() == "done"
        n1.cli("cluster", "upgrade")
        n2.stop()
        n2.build = released
        n2.start()
        wait_for("the release names the level", lambda: "level" in n2.status()["phase_reason"], 30)
        assert n1.is_member() and not n2.is_member()


@pytest.mark.long
@pytest.mark.parametrize("released", ["0.3.0"], indirect=True)
def test_an_acl_with_large_ids_reaches_the_next_node_after_an_upgrade(released):
    with Cluster(2, journals=True, builds={1: released, 2: released}) as c:
        n1, n2 = c.nodes
        before = n1.sh("echo x >/srv/f; setfacl -m u:3000000000:-,u:3000000001:- /srv/f; getfacl -cnp /srv/f")
        start_group(n1, "app", "CheckpointFiles=/srv/f")
        await_capture(n1, "app")
        n1.cli("group", "offline", "app")
        for node in n2, n1:
            c.upgrade(node, BUILD)
        n1.cli("group", "online", "app", "--node", "n1")
        n1.cli("group", "move", "app", "n2")
        assert [node.sh("getfacl -cnp /srv/f") for node in c.nodes] == [before, before]
        assert "Kept the local ACL of /srv/f" in n1.cli("events").stdout
