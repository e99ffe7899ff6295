"""No command of an administrator runs a service twice or leaves it half stopped."""
import json
import pathlib
import re
import signal
import time

import pytest
from administration import create, local, wait_warning
from hfcluster import Cluster, run, wait_for
from scenario import holders, make_group, online_on


@pytest.fixture(scope="module")
def two():
    with Cluster(2) as cluster:
        yield cluster


def apply(node, path, change, *options):
    configuration = node.json("cluster", "export")
    change(configuration)
    path.write_text(json.dumps(configuration))
    return node.cli("apply", str(path), "--yes", *options)


def test_an_import_leaves_the_owner_alone(two, tmp_path):
    n1 = two.nodes[0]
    make_group(two, "imported", 60)
    (tmp_path / "export").write_text(n1.cli("db", "export").stdout)
    n1.cli("group", "move", "imported")
    before = n1.json("db", "get", "groups/imported")
    assert "runtime state" in n1.cli("db", "import", str(tmp_path / "export")).stderr
    assert "runtime state" in n1.cli("db", "set", "groups/imported", "Generation=1", check=False).stderr
    assert "may be running" in n1.cli("db", "delete", "resources/imported-srv", "--recursive", check=False).stderr
    assert n1.json("db", "get", "groups/imported") == before


def test_an_old_address_stays_claimed_until_its_resource_restarts(two, tmp_path):
    n1 = two.nodes[0]
    address = make_group(two, "old", 61)
    n1.cli("group", "move", "old", "n1")
    n1.cli("resource", "set", "old-ip", "Address=10.99.1.62")
    n1.cli("group", "create", "new", "PreferredOwners=n2")
    assert "still uses" in create(n1, "new-ip", "new", "ip-address", f"Address={address}", check=False).stderr
    added = {"new-ip": {"Group": "new", "Type": "ip-address", "Address": address}}
    assert "Warning" in apply(n1, tmp_path / "file", lambda c: c["resources"].update(added)).stdout
    wait_for("new-ip waits", lambda: "still uses" in n1.json("resource", "show", "new-ip")["message"])
    assert holders(two, address) == ["n1"]
    n1.cli("group", "offline", "old")
    wait_for("the address moves", lambda: holders(two, address) == ["n2"])


@pytest.mark.parametrize("kind,first,second,can_share", [
    ("systemd-unit", ["Unit=shop"], ["Unit=shop.service"], True),
    ("filesystem", ["MountPoint=/srv/shop"], ["MountPoint=/srv//shop/"], True),
    ("volume-group", ["VolumeGroup=shop"], ["VolumeGroup=shop"], False),
    ("iscsi-target", ["Target=iqn.2026-12.org.example:a", "Initiators=*"], ["Target=iqn.2026-12.org.example:A", "Initiators=*"], False)])
def test_two_resources_cannot_manage_one_object(two, kind, first, second, can_share):
    n1 = two.nodes[0]
    a, b = f"{kind}-a", f"{kind}-b"
    for group in (a, b):
        n1.cli("group", "create", group, "PersistentState=0")
    create(n1, a, a, kind, *first, "PossibleOwners=n1")
    assert "has the same" in create(n1, b, b, kind, *second, check=False).stderr
    assert (create(n1, b, b, kind, *second, "PossibleOwners=n2", check=False).returncode == 0) == can_share
    assert (create(n1, f"{kind}-c", a, kind, *second, "AllowSharing=1", check=False).returncode == 0) == can_share


def test_a_resource_in_maintenance_keeps_its_group_running(two):
    n1 = two.nodes[0]
    make_group(two, "pinned", 63)
    n1.cli("cluster", "maintenance", "resource:pinned-ip")
    for command in (["group", "move", "pinned"], ["group", "offline", "pinned"]):
        assert "in maintenance" in n1.cli(*command, check=False).stderr
    assert two.group_online("pinned", n1)
    n1.cli("cluster", "maintenance", "--off", "resource:pinned-ip")


def test_apply_changes_a_type_and_keeps_the_dependents(two, tmp_path):
    n1 = two.nodes[0]
    n1.start_app()
    create(n1, "above", "app", "generic-program", "CommandLine=/bin/sleep 1000", "Dependencies=app")
    n1.cli("group", "offline", "app")
    apply(n1, tmp_path / "file", lambda c: c["resources"].update(app={"Group": "app", "Type": "ip-address", "Address": "10.99.1.64"}))
    n1.cli("group", "online", "app")
    assert len(holders(two, "10.99.1.64")) == 1
    assert n1.json("resource", "show", "above")["dependencies"] == ["app"]


