"""holdfast-witness and its client, mostly as the only witness, so that no majority can hide a fault."""
import json
import shutil
import subprocess
import time

import pytest

from hfcluster import BUILD, PATIENCE, Node, run, wait_for
from witnesses import PORT, WitnessCluster


def local(node: Node, *argv: str, check: bool = True) -> subprocess.CompletedProcess:
    return node.cli("--config", str(node.config), *argv, check=check)


def commits(node: Node) -> None:
    wait_for("an update commits", lambda: node.cli("db", "set", "apps/shop", f"At={time.time_ns()}"), 40)


def incarnations(node: Node) -> list:
    return [member["incarnation"] for member in node.status()["nodes"]]


def listens(node: Node) -> bool:
    return bool(node.sh(f"ss -Hltn sport = {PORT}"))


def create(node: Node, quorum: str) -> subprocess.CompletedProcess:
    return node.cli("cluster", "create", "--name", "test", "--node", node.name, "--address", f"a={node.address['a']}", "--quorum", quorum,
                    "--dir", str(node.folder / "etc"), "--state-dir", str(node.folder / "state"), "--no-start", check=False)


def test_a_node_witness_outlives_holdfastd_and_its_first_network():
    with WitnessCluster(2) as c:
        first, second = c.nodes
        assert listens(first) and not listens(second)
        first.kill_service()
        c.wait_members([second])
        before = incarnations(second)
        for net in "ab":
            first.block(second, nets=[net])
            commits(second)
            first.unblock()
        first.witness.kill()
        first.witness.start()
        commits(second)
        assert incarnations(second) == before
        local(second, "quorum", "verify")


def test_an_outside_witness_serves_a_failover_and_refuses_an_evicted_node():
    with WitnessCluster(2, quorum="outside") as c:
        (first, second), [witness] = c.nodes, c.outside
        first.cli("db", "set", "apps/shop", "Kept=before")
        first.kill_all()
        c.wait_members([second])
        assert "before" in second.cli("db", "get", "apps/shop").stdout
        local(first, "quorum", "verify")
        second.cli("node", "evict", "n1", "--yes", "--force")
        wait_for("the witness refuses n1", lambda: "revoked" in local(first, "quorum", "verify", check=False).stderr)
        commits(second)
        second.stop()
        local(second, "cluster", "destroy", "--wipe-quorum", "--yes")
        assert not list(witness.directory.glob("*/data"))


def test_a_failed_create_can_be_repeated_and_destroy_deletes_the_witness():
    with WitnessCluster(1, start=False) as c:
        [node] = c.nodes
        assert "node:n1" in create(node, "node:n2").stderr
        assert "holdfast-witness" in create(node, "node:n1").stderr
        node.witness.directory.mkdir()
        small = 'mount -t tmpfs -o size=8m none "$1" && exec "$0" --dir "$1"'
        node.start_journal()  # gives the node its own mounts
        node.witness.process = subprocess.Popen([*node.inside, "sh", "-c", small, BUILD / "bin/holdfast-witness", node.witness.directory])
        wait_for("the witness answers", lambda: node.witness.cli("list"))
        assert "No space left" in create(node, "node:n1").stderr
        node.exec("mount", "-o", "remount,size=200m", str(node.witness.directory))
        assert create(node, "node:n1").returncode == 0
        assert len(json.loads(node.witness.cli("list", "--json").stdout)["clusters"]) == 1
        node.localise()
        local(node, "cluster", "destroy", "--yes")
        assert node.sh(f"ls {node.witness.directory}").split() == ["witness.key", "witness.sock"]


@pytest.mark.parametrize("compression", [False, True])
def test_a_new_file_on_btrfs_has_no_copy_on_write(compression):
    with WitnessCluster(1, start=False) as c:
        [node] = c.nodes
        image, directory = c.folder / "btrfs", str(node.witness.directory)
        run("truncate", "--size=400M", str(image))
        run("mkfs.btrfs", "-q", str(image))
        node.witness.directory.mkdir()
        node.start_journal()  # gives the node its own mounts
        if (mounted := node.exec("mount", "-o", "loop", str(image), directory, check=False)).returncode != 0:
            pytest.skip(f"Cannot mount Btrfs: {mounted.stderr}")
        if compression:
            node.exec("chattr", "+c", directory)
        node.witness.start()
        assert create(node, "node:n1").returncode == 0
        assert "No_COW" in node.sh(f"lsattr -l {directory}/*/data")


def test_a_witness_without_root_keeps_clusters_apart():
    with WitnessCluster(2, start=False) as c:
        (first, second), witness = c.nodes, c.add_outside()
        witness.kill()
        c.folder.chmod(0o711)
        run("chown", "-R", "65534", str(witness.host.folder))
        program = shutil.copy(BUILD / "bin/holdfast-witness", witness.host.folder)
        witness.process = subprocess.Popen([*witness.host.inside, "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", program,
                                            "--dir", witness.directory])
        token = wait_for("the witness answers", witness.token)
        assert create(first, token).returncode == 0
        assert "already used" in create(second, token).stderr
        assert create(second, witness.token()).returncode == 0
        [removed] = [path.parent.name for path in witness.directory.glob("*/data") if path.parent.name in second.config.read_text()]
        witness.cli("remove", removed, "--yes")
        assert local(second, "quorum", "verify", check=False).returncode != 0
        local(first, "quorum", "verify")

        witness.lose_file()
        assert "superblock" in local(first, "quorum", "verify", check=False).stderr
        witness.kill()
        (witness.directory / "witness.key").unlink()
        witness.start()
        assert "another key" in local(first, "quorum", "verify", check=False).stderr


