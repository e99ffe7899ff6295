"""The guards and repairs of a witness set, with broken paths and damaged or moved witnesses."""
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from hfcluster import ip_in, run, wait_for
from nvme_nodes import DATA, NvmeCluster
from test_witnesses import THREE_NODES, local, shut_down, warning
from witnesses import Witness, WitnessCluster, set_witnesses, wait_until_current

pytestmark = pytest.mark.long


@pytest.fixture
def rooms():
    with WitnessCluster(2, outside=1) as c:
        set_witnesses(c.nodes[0], "node:n1", "node:n2", c.outside[0].device)
        yield c, *c.nodes, c.outside[0]


@pytest.fixture
def trio():
    with WitnessCluster(3) as c:
        set_witnesses(c.nodes[0], *THREE_NODES)
        yield c, *c.nodes


def overwrite(witness, offset, size):
    with open(witness.file, "r+b") as file:
        file.seek(offset)
        file.write(bytes(size))


def test_a_node_stays_if_the_other_node_lacks_a_path(rooms):
    _, n1, n2, outside = rooms
    outside.cut_off(n2)
    wait_for("the preview warns", lambda: "majority" in local(n1, "whatif", "--fail", "n1", check=False).stdout, 30)
    assert "no majority without node 'n1'" in local(n2, "node", "stop", "n1", check=False).stderr
    assert "needs the witness" in local(n2, "node", "evict", "n1", "--force", check=False).stderr


def test_a_witness_url_with_the_address_of_a_node_protects_that_node():
    with WitnessCluster(2, quorum="lun") as c:
        n1, n2 = c.nodes
        made = json.loads(n2.witness.cli("token", "--address", n2.address["a"], "--json").stdout)
        refused = local(n1, "quorum", "set", made["token"], check=False).stderr
        assert "witness join" in refused and made["token"] not in refused
        local(n1, "witness", "join", made["token"])
        assert "trusted" in local(n1, "quorum", "replace", made["device"]).stdout
        assert "needs the witness" in local(n1, "node", "stop", "n2", check=False).stderr


def test_a_rebuild_keeps_a_log_that_is_newer_than_the_replica(trio):
    c, n1, n2, n3 = trio
    n3.stop()
    c.wait_members([n1, n2])
    n2.power_loss()
    c.wait_members([n1])
    n1.cli("db", "set", "apps/shop", "A=late")
    n1.power_loss()
    assert "every node" not in local(n3, "quorum", "rebuild", "--device", "node:n3").stdout
    n3.start()
    c.wait_members([n3])
    assert "late" in n3.cli("db", "get", "apps/shop").stdout


def test_the_same_set_repairs_a_damaged_log(trio):
    _, n1, _, n3 = trio
    overwrite(n3.witness, 16384, 30 << 20)
    assert "unusable" in local(n1, "quorum", "verify").stdout
    set_witnesses(n1, *THREE_NODES)
    assert "nothing is damaged" in local(n1, "quorum", "verify").stdout


def damage_files(*nodes):
    for node in nodes:
        overwrite(node.witness, len(node.witness.file.read_bytes()[:127 << 20].rstrip(b"\0")) - 16, 16)


@pytest.fixture
def with_files():
    with WitnessCluster(3, journals=True) as c:
        first = c.nodes[0]
        first.sh("echo kept >/srv/settings")
        first.start_app("CheckpointFiles=/srv/settings", "PossibleOwners=n1")
        wait_for("the file is stored", lambda: first.json("checkpoint", "list")[0]["versions"])
        set_witnesses(first, *THREE_NODES)
        yield c.nodes


def test_a_smaller_set_keeps_the_only_valid_copy_of_a_file(with_files):
    n1, n2, _ = with_files
    damage_files(n1, n2)
    assert "files of" in local(n1, "quorum", "verify", check=False).stdout
    set_witnesses(n1, "node:n2")
    assert "nothing is damaged" in local(n1, "quorum", "verify").stdout


def test_a_repair_fails_for_a_file_without_a_valid_copy(with_files):
    n1 = with_files[0]
    damage_files(*with_files)
    assert "every witness" in local(n1, "quorum", "verify", check=False).stdout
    assert "damaged on all" in local(n1, "quorum", "set", *THREE_NODES, check=False).stderr


