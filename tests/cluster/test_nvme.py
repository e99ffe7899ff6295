"""NVMe targets that make other choices than Linux, and targets that cannot fence."""
import json
import shutil
import subprocess
import threading

import pytest
from hfcluster import BUILD, wait_for
from nvme_nodes import DATA, QUORUM, TWO_PORTALS, NvmeCluster, host_id
from nvme_target import Reservation
from test_released import released  # noqa: F401

LOG_AT = (64 << 10) + (20 << 20)
CANNOT_FENCE = {"no abort": ({"has_abort": False}, "has no Preempt and Abort"),
                "separate portals": ({"portals": TWO_PORTALS, "separate_portals": True}, "not share reservations")}


def fail_during_a_data_write(c):
    old = c.nodes[0]
    assert c.start_disk().returncode == 0
    c.nvme.stall_next_write(2)
    threading.Thread(target=old.write, args=(b"old",)).start()
    wait_for("the write is in flight", lambda: c.nvme.stalled)
    old.power_loss()


def fail_during_a_log_write(c):
    old = c.nodes[0]
    c.nvme.stall_next_write(1, LOG_AT)
    with subprocess.Popen([*old.inside, old.build / "bin/holdfast", "--socket", old.socket, "db", "set", "apps/lost", "Value=1"]):
        wait_for("the write is in flight", lambda: c.nvme.stalled)
        old.power_loss()


def wait_for_more_preempts(c, count=2):
    wanted = c.nvme.waiting_preempts + count
    wait_for("further preempts wait for the write", lambda: c.nvme.waiting_preempts >= wanted, 60)


def confirm_and_form(c, node):
    c.nvme.finish_write()
    reserved = node.as_root("disk", "reserve", QUORUM)
    assert reserved.returncode == 0, reserved.stderr
    c.wait_members([node], 60)


def superblock(c):
    return bytes(c.nvme.media[1][:4096])


def test_the_probe_reports_only_what_it_has_tried():
    with NvmeCluster(1, quorum="", portals=TWO_PORTALS) as c:
        node = c.nodes[0]
        assert node.probe()["preempt_and_abort"] is None
        assert "preempt and abort: not tested" in node.holdfast("disk", "probe", DATA).stdout
        report = node.probe("--exercise")
        assert report["preempt_and_abort"] and report["data_disk"]["suitable"] and len(report["paths"]) == 3
        assert any("writes in flight" in text for text in report["not_tested"])
        assert not any("writes in flight" in step["name"] for step in report["exercise"])


@pytest.mark.long
@pytest.mark.parametrize("flaw", CANNOT_FENCE)
def test_a_target_that_cannot_fence_is_refused(flaw):
    choices, cause = CANNOT_FENCE[flaw]
    with NvmeCluster(1, quorum="", **choices) as c:
        node = c.nodes[0]
        assert cause in " ".join(node.probe("--exercise")["data_disk"]["reasons"])
        assert cause in node.create().stderr
    with NvmeCluster(1, quorum="iscsi", **choices) as c:
        assert c.start_disk().returncode != 0
        node = c.nodes[0]
        assert cause in node.status()["resources"][0]["message"]
        assert node.as_root("disk", "reserve", DATA).returncode == 0
        assert node.cli("group", "online", "db", check=False).returncode != 0

        assert cause in node.as_root("disk", "reserve", "--quorum", QUORUM).stderr
        assert not c.nvme.reservations[1, 0].keys
        node.stop()
        node.config.write_text(node.config.read_text().replace(c.target.url, QUORUM))
        assert cause in node.as_root("quorum", "rebuild").stderr


def test_a_data_disk_waits_for_the_write_after_an_interrupted_preempt():
    with NvmeCluster(2, quorum="iscsi", abort_limit_s=0.2) as c:
        new = c.nodes[1]
        fail_during_a_data_write(c)
        wait_for_more_preempts(c, 3)
        assert not c.group_online("db", new)
        c.nvme.finish_write()
        wait_for("the disk starts", lambda: c.group_online("db", new) == "n2", 30)
        assert new.write(b"new") and not c.nodes[0].write(b"old")


def test_the_quorum_waits_for_the_write_after_an_interrupted_preempt():
    with NvmeCluster(2, abort_limit_s=0.2) as c:
        before = superblock(c)
        fail_during_a_log_write(c)
        wait_for_more_preempts(c, 3)
        assert superblock(c) == before
        c.nvme.finish_write()
        c.wait_members(c.nodes[1:], 40)
        assert [path.suffix for path in (c.nodes[1].folder / "state/nvme").iterdir()] == [".host-id"]