def test_a_repeated_json_key_is_refused(two, tmp_path):
    (tmp_path / "file").write_text('{"groups": {},\n"groups": {}}')
    for verb in (["apply"], ["db", "import"]):
        assert "line 2 repeats the key" in two.nodes[0].cli(*verb, str(tmp_path / "file"), "--yes", check=False).stderr


def test_a_data_disk_does_not_become_the_quorum(two):
    n1 = two.nodes[0]
    disk = two.target.add_lun(2, 48)
    n1.cli("group", "create", "data")
    create(n1, "disk", "data", "physical-disk", f"Device={disk}")
    n1.cli("group", "online", "data")
    assert "data disk of resource 'disk'" in n1.cli("quorum", "replace", disk, check=False).stderr
    n1.cli("group", "offline", "data")
    n1.cli("resource", "delete", "disk")
    assert "reserved as a data disk" in n1.cli("quorum", "replace", disk, check=False).stderr


def test_destroy_refuses_while_a_monitor_runs():
    with Cluster(1) as c:
        (n1,) = c.nodes
        n1.start_app()
        n1.cli("node", "maintenance", "n1", "--for", "60", "--yes")
        n1.kill_service()
        assert "monitor is still running" in local(n1, "cluster", "destroy", "--yes", check=False).stderr


def test_a_write_protected_quorum_lun_is_not_reachable():
    with Cluster(1) as c:
        (n1,) = c.nodes
        n1.stop()
        protect = ["--mode", "logicalunit", "--op", "update", "--tid", "1", "--lun", "1", "--params"]
        c.target.adm(*protect, "readonly=1")
        n1.start()
        wait_for("n1 names the cause", lambda: "write protected" in n1.log.read_text())
        wait_for("n1 stops trying", lambda: "not reachable" in n1.cli("--json", "cluster", "status", check=False).stdout)
        c.target.adm(*protect, "readonly=0")
        c.wait_members([n1])


def test_a_file_system_without_a_disk_is_unmounted_before_the_takeover(tmp_path):
    run("mkfs.ext4", "-q", str(tmp_path / "disk"), "32M")
    loop = run("losetup", "--find", "--show", str(tmp_path / "disk")).stdout.strip()
    try:
        with Cluster(2, journals=True) as c:
            n1, n2 = c.nodes
            n1.cli("cluster", "set", "MonitorSilenceMs=30000")
            n1.cli("group", "create", "db", "PreferredOwners=n1")
            create(n1, "files", "db", "filesystem", f"Device={loop}", "MountPoint=/srv/db")
            n1.cli("group", "online", "db")
            wait_warning(n1, "depends on no physical-disk")
            n1.signal_service(signal.SIGSTOP)
            wait_for("n2 mounts it", lambda: c.group_online("db", n2) == "n2")
            assert " /srv/db " not in pathlib.Path(f"/proc/{n1.journald.pid}/mountinfo").read_text()
    finally:
        run("losetup", "--detach", loop)


@pytest.mark.long
@pytest.mark.serial
@pytest.mark.parametrize("width", [1, 2])
@pytest.mark.parametrize("count", [250, 1000])
def test_a_deep_group_delays_no_heartbeat(tmp_path, count, width):
    def add(configuration):
        configuration["groups"] = {"deep": {"PersistentState": 0}}
        configuration["resources"] = {
            f"r{i}": {"Group": "deep", "Type": "generic-program", "CommandLine": "/bin/sleep 1000",
                      "Dependencies": [f"r{(i // width - 1) * width + k}" for k in range(width) if i >= width]} for i in range(count)}

    with Cluster(2) as c:
        n1 = c.nodes[0]
        apply(n1, tmp_path / "file", add)
        begun = time.monotonic()
        n1.cli("group", "online", "deep")
        print(f"{count} resources in layers of {width}: online after {time.monotonic() - begun:.1f} s")
        assert online_on(c, "deep", n1)
        n1.cli("group", "offline", "deep")
        log = "".join(node.log.read_text() for node in c.nodes)
        assert "RESOURCE_HELD" not in log
        assert not re.findall(r"heartbeats waited .*\(\d{3,} ms of it computing", log)
        print(re.findall("heartbeats waited.*", log))
