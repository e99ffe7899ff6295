"""A restore, a rollback, an undo, a rebuild or a replacement names its effects, and leaves the facts about machines alone."""
from __future__ import annotations

import json
import signal

import pytest
from administration import create, local, start_all, stop_all, wait_warning
from hfcluster import BUILD, Cluster, Node, run, wait_for
from name_server import SERVER, asked, bind
from releases import find_package, unpack_as_build
from restoring import (apply, at_prompt, await_capture, create_program, delete_group, last_update, long, make_backup, pid_of, program, restore,
                       start_group, stored)


@pytest.fixture(scope="module")
def shared():
    with Cluster(1, journals=True) as cluster:
        yield cluster


@pytest.fixture
def single(shared):
    yield shared
    for name in shared.nodes[0].json("cluster", "export").get("groups", {}):
        delete_group(shared.nodes[0], name)


@pytest.fixture
def pair():
    with Cluster(2, journals=True) as cluster:
        yield cluster


def effects(result: dict) -> set[tuple[str, str]]:
    return {(effect["kind"], effect["object"]) for effect in result["effects"]}


def service(node: Node, name: str) -> dict:
    return next(entry for entry in node.status()["health"]["services"] if entry["name"] == name)


def remove_machine(cluster: Cluster, node: Node, through: Node) -> None:
    wait_for("the CA key has arrived", lambda: through.name in through.json("cluster", "authority")["nodes"], 90, every=0.3)
    node.stop()
    cluster.wait_members([through])
    local(node, "cluster", "destroy", "--yes", "--force")


def join(cluster: Cluster, node: Node, through: Node, *command: str) -> None:
    token = through.json("--config", str(through.config), "--yes", "node", *command)["token"]
    node.exec(str(BUILD / "bin/holdfast"), "cluster", "join", token, "--dir", str(node.folder / "etc"), "--no-start")
    node.localise()
    node.start()
    cluster.wait_members(cluster.nodes, 60)


def rebuild(cluster: Cluster, *options: str) -> str:
    cluster.nodes[0].cli("--yes", "cluster", "shutdown")
    stop_all(cluster.nodes)
    done = local(cluster.nodes[0], "--yes", "quorum", "rebuild", *options)
    start_all(cluster, cluster.nodes)
    return done.stdout + done.stderr


def test_a_rollback_names_the_service_that_it_stops(single):
    (n1,) = single.nodes
    start_group(n1, "db")
    create_program(n1, "helper", "db", "PersistentState=0")
    with at_prompt(n1, "resource", "set", "db", "Dependencies=helper") as terminal:
        terminal.answer("n")
    assert effects(n1.json("resource", "set", "db", "Dependencies=helper", "--dry-run")) == {("stops", "db")}
    assert "Dependencies" not in stored(n1, "resources/db") and pid_of(single, "db")
    assert "resource 'db' stops, because a dependency is offline" in n1.cli("resource", "set", "db", "Dependencies=helper").stdout
    wait_for("db stops", lambda: not pid_of(single, "db"))
    update = last_update(n1)
    n1.cli("--yes", "resource", "delete", "helper", "--force")
    n1.cli("group", "online", "db")
    assert effects(n1.json("rollback", update, "--dry-run")) == {("stops", "db")}
    assert "and stops 'db'" in n1.cli("rollback", update, check=False).stderr
    assert "resource 'db' stops" in n1.cli("--yes", "rollback", update).stdout
    wait_for("db stops", lambda: not pid_of(single, "db"))


def test_a_file_names_what_it_starts_and_interrupts(single):
    (n1,) = single.nodes
    start_group(n1, "db")
    start_group(n1, "web")
    wanted = n1.json("cluster", "export")
    wanted["resources"]["helper"] = program("db", "helper")
    wanted["resources"]["db"]["Dependencies"] = ["helper"]
    wanted["groups"]["off"] = {"PersistentState": 0}
    for required in "off", "db":
        wanted["groups"]["web"]["Requires"] = [required]
        assert effects(json.loads(apply(n1, wanted, "--dry-run", "--json").stdout)) == {("starts", "helper"), ("stops", "db"), ("stops", "web")}
    assert "The undo would restart resource 'db'" in apply(n1, wanted, "--dry-run", "--confirm", "1m").stderr