@pytest.mark.long
@pytest.mark.parametrize("flaw", CANNOT_FENCE)
def test_a_disk_in_use_gets_a_warning(flaw):
    choices, cause = CANNOT_FENCE[flaw]
    with NvmeCluster(1, quorum="iscsi", portals=TWO_PORTALS) as c:
        node = c.nodes[0]
        assert c.start_disk().returncode == 0
        node.cli("group", "offline", "db")
        vars(c.choices).update(choices)
        node.cli("group", "online", "db")
        wait_for("the status warns", lambda: any(cause in text for text in node.status()["warnings"]))


@pytest.mark.long
@pytest.mark.parametrize("disk", ["data", "quorum"])
def test_a_takeover_continues_after_a_restart(disk):
    with NvmeCluster(2, quorum="iscsi" if disk == "data" else "nvme", abort_limit_s=0.5) as c:
        new = c.nodes[1]
        (fail_during_a_data_write if disk == "data" else fail_during_a_log_write)(c)
        wait_for_more_preempts(c)
        new.power_loss()
        new.power_on()
        wait_for_more_preempts(c)
        c.nvme.finish_write()
        c.wait_members([new], 60)
        if disk == "data":
            wait_for("the disk starts", lambda: c.group_online("db", new) == "n2", 30)


@pytest.mark.long
def test_the_quorum_needs_confirmation_if_the_sender_of_the_preempt_is_gone():
    with NvmeCluster(2, abort_limit_s=0.5) as c:
        old, new = c.nodes
        before = superblock(c)
        fail_during_a_log_write(c)
        wait_for_more_preempts(c)
        new.power_loss()
        old.power_on()
        wait_for("the remedy is named", lambda: "holdfast disk reserve" in old.cli("cluster", "status", check=False).stdout, 90)
        assert superblock(c) == before
        confirm_and_form(c, old)


@pytest.mark.long
def test_an_array_that_maps_by_host_id():
    with NvmeCluster(2, known_hosts=(host_id(1), host_id(2)), abort_limit_s=5) as c:
        new = c.nodes[1]
        assert new.probe("--exercise")["data_disk"]["suitable"]
        c.choices.known_hosts = None
        new.stop()
        new.start()
        c.wait_members(c.nodes)
        fail_during_a_log_write(c)
        wait_for("n2 preempts", lambda: c.nvme.waiting_preempts)
        assert c.nvme.reservations[1, 0].holder == new.host, "the node must keep its first choice"
        c.nvme.finish_write()
        c.wait_members([new], 40)


@pytest.mark.long
def test_a_fixed_host_id_needs_confirmation_after_an_interrupted_preempt():
    with NvmeCluster(2, known_hosts=(host_id(1), host_id(2)), abort_limit_s=0.5) as c:
        new = c.nodes[1]
        before = superblock(c)
        fail_during_a_log_write(c)
        wait_for("the remedy is named", lambda: "holdfast disk reserve" in new.log.read_text(), 60)
        assert superblock(c) == before
        confirm_and_form(c, new)


@pytest.mark.long
def test_a_slow_controller():
    with NvmeCluster(1, connect_takes_s=0.8) as c:
        c.nodes[0].cli("db", "set", "apps/shop", "Value=1")


@pytest.mark.long
def test_a_reconnecting_controller_is_not_taken_for_plain_tcp():
    with NvmeCluster(1) as c:
        node = c.nodes[0]
        node.stop()
        node.set_controller(0, state="connecting", tls_key="")
        registered = dict(c.nvme.reservations[1, 0].keys)
        node.start()
        wait_for("the node waits", lambda: "no controller is connected" in node.cli("cluster", "status", check=False).stdout, 30)
        assert c.nvme.reservations[1, 0].keys == registered
        node.set_controller(0, state="live", tls_key="1f2e3d4c")
        c.wait_members([node])
        assert c.nvme.reservations[1, 0].holder == node.host


@pytest.mark.long
@pytest.mark.parametrize("choices, passes", [({"same_key_counts": False}, True), (CANNOT_FENCE["separate portals"][0], False)])
def test_the_fencing_test(choices, passes):
    with NvmeCluster(2, quorum="iscsi", **choices) as c:
        checked = c.nodes[0].cli("--config", str(c.nodes[0].config), "cluster", "check", "--disk", DATA, "--yes", "--json", check=False, timeout=200)
        report = json.loads(checked.stdout)
        assert all(node["items"]["reservations"] for node in report["nodes"]), report["findings"]
        assert passes == all(finding["item"] != "reservations" for finding in report["findings"]), report["findings"]