IDLE_CLIENTS = """
import socket, subprocess, sys
clients = [socket.create_connection((sys.argv[1], int(sys.argv[2])), 30) for _ in range(300)]
subprocess.run(sys.argv[3:], check=True)
assert all(client.recv(1) == b"" for client in clients)
"""


@pytest.mark.long
def test_idle_clients_and_a_frozen_witness_block_no_command():
    with WitnessCluster(1, quorum="outside") as c:
        [node], [witness] = c.nodes, c.outside
        epoch = node.status()["epoch"]
        node.exec("/usr/bin/python3", "-c", IDLE_CLIENTS, witness.address, str(PORT), str(BUILD / "bin/holdfast"), "--config", str(node.config),
                  "quorum", "verify")
        assert node.status()["epoch"] == epoch
        witness.freeze()
        begun = time.monotonic()
        assert witness.device in local(node, "quorum", "verify", check=False).stderr
        assert time.monotonic() - begun < 15 * PATIENCE
        witness.thaw()
        commits(node)


@pytest.mark.long
def test_a_node_witness_follows_new_addresses():
    with WitnessCluster(2) as c:
        first, second = c.nodes
        first.cli("network", "add", "san", *(f"{node.name}={node.address['san']}" for node in c.nodes))
        for net in "ab":
            first.cli("network", "remove", net, "--yes")
            first.port(net, False)
        first.kill_service()
        c.wait_members([second])
        commits(second)
        second.stop()
        second.start()
        commits(second)


@pytest.mark.long
def test_a_ca_replacement_waits_for_every_witness():
    with WitnessCluster(2, outside=1) as c:
        (first, second), [witness] = c.nodes, c.outside
        first.cli("quorum", "set", "node:n1", "node:n2", witness.device, "--yes")
        old = c.folder / "old.toml"
        shutil.copytree(first.folder / "etc/tls", c.folder / "etc/tls")
        old.write_text(first.config.read_text().replace(str(first.folder), str(c.folder)))
        before = incarnations(first)
        witness.kill()
        local(first, "--wait", "0", "cluster", "authority", "--replace", "--yes")
        wait_for("the status names the witness", lambda: f"waits for witness {witness.device}" in first.cli("status").stdout, 30, every=1)
        witness.start()
        wait_for("the CA is replaced", lambda: not first.json("cluster", "authority")["replacing"], 120, every=1)
        verify = ("--config", str(old), "quorum", "verify", "--device", witness.device)
        refusal = f"{witness.device}: the certificate was not issued"
        wait_for("the old CA is refused", lambda: refusal in first.cli(*verify, check=False).stderr, 30)
        commits(first)
        assert incarnations(first) == before
        for node in c.nodes:
            local(node, "quorum", "verify")
        first.power_loss()
        commits(second)


@pytest.mark.long
def test_two_luns_of_one_target_join_with_a_login_and_reach_a_new_node():
    with WitnessCluster(1, target=True) as c:
        [first] = c.nodes
        luns = [c.target.url, c.target.add_lun(2, 32)]
        c.target.adm("--op", "new", "--mode", "account", "--user", "shop", "--password", "correct-horse")
        c.target.adm("--op", "bind", "--mode", "account", "--tid", "1", "--user", "shop")
        first.stop()
        first.config.write_text(first.config.read_text().replace("[quorum]", '[quorum]\ncredentials = "shop%correct-horse"'))
        first.start()
        c.wait_members([first])
        first.cli("quorum", "set", "node:n1", *luns, "--yes")
        c.nodes.append(second := c.node_type(c, 2))
        c.join(second)
        assert all(lun in second.config.read_text() for lun in luns)
        c.wait_members(c.nodes)
        first.power_loss()
        commits(second)
        assert "correct-horse" not in first.log.read_text() + second.log.read_text() + json.dumps(second.status())


@pytest.mark.long
def test_a_new_node_needs_no_removed_witness_and_a_stop_waits_for_no_frozen_witness():
    with WitnessCluster(1, outside=5) as c:
        [first] = c.nodes
        first.cli("quorum", "set", *(witness.device for witness in c.outside), "--yes")
        c.nodes.append(second := c.node_type(c, 2))
        c.join(second)
        assert "node:n1" not in second.config.read_text()
        c.wait_members(c.nodes)
        for witness in c.outside[:2]:
            witness.freeze()
        first.stop(timeout=7)
        commits(second)


@pytest.mark.long
def test_the_survivor_of_two_machines_names_the_node_with_the_witness_and_no_lun():
    with WitnessCluster(2) as c:
        first, second = c.nodes
        assert "third machine" in first.cli("--yes", "quorum", "set", "node:n1", "node:n2", check=False).stderr
        first.cli("cluster", "set", "QuorumStallMaxMs=8000")
        first.start_app()
        first.stop()
        first.power_loss()
        shown = []

        def has_left() -> bool:
            for argv in (["status"], ["quorum", "status"], ["db", "set", "apps/shop", "At=1"]):
                done = local(second, *argv, check=False)
                shown.append(done.stdout + done.stderr)
            return "no member answers" in shown[-3]

        wait_for("n2 waits for the quorum", has_left, 60, 1)
        assert "node 'n1', which has the only witness" in shown[-3]
        assert not [line for line in "".join(shown).splitlines() + second.log.read_text().splitlines() if "LUN" in line or "array" in line]