def test_a_restore_that_skips_files_fails(single):
    (n1,) = single.nodes
    n1.sh("mkdir /srv/shop; echo good >/srv/shop/conf")
    start_group(n1, "shop", "CheckpointFiles=/srv/shop")
    await_capture(n1, "shop")
    backup = make_backup(n1)
    assert "they match the backup" in restore(n1, backup, "--group", "shop").stdout
    n1.sh("echo wrong >/srv/shop/conf")
    await_capture(n1, "shop")
    assert "the cluster has newer files" in restore(n1, backup).stdout
    for options in [], ["--dry-run"]:
        skipped = local(n1, "--yes", "backup", "restore", backup, "--group", "shop", *options, check=False)
        assert skipped.returncode == 1 and "holdfast resource offline shop" in skipped.stderr


@pytest.mark.parametrize("delay", ["slow stop", long("maintenance")])
def test_a_late_confirm_starts_the_resources_again(single, delay):
    (n1,) = single.nodes
    wanted = n1.json("cluster", "export")
    wanted.setdefault("groups", {})["db"] = {}
    slow = "/bin/sh -c 'trap \"while [ -e /srv/slow ]; do sleep 0.1; done; exit 0\" TERM; sleep 1000000 & wait'"
    wanted.setdefault("resources", {})["db"] = program("db", "db", CommandLine=slow)
    n1.sh("touch /srv/slow")
    apply(n1, wanted, "--confirm", "3s")
    wait_for("db runs", lambda: pid_of(single, "db"))
    if delay == "maintenance":
        n1.cli("cluster", "maintenance", "group:db")
    wait_warning(n1, "kept offline for the undo")
    assert "PersistentState" not in stored(n1, "resources/db")
    n1.cli("confirm")
    n1.sh("rm /srv/slow")
    n1.cli("cluster", "maintenance", "group:db", "--off")
    assert "StartHolds" not in stored(n1, "resources/db")
    wait_for("db runs again", lambda: single.group_online("db", n1) and pid_of(single, "db"))


@pytest.mark.long
@pytest.mark.parametrize("ends_by", ["its last owner", "a command"])
def test_a_resource_whose_files_are_lost_waits(pair, ends_by):
    standby, owner = pair.nodes
    for node, text in (standby, "factory"), (owner, "current"):
        node.sh(f"mkdir /srv/shop; echo {text} >/srv/shop/conf")
    start_group(owner, "shop", "CheckpointFiles=/srv/shop")
    await_capture(owner, "shop")
    pair.target.remove_lun(1)
    stop_all(pair.nodes)
    assert "The replica of this node has update" in local(standby, "quorum", "verify", check=False).stderr
    pair.target.add_lun(1, 64)
    assert "only on its last owner" in local(standby, "--yes", "quorum", "rebuild").stdout
    start_all(pair, [standby])
    wait_for("the status names the hold", lambda: "holdfast resource online shop" in service(standby, "shop")["next"])
    assert standby.cli("group", "online", "shop", check=False).returncode == 1 and not pid_of(pair, "shop")
    if ends_by == "a command":
        assert "has lost its stored files" in standby.cli("resource", "online", "shop").stdout
    else:
        owner.power_on()
    first = standby if ends_by == "a command" else owner
    wait_for("shop runs", lambda: pair.group_online("shop", standby) == first.name, 60)
    await_capture(first, "shop")
    assert "FilesOn" not in stored(first, "resources/shop")


@pytest.mark.long
def test_the_last_owner_keeps_its_files_if_only_an_older_version_survives(pair):
    n1, n2 = pair.nodes
    n2.sh("mkdir /srv/shop /srv/tool; echo old >/srv/shop/conf; touch /srv/tool/conf")
    start_group(n2, "shop", "CheckpointFiles=/srv/shop")
    await_capture(n2, "shop")
    snapshot = pair.target.image.read_bytes()
    create_program(n2, "tool", "shop", "CheckpointFiles=/srv/tool")
    n2.sh("echo current >/srv/shop/conf")
    for name in "shop", "tool":
        await_capture(n2, name)
    n2.cli("resource", "offline", "tool")
    pair.target.remove_lun(1)
    stop_all(pair.nodes)
    pair.target.add_lun(1, 64, snapshot)
    assert "resource 'shop' are lost" in local(n1, "--yes", "quorum", "rebuild").stdout
    start_all(pair, pair.nodes)
    wait_for("the files are stored again", lambda: "FilesOn" not in stored(n1, "resources/shop"))
    assert "FilesOn" in stored(n1, "resources/tool")  # An offline resource does not tie its group to that node.
    n1.cli("group", "move", "shop", "n1")
    assert n1.sh("cat /srv/shop/conf") == "current"