@pytest.mark.long
@pytest.mark.parametrize("options", [[], ["--force"]])
def test_a_repeated_rebuild_waits_for_the_write_of_the_last_owner(options):
    with NvmeCluster(2, abort_limit_s=0.5) as c:
        new = c.nodes[1]
        new.stop()
        before = superblock(c)
        fail_during_a_log_write(c)
        for _ in range(3):
            assert "repeat the command" in new.as_root("quorum", "rebuild", *options).stderr
        assert superblock(c) == before
        c.nvme.finish_write()
        assert new.as_root("quorum", "rebuild", *options).returncode == 0
        new.start()
        c.wait_members([new], 60)


@pytest.mark.long
def test_a_rebuild_with_a_fixed_host_id_needs_confirmation_after_a_failure():
    with NvmeCluster(1, known_hosts=(host_id(1),)) as c:
        node = c.nodes[0]
        fail_during_a_log_write(c)
        node.power_on()
        node.stop()
        assert "holdfast disk reserve" in node.as_root("quorum", "rebuild").stderr
        c.nvme.finish_write()
        assert node.as_root("disk", "reserve", QUORUM).returncode == 0
        assert node.as_root("quorum", "rebuild").returncode == 0


@pytest.mark.long
def test_a_new_cluster_waits_for_the_write_of_the_former_cluster():
    with NvmeCluster(2, abort_limit_s=0.5) as c:
        new = c.nodes[1]
        new.stop()
        shutil.rmtree(new.folder / "etc")
        before = superblock(c)
        fail_during_a_log_write(c)
        assert "repeat the command" in new.create(QUORUM, "--force", "--yes").stderr
        assert "holdfast disk release --force" in new.create(QUORUM, "--force", "--yes").stderr
        assert superblock(c) == before
        c.nvme.finish_write()
        assert new.holdfast("disk", "release", "--force", "--yes", QUORUM).returncode == 0
        assert new.create(QUORUM, "--force", "--yes").returncode == 0


@pytest.mark.long
def test_failed_drains_leave_no_keys():
    refused = []
    with NvmeCluster(2, quorum="iscsi", abort_limit_s=0.2) as c:
        c.choices.refuses_connect = lambda host: host == host_id(1) and not refused.append(host)
        fail_during_a_data_write(c)
        c.wait_members(c.nodes[1:], 40)
        wait_for("three drains fail", lambda: c.nodes[1].cli("group", "online", "db", check=False) and len(refused) >= 3, 60)
        wait_for("only n2 is registered", lambda: list(c.nvme.reservations[2, 0].keys) == [host_id(2)])


@pytest.mark.long
def test_an_array_that_refuses_the_connection_of_another_host_id():
    with NvmeCluster(1, refuses_connect=lambda host: host != host_id(1)) as c:
        assert c.nvme.reservations[1, 0].holder == host_id(1)


@pytest.mark.long
def test_disk_reserve_leaves_an_online_disk_alone():
    with NvmeCluster(1, quorum="iscsi") as c:
        assert c.start_disk().returncode == 0
        keys = dict(c.nvme.reservations[2, 0].keys)
        assert "already reserved" in c.nodes[0].as_root("disk", "reserve", DATA).stdout
        assert c.nvme.reservations[2, 0].keys == keys


@pytest.mark.long
def test_a_portal_that_is_not_connected_causes_a_warning():
    with NvmeCluster(1, quorum="iscsi", portals=TWO_PORTALS) as c:
        c.nodes[0].set_controller(1, state="connecting")
        assert c.start_disk().returncode == 0
        wait_for("the status warns", lambda: any(f"{TWO_PORTALS[1]} is not connected" in text for text in c.nodes[0].status()["warnings"]))


@pytest.mark.long
def test_a_failed_report_after_a_takeover_needs_no_confirmation():
    with NvmeCluster(2, quorum="iscsi", known_hosts=(host_id(1), host_id(2))) as c:
        assert c.start_disk().returncode == 0
        c.nvme.fails_after_preempt = True
        c.nodes[0].power_loss()
        wait_for("the disk starts", lambda: c.group_online("db", c.nodes[1]) == "n2", 40)
        assert c.nvme.reports_until_failure <= 0 and not c.nvme.fails_after_preempt