def test_the_first_file_witness_is_repaired():
    with WitnessCluster(1) as c:
        node = c.nodes[0]
        overwrite(node.witness, 16384, 30 << 20)
        assert local(node, "quorum", "verify", check=False).returncode != 0
        set_witnesses(node, "node:n1")
        assert "nothing is damaged" in local(node, "quorum", "verify").stdout


def test_a_single_lun_keeps_its_format_and_claims_no_repair():
    with WitnessCluster(1, quorum="lun") as c:
        assert "already" in local(c.nodes[0], "quorum", "set", c.target.url, check=False).stderr
        assert c.nodes[0].status()["quorum"]["witnesses"] == []


def test_a_blank_sole_witness_needs_a_rebuild():
    with WitnessCluster(1, outside=1) as c:
        set_witnesses(c.nodes[0], c.outside[0].device)
        c.outside[0].lose_file()
        wait_for("the status names the remedy", lambda: "quorum rebuild" in c.nodes[0].cli("status").stdout, 15, 0.3)


def test_two_namespaces_of_one_array_cause_a_warning():
    with NvmeCluster(1) as c:
        node, witness = c.nodes[0], Witness(c.nodes[0])
        witness.start()
        local(node, "disk", "reserve", "--quorum", DATA)
        local(node, "quorum", "set", node.status()["quorum"]["device"], DATA, "node:n1")
        wait_for("the status warns", lambda: "share an array" in node.cli("status").stdout)


def test_a_witness_without_superblocks_is_formatted(rooms):
    _, n1, _, outside = rooms
    overwrite(outside, 0, 8192)
    warning(n1, "witness-lost")
    set_witnesses(n1, "node:n1", "node:n2", outside.device)


def test_a_witness_with_a_new_address_replaces_itself(rooms):
    c, n1, _, outside = rooms
    old, outside.address = outside.device, "10.99.3.210"
    ip_in(outside.host.ns, "addr", "flush", "dev", "san")
    ip_in(outside.host.ns, "addr", "add", outside.address + "/24", "dev", "san")
    wait_for("the witness has failed", lambda: "FailedWitnesses" in n1.cli("db", "get", "cluster").stdout, 30)
    new = outside.enroll(n1)
    local(n1, "quorum", "replace", new, "--old", old)
    wait_until_current(n1, "node:n1", "node:n2", new)


def test_each_node_can_wipe_the_quorum(rooms):
    c = rooms[0]
    shut_down(c)
    assert [local(node, "cluster", "destroy", "--wipe-quorum", check=False).returncode for node in c.nodes] == [0, 0]


def test_a_rebuild_finds_the_set_that_its_node_has_missed():
    with WitnessCluster(3, quorum="lun", outside=1) as c:
        n1, n2, n3 = c.nodes
        n3.stop()
        c.wait_members([n1, n2])
        set_witnesses(n1, "node:n1", "node:n2", c.outside[0].device)
        n1.cli("db", "set", "apps/shop", "A=late")
        n2.stop()
        n1.stop()
        local(n3, "quorum", "rebuild")
        n1.start()
        assert c.wait_members([n1], 60)["quorum"]["witnesses"] == []
        assert "late" in n1.cli("db", "get", "apps/shop").stdout


def test_an_unreachable_witness_is_not_repaired_and_a_needed_witness_is_not_destroyed(rooms):
    c, n1, n2, outside = rooms
    outside.kill()
    warning(n1, "witness-failed")
    assert outside.device in local(n1, "quorum", "set", "node:n1", "node:n2", outside.device, check=False).stderr
    n2.stop()
    c.wait_members([n1])
    assert "needs the witness" in local(n2, "cluster", "destroy", check=False).stderr


def test_an_outside_witness_that_misses_the_first_timeout_is_added():
    with WitnessCluster(2, outside=1) as c, ThreadPoolExecutor() as pool:
        outside = c.outside[0]
        outside.freeze()
        added = pool.submit(set_witnesses, c.nodes[0], outside.device, "node:n1", "node:n2")
        wait_for("the quorum owner gives up a connection", lambda: outside.host.exec("ss", "-Htn", "state", "close-wait").stdout)
        outside.thaw()
        added.result()