@pytest.mark.long
def test_a_backup_without_files_starts_no_resource_that_had_files(single):
    (n1,) = single.nodes
    n1.sh("mkdir /srv/till; touch /srv/till/conf")
    start_group(n1, "till", "CheckpointFiles=/srv/till")
    await_capture(n1, "till")
    backup = str(n1.folder / "no-files")
    n1.cli("backup", "create", backup, "--no-files")
    delete_group(n1, "till")
    for _ in range(2):
        skipped = local(n1, "--yes", "backup", "restore", backup, check=False)
        assert skipped.returncode == 1 and "holdfast resource online till" in skipped.stderr
        assert stored(n1, "resources/till")["StartHolds"] == ["files"]


@pytest.mark.long
@pytest.mark.parametrize("way_back", ["restore", "rollback", "rebuild"])
def test_a_resource_without_its_evicted_owner_waits_for_new_owners(pair, way_back):
    n1, n2 = pair.nodes
    n1.sh("mkdir /srv/shop")
    n2.sh("mkdir /srv/shop; touch /srv/shop/conf")
    start_group(n2, "shop", "PossibleOwners=n2", "CheckpointFiles=/srv/shop")
    await_capture(n2, "shop")
    update, backup = last_update(n1), make_backup(n1)
    delete_group(n1, "shop")
    remove_machine(pair, n2, n1)
    n1.cli("--yes", "node", "evict", "n2")
    if way_back == "rebuild":
        n1.stop()
        local(n1, "--yes", "quorum", "rebuild", "--from", backup)
        start_all(pair, [n1])
    else:
        done = n1.json("--yes", *(["rollback", update] if way_back == "rollback" else ["backup", "restore", backup]))
        assert effects(done) == {("stays", "n2")}
    update = last_update(n1)
    delete_group(n1, "shop")
    n1.cli("--yes", "rollback", update)
    assert n1.cli("group", "online", "shop", check=False).returncode == 1 and not pid_of(pair, "shop")
    wait_for("the status names the hold", lambda: "holdfast resource set shop PossibleOwners=" in service(n1, "shop")["next"])
    assert "resource 'shop' starts" in n1.cli("resource", "set", "shop", "PossibleOwners=n1").stdout
    wait_for("shop runs", lambda: pid_of(pair, "shop"))


@pytest.mark.long
def test_the_undo_continues_without_an_evicted_owner(pair):
    n1, n2 = pair.nodes
    n1.cli("group", "create", "web", "PersistentState=0")
    create_program(n1, "web", "web", "PossibleOwners=n2")
    remove_machine(pair, n2, n1)
    wanted = n1.json("cluster", "export")
    wanted["resources"]["web"]["PossibleOwners"] = ["n1"]
    wanted["groups"]["web"]["FailoverThreshold"] = 0
    apply(n1, wanted, "--confirm", "5s")
    n1.cli("--yes", "node", "evict", "n2")
    wait_for("the change is undone", lambda: "FailoverThreshold" not in stored(n1, "groups/web"), 30)
    assert stored(n1, "resources/web")["PossibleOwners"] == ["n1"]


@pytest.mark.long
def test_fence_settings_end_with_their_machine(pair):
    n1, n2 = pair.nodes
    n1.cli("cluster", "set", "FenceOptions=n1:plug=one,n2:plug=old")
    first = make_backup(n1)
    remove_machine(pair, n2, n1)
    n1.cli("--yes", "node", "evict", "n2")
    restore(n1, first)
    assert stored(n1, "cluster")["FenceOptions"] == ["n1:plug=one"]
    update = last_update(n1)
    join(pair, n2, n1, "add", "n2", "--address", "a=10.99.1.2", "--address", "b=10.99.2.2")
    n1.cli("cluster", "set", "FenceOptions=n1:plug=one,n2:plug=new")
    for command in ["rollback", update], ["backup", "restore", first]:
        assert "FenceOptions and FenceSecrets stay" in n1.cli("--yes", *command).stderr
        assert stored(n1, "cluster")["FenceOptions"] == ["n1:plug=one", "n2:plug=new"]


@pytest.mark.long
def test_a_rollback_names_the_addresses_that_stay(pair):
    n1, n2 = pair.nodes
    update = last_update(n1)
    run("ip", "-n", n2.ns, "addr", "add", "10.99.2.12/24", "dev", "b")
    local(n1, "--yes", "network", "set", "b", "n2=10.99.2.12")
    assert "node 'n2' keeps its addresses" in n1.cli("--yes", "rollback", update).stdout