@pytest.mark.long
def test_a_rebuild_needs_confirmation_after_lost_reservations():
    with NvmeCluster(1) as c:
        node = c.nodes[0]
        node.stop()
        c.nvme.reservations[1, 0] = Reservation()
        assert "holdfast disk reserve" in node.as_root("quorum", "rebuild").stderr
        forced = node.as_root("quorum", "rebuild", "--force")
        assert forced.returncode == 0 and "may be pending" in forced.stderr


@pytest.mark.long
def test_a_rebuild_with_a_fixed_host_id_needs_confirmation_after_its_own_lost_write():
    with NvmeCluster(1, known_hosts=(host_id(1),)) as c:
        node = c.nodes[0]
        node.stop()
        c.nvme.stall_next_write(1)
        assert node.as_root("quorum", "rebuild").returncode != 0
        assert "holdfast disk reserve" in node.as_root("quorum", "rebuild").stderr


@pytest.mark.long
def test_a_clone_with_a_fixed_host_id_does_not_take_the_quorum_from_its_original():
    with NvmeCluster(3, known_hosts=(host_id(1), host_id(2), host_id(3))) as c:
        first, original, clone = c.nodes
        clone.stop()
        clone.set_controller(0, hostid=original.host)
        clone.exec("ln", "-sfn", original.host, "/dev/nvme-host")
        clone.start()
        c.wait_members(c.nodes)
        first.cli("quorum", "move", "n2")
        first.stop()
        c.wait_members([original, clone])
        before = superblock(c)
        original.power_loss()
        wait_for("the cause is named", lambda: "host id" in clone.cli("cluster", "status", check=False).stdout, 60)
        assert superblock(c) == before


@pytest.mark.long
@pytest.mark.parametrize("released", ["0.3.0-412fa23"], indirect=True)
def test_disk_reserve_helps_before_cluster_upgrade(released):  # noqa: F811
    with NvmeCluster(2, builds={1: released, 2: released}) as c:
        new = c.nodes[1]
        for node in reversed(c.nodes):
            node.stop()
        vars(c.choices).update(known_hosts=(host_id(1), host_id(2)), abort_limit_s=0.5)
        for node in c.nodes:
            node.build = BUILD
            node.localise()
            node.start()
            wait_for("the node joins", node.is_member, 30)
        c.wait_members(c.nodes)
        fail_during_a_log_write(c)
        wait_for("the remedy is named", lambda: "holdfast disk reserve" in new.log.read_text(), 60)
        confirm_and_form(c, new)


@pytest.mark.long
def test_create_names_a_portal_that_it_could_not_compare():
    with NvmeCluster(1, quorum="", portals=TWO_PORTALS) as c:
        c.nodes[0].set_controller(1, state="connecting")
        created = c.nodes[0].create()
        assert created.returncode == 0 and TWO_PORTALS[1] in created.stderr


@pytest.mark.long
def test_a_lost_write_of_the_probe_keeps_the_disk_reserved():
    with NvmeCluster(1, quorum="iscsi") as c:
        c.nvme.stall_next_write(2)
        assert "disk release --force" in c.nodes[0].holdfast("disk", "probe", "--exercise", "--yes", DATA).stdout
        assert c.start_disk().returncode != 0


@pytest.mark.long
def test_a_lost_write_of_the_takeover_check_keeps_the_quorum_reserved():
    with NvmeCluster(1, quorum="") as c:
        c.nvme.stall_next_write(1)
        assert "disk release --force" in c.nodes[0].create().stderr
        assert "interrupted test" in c.nodes[0].create(QUORUM, "--force", "--yes").stderr


@pytest.mark.long
def test_a_single_node_with_a_fixed_host_id_replaces_its_quorum():
    with NvmeCluster(1, quorum="iscsi", known_hosts=(host_id(1),)) as c:
        node = c.nodes[0]
        assert node.as_root("disk", "reserve", "--quorum", QUORUM).returncode == 0
        assert node.as_root("quorum", "replace", QUORUM).returncode == 0
        wait_for("updates work", lambda: node.cli("db", "set", "apps/shop", "Value=1", check=False).returncode == 0)


@pytest.mark.long
def test_a_namespace_that_was_reserved_for_a_quorum_becomes_a_data_disk():
    with NvmeCluster(1, quorum="iscsi", known_hosts=(host_id(1),)) as c:
        assert c.nodes[0].as_root("disk", "reserve", "--quorum", DATA).returncode == 0
        assert c.start_disk().returncode == 0