def test_the_ca_is_replaced_without_the_witness_of_an_evicted_node(trio):
    c, n1, n2, n3 = trio
    n3.power_loss()
    c.wait_members([n1, n2])
    local(n1, "node", "evict", "n3")
    local(n1, "--wait", "60", "cluster", "authority", "--replace")
    assert "NextAuthority" not in n1.json("db", "get", "cluster")


def test_a_rebuild_refuses_a_node_name_in_the_wrong_case():
    with WitnessCluster(1) as c:
        c.nodes[0].stop()
        assert "'N1' does not exist" in local(c.nodes[0], "quorum", "rebuild", "--device", "node:N1", check=False).stderr


def test_the_space_for_files_is_shown_and_a_change_warns_before_it_shrinks():
    with WitnessCluster(2, quorum="lun", start=False) as c:
        run("truncate", "--size=512M", str(c.target.image))
        c.target.restart()
        c.form()
        n1 = c.nodes[0]
        local = ("--config", str(n1.config))
        assert "437 MiB for checkpointed files" in n1.cli("quorum", "status").stdout
        smaller = c.target.add_lun(2, 256)
        assert "shrinks from 437 MiB to 181 MiB" in n1.cli(*local, "quorum", "replace", smaller, "--yes").stderr
        devices = ("node:n1", "node:n2", smaller)
        assert "shrinks from 181 MiB to 53 MiB" in n1.cli(*local, "quorum", "set", *devices, "--yes").stderr
        for node in c.nodes:
            wait_for(f"{node.name} shows the space", lambda: node.status()["quorum"]["file_space_bytes"] >> 20 == 53)
        assert "shrinks" not in n1.cli(*local, "quorum", "set", *devices, "--yes").stderr


def test_a_deleted_lun_is_missing_and_counts_again_when_it_returns():
    with WitnessCluster(2, quorum="lun") as c:
        n1 = c.nodes[0]
        devices = ("node:n1", "node:n2", c.target.url)
        set_witnesses(n1, *devices)
        c.target.remove_lun(1)
        for node in c.nodes:
            wait_for("the LUN is missing", lambda: f"LUN of witness {c.target.url} is missing" in node.cli("status", check=False).stdout)
            wait_for("its path has failed", lambda: all(path["error"] for path in node.status()["quorum"]["paths"]))
        c.target.restart()
        wait_until_current(n1, *devices)


def test_the_ups_command_of_the_manual_lets_a_slow_service_stop():
    with WitnessCluster(3) as c, ThreadPoolExecutor() as pool:
        n1, n2, n3 = c.nodes
        set_witnesses(n1, *THREE_NODES)
        stopping, may_stop, stopped, script = (c.folder / name for name in ("stopping", "may-stop", "stopped", "slow.sh"))
        script.write_text(f"trap 'touch {stopping}; until [ -e {may_stop} ]; do sleep 0.1; done; touch {stopped}; exit' TERM\n"
                          "while :; do sleep 0.1; done\n")
        n1.cli("group", "create", "db", "PersistentState=0")
        n1.cli("resource", "create", "db", "--group", "db", "--type", "generic-program", f"CommandLine=/bin/sh {script}", "StopTimeout=60s")
        n1.cli("group", "online", "db", "--node", "n3")

        def on_alarm(node) -> None:
            node.cli("cluster", "shutdown", "--yes", "--wait", "300", check=False)
            node.stop()  # as systemd does before it stops the witness
            assert stopped.exists()
            node.power_loss()

        alarms = [pool.submit(on_alarm, n1)]
        wait_for("the service is stopping", stopping.exists)
        alarms.append(pool.submit(on_alarm, n2))
        time.sleep(3)  # In this time, neither node may stop.
        may_stop.touch()
        for alarm in alarms:
            alarm.result()
        on_alarm(n3)
        for node in c.nodes:
            node.power_on()
        wait_for("the service starts", lambda: c.group_online("db", n1), 60)