@pytest.mark.long
def test_a_new_server_takes_only_the_service_that_has_no_other_node(pair):
    n1, n2 = pair.nodes
    start_group(n2, "only", "PossibleOwners=n2")
    start_group(n2, "web")
    n1.cli("group", "set", "web", "PreferredOwners=n2,n1", "AutoFailbackType=Allow")
    remove_machine(pair, n2, n1)
    assert "node replace n2" in n1.cli("--yes", "node", "evict", "n2", check=False).stderr
    join(pair, n2, n1, "replace", "n2")
    wait_for("the new server runs its service", lambda: pair.group_online("only", n1) == "n2")
    wait_for("the join is recorded", lambda: stored(n1, "nodes/3").get("ReturnedJoins"))
    assert "FailbackTo" not in stored(n1, "groups/web") and pair.group_online("web", n1) == "n1"
    assert stored(n1, "resources/only")["PossibleOwners"] == ["n2"]


@pytest.mark.long
def test_a_rebuild_from_a_backup_keeps_the_present_maintenance_and_withdraws_names():
    with Cluster(1, journals=True) as cluster, bind(cluster) as key:
        (n1,) = cluster.nodes
        start_group(n1, "web")
        n1.cli("cluster", "maintenance")
        backup = make_backup(n1)
        n1.cli("cluster", "maintenance", "--off")
        n1.cli("group", "create", "mail")
        create(n1, "ip", "mail", "ip-address", "Address=10.99.1.120")
        create(n1, "name", "mail", "network-name", "Name=mail.cluster.test", f"DnsServer={SERVER}", f"KeyFile={key}", "Dependencies=ip")
        n1.cli("group", "online", "mail")
        wait_for("the name is registered", lambda: asked(cluster, "mail.cluster.test"))
        text = rebuild(cluster, "--from", backup)
        assert "delete group 'mail'" in text and "resource 'ip' stops" in text
        wait_for("web runs", lambda: pid_of(cluster, "web"))
        wait_for("the name is withdrawn", lambda: not asked(cluster, "mail.cluster.test"), 40)


@pytest.mark.long
def test_a_node_that_joined_after_the_backup_can_roll_back(pair):
    n1, n2 = pair.nodes
    n1.cli("group", "create", "web")
    backup = make_backup(n1)
    for number in range(12):  # The log gets a checkpoint, from which the new node starts.
        n1.cli("db", "set", "apps/shop", f"Text={number}{'x' * 30000}")
    for number in range(40):
        n1.cli("group", "set", "web", f"Description={number}")
    remove_machine(pair, n2, n1)
    join(pair, n2, n1, "replace", "n2")
    rebuild(pair, "--from", backup)
    n2.cli("group", "set", "web", "Description=good")
    update = last_update(n2)
    n2.cli("group", "set", "web", "Description=wrong")
    n2.cli("--yes", "rollback", update)
    assert stored(n2, "groups/web")["Description"] == "good"


@pytest.mark.long
def test_a_monitor_of_an_earlier_release_is_named_until_it_exits(tmp_path):
    package = find_package("0.3.0") or pytest.skip("HOLDFAST_RELEASED has no package of 0.3.0")
    with Cluster(1, journals=True, builds={1: unpack_as_build(package, tmp_path)}) as cluster:
        (n1,) = cluster.nodes
        start_group(n1, "job")
        n1.cli("--yes", "node", "maintenance", "n1", "--for", "5m")
        n1.signal_service(signal.SIGINT)  # as `systemctl restart` does
        n1.process.wait(60)
        n1.stop()
        n1.build = BUILD
        n1.localise()
        n1.start()
        cluster.wait_members(cluster.nodes, 90)
        n1.cli("node", "maintenance", "n1", "--off")
        wait_for("the status names the monitor", lambda: "resource monitor of 0.3.0" in n1.cli("status", check=False).stdout)
        assert "resource monitor of 0.3.0" in n1.cli("cluster", "upgrade").stdout
        created = n1.cli("resource", "create", "check", "--group", "job", "--type", "script", "Script=/bin/true", "RequireProcess=1", "PersistentState=0")
        assert "which ignores RequireProcess" in created.stdout
        wait_warning(n1, "ignores RequireProcess of resource 'check'")
        stop_all([n1])
        start_all(cluster, [n1])
        wait_for("the monitor is forgotten", lambda: "resource monitor" not in json.dumps(n1.status()))
