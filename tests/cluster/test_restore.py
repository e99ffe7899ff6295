"""Apply, rollback, restore and the timed undo reach each valid configuration, and lose no concurrent change."""
from __future__ import annotations

import copy
import json
import pathlib
import tempfile

import pytest
from administration import create
from bus import NAME, PATH, Bus
from hfcluster import Cluster, wait_for
from restoring import (Terminal, apply, at_prompt, create_program, definition, delete_group, exported, last_update, long, make_backup, pid_of,
                       program, restore, start_group, stored, write_configuration)

OFFLINE = {"PersistentState": 0}
DISKS = [f"naa.6001405000000000000000000000000{number}" for number in (1, 2)]
TEMPLATE = """# A virtual IP that stays offline.
[parameters]
Address = "the virtual IP"

[groups."{group}"]
PersistentState = 0

[resources."{group}-ip"]
Group = "{group}"
Type = "ip-address"
Address = "{Address}"
"""


@pytest.fixture(scope="module")
def shared():
    with Cluster(2, journals=True) as cluster:
        start_group(cluster.nodes[0], "bystander")
        yield cluster


@pytest.fixture
def pair(shared):
    """Two nodes with a running program that no test may disturb. The other groups are deleted afterwards."""
    n1, pid = shared.nodes[0], pid_of(shared, "bystander")
    yield shared
    n1.cli("confirm", check=False)
    for name in n1.json("cluster", "export")["groups"].keys() - {"bystander"}:
        delete_group(n1, name)
    assert pid_of(shared, "bystander") == pid


def address(group: str, last_byte: int) -> dict:
    return {"Group": group, "Type": "ip-address", "Address": f"10.99.1.{last_byte}", "PrefixLength": "24", "Network": "a"}


def disk(group: str, number: int) -> dict:
    return {"Group": group, "Type": "physical-disk", "Device": DISKS[number]}


def with_objects(configuration: dict, resources: dict, **groups: dict) -> dict:
    """Adds the resources, and an offline group for each of them. `groups` has further properties of these groups."""
    result = copy.deepcopy(configuration)
    result["groups"] |= {values["Group"]: OFFLINE | groups.get(values["Group"], {}) for values in resources.values()}
    result["resources"] |= resources
    return result


def chain(first: str, second: str, **properties) -> dict:
    """Two programs in these groups. Within one group, the second program depends on the first."""
    needs = {"Dependencies": ["db"]} if first == second else {}
    return {"db": program(first, "db", **properties), "app": program(second, "app", **needs, **properties)}


#: The resources before and after each change. The group `everywhere` is parallel.
CHANGES = {
    "renamed group": (chain("blue", "blue"), chain("shop", "shop")),
    "group renamed by case": (chain("blue", "blue"), chain("Blue", "Blue")),
    "swapped addresses": ({"ip1": address("blue", 100), "ip2": address("green", 101)}, {"ip1": address("blue", 101), "ip2": address("green", 100)}),
    "swapped disks": ({"disk1": disk("blue", 0), "disk2": disk("green", 1)}, {"disk1": disk("blue", 1), "disk2": disk("green", 0)}),
    "swapped groups": (chain("blue", "green"), chain("green", "blue")),
    "split group": (chain("blue", "blue"), chain("blue", "green")),
    "other possible owners": (chain("blue", "blue", PossibleOwners=["n1"]), chain("blue", "blue", PossibleOwners=["n2"])),
    "other type": (chain("blue", "blue"), chain("blue", "blue") | {"db": address("blue", 100)}),
    "parallel group": (chain("blue", "blue"), chain("everywhere", "everywhere")),
}


def before_and_after(node, change: str) -> list[dict]:
    present = node.json("cluster", "export")
    return [with_objects(present, resources, everywhere={"Parallel": 1}) for resources in CHANGES[change]]


@pytest.mark.parametrize("change", [name if name in ("renamed group", "swapped addresses", "other possible owners") else long(name) for name in CHANGES])
def test_a_change_is_applied_rolled_back_and_restored(pair, change):
    n1, n2 = pair.nodes
    before, after = before_and_after(n1, change)
    apply(n1, before)
    update, backup = last_update(n1), make_backup(n1)
    for way_back in ("rollback", update), ("backup", "restore", backup):
        apply(n1, after)
        assert exported(n1) == definition(after)
        n2.cli("--yes", *way_back)
        assert exported(n2) == definition(before)


def await_undo(node) -> None:
    wait_for("the change is undone", lambda: not stored(node, "unconfirmed"), 15, every=0.1)


@pytest.mark.parametrize("change", [name if name == "renamed group" else long(name) for name in CHANGES])
def test_a_change_is_undone_without_confirmation(pair, change):
    n1 = pair.nodes[0]
    before, after = before_and_after(n1, change)
    apply(n1, before)
    apply(n1, after, "--confirm", "1s")
    await_undo(n1)
    assert exported(n1) == definition(before)


@pytest.mark.long
def test_the_timed_undo_finishes_a_partial_undo(pair):
    n1 = pair.nodes[0]
    present = n1.json("cluster", "export")
    before = with_objects(present, chain("blue", "blue") | {"old": program("blue", "old")})
    apply(n1, before)
    apply(n1, with_objects(present, chain("blue", "green") | {name: program("green", name) for name in ("new", "newer")}), "--confirm", "5s")
    n1.cli("resource", "delete", "new")
    create_program(n1, "old", "blue")
    n1.cli("group", "online", "green")
    assert pid_of(pair, "app") and stored(n1, "unconfirmed")
    await_undo(n1)
    assert exported(n1) == definition(before)
    assert not pid_of(pair, "app") and not pid_of(pair, "newer")


def test_an_invalid_result_or_a_running_resource_is_refused(pair):
    n1 = pair.nodes[0]
    present = n1.json("cluster", "export")
    for resources, cause in (({"ip1": address("blue", 100), "ip2": address("green", 100)}, "10.99.1.100"),
                             ({"disk1": disk("blue", 0), "disk2": disk("green", 0)}, DISKS[0]),
                             ({"db": program("blue", "db"), "app": program("green", "app", Dependencies=["db"])}, "'db'"),
                             (chain("blue", "blue") | {"db": program("blue", "db", Dependencies=["app"])}, "cycle"),
                             (chain("blue", "Blue"), "Blue"),
                             ({"bystander": program("blue", "bystander")}, "holdfast resource offline bystander")):
        refused = apply(n1, with_objects(present, resources), "--force", check=False)
        assert refused.returncode == 1 and cause in refused.stderr, refused.stderr
    assert n1.json("cluster", "export") == present


@pytest.mark.parametrize("way_back", [long("apply"), long("rollback"), "restore"])
def test_the_wanted_state_applies_only_at_creation(pair, way_back):
    n1 = pair.nodes[0]
    start_group(n1, "web")
    create_program(n1, "retired", "web")
    n1.cli("resource", "offline", "retired")
    export = n1.json("cluster", "export")
    assert export["resources"]["retired"]["PersistentState"] == 0 and "PersistentState" not in export["resources"]["web"]
    words = {"apply": ("apply", write_configuration(n1, export)), "rollback": ("rollback", last_update(n1)),
             "restore": ("backup", "restore", make_backup(n1))}[way_back]

    delete_group(n1, "web")
    n1.cli("--yes", *words)
    wait_for("web runs", lambda: pid_of(pair, "web"))
    assert n1.json("cluster", "export") == export and not pid_of(pair, "retired")

    n1.cli("resource", "online", "retired")
    n1.cli("resource", "offline", "web")
    pid, switched = pid_of(pair, "retired"), n1.json("cluster", "export")
    n1.cli("group", "set", "web", "Description=changed")
    n1.cli("--yes", *words)
    assert n1.json("cluster", "export") == switched
    assert (pid_of(pair, "retired"), pid_of(pair, "web")) == (pid, None)


def test_an_export_omits_implied_values(pair):
    n1 = pair.nodes[0]
    n1.cli("group", "create", "blue", "PersistentState=0")
    create_program(n1, "db", "blue", "PossibleOwners=n1", "PersistentState=0")
    n1.cli("resource", "set", "db", "--unset", "PossibleOwners", "--unset", "Dependencies")
    n1.cli("resource-type", "set", "script", "SeparateMonitor=1")
    n1.cli("resource-type", "set", "script", "--unset", "SeparateMonitor")
    export = n1.json("cluster", "export")
    assert export["resources"]["db"] == program("blue", "db") and not export.get("types")


def test_a_template_is_validated_as_a_whole(pair):
    n1 = pair.nodes[0]
    template = n1.folder / "address.toml"
    template.write_text(TEMPLATE)
    n1.cli("group", "create", "blue", "PersistentState=0")
    create(n1, "ip1", "blue", "ip-address", "Address=10.99.1.100/24", "Network=a")
    before, words = exported(n1), ("--yes", "group", "create", "proxy", "--template", str(template))
    refused = n1.cli(*words, "Address=10.99.1.100", check=False)
    assert refused.returncode == 1 and "10.99.1.100" in refused.stderr and exported(n1) == before
    n1.cli(*words, "Address=10.99.1.101")
    assert "proxy" in exported(n1)["groups"]


# Concurrent changes


def test_apply_shows_a_new_plan_after_a_concurrent_change(pair):
    n1, n2 = pair.nodes
    n1.cli("group", "create", "blue", "PersistentState=0", "Description=first")
    wanted = n1.json("cluster", "export")
    wanted["groups"]["blue"]["Description"] = "planned"
    with at_prompt(n1, "apply", write_configuration(n1, wanted)) as terminal:
        n2.cli("group", "set", "blue", "Description=concurrent")
        second = terminal.answer("y")
        assert Terminal.PROMPT in second and "Description=planned" in second
        assert stored(n1, "groups/blue")["Description"] == "concurrent"
        terminal.answer("y")
        assert terminal.exit_code() == 0
    assert stored(n1, "groups/blue")["Description"] == "planned"


def test_an_import_keeps_a_concurrent_value(pair):
    n1, n2 = pair.nodes
    n1.cli("db", "set", "apps/import", "Text=first")
    with at_prompt(n1, "db", "import", write_configuration(n1, {"apps/import": {"Text": "imported"}})) as terminal:
        n2.cli("db", "set", "apps/import", "Text=concurrent")
        terminal.answer("y")
        assert terminal.exit_code() == 1
    assert stored(n1, "apps/import") == {"Text": "concurrent"}


def test_a_deletion_keeps_a_concurrent_subkey(pair):
    n1, n2 = pair.nodes
    n1.cli("db", "set", "apps/delete", "Text=first")
    with at_prompt(n1, "db", "delete", "apps/delete") as terminal:
        n2.cli("db", "set", "apps/delete/cart", "Text=concurrent")
        terminal.answer("y")
        assert terminal.exit_code() == 1
    assert stored(n1, "apps/delete/cart") == {"Text": "concurrent"}


@pytest.fixture
def bus(pair):
    made = Bus(pair.nodes[0], pathlib.Path(tempfile.mkdtemp(dir=pair.folder)))
    yield made
    made.close()


def test_the_bus_refuses_a_change_that_is_based_on_old_values(pair, bus):
    n1 = pair.nodes[0]
    n1.cli("group", "create", "blue", "PersistentState=0", "Description=first")
    update = last_update(n1)

    def configure(seen: str) -> tuple[str, ...]:
        return "ConfigureIfUnchanged", "ssasa{sas}sb", "group-set", "blue", "1", "Description=form", "0", seen, "false"

    def settings() -> str:
        return bus.call(PATH, "", "Settings", "ss", "group", "blue")[0]

    def previewed_rollback() -> tuple[str, ...]:
        changes = json.loads(bus.call(PATH, "", "RedactedRollback", "tb", update, "true")[0])["changes"]
        return "RollbackIfUnchanged", "tas", update, str(len(changes)), *changes

    stale = settings()
    n1.cli("group", "set", "blue", "Description=concurrent")
    assert "changed Description" in bus.refused("root", PATH, NAME, *configure(stale))
    assert "not an answer of Settings" in bus.refused("root", PATH, NAME, *configure("[]"))
    assert stored(n1, "groups/blue")["Description"] == "concurrent"
    current = settings()
    n1.cli("group", "set", "blue", "Priority=3000")  # The form does not replace this property.
    bus.call(PATH, "", *configure(current))
    assert exported(n1)["groups"]["blue"] == {"Description": "form", "Priority": 3000}

    rollback = previewed_rollback()
    n1.cli("group", "create", "green", "PersistentState=0")
    assert "changed the configuration" in bus.refused("root", PATH, NAME, *rollback)
    assert "green" in exported(n1)["groups"]
    bus.call(PATH, "", *previewed_rollback())
    assert exported(n1)["groups"] == {"blue": {"Description": "first"}, "bystander": {}}


# A node that was off


def test_a_rollback_to_a_future_update_is_refused(pair):
    n1 = pair.nodes[0]
    n1.cli("db", "set", "apps/future", "Text=now")
    for words in ("rollback",), ("db", "rollback", "apps/future"):
        refused = n1.cli("--yes", *words, str(int(last_update(n1)) + 1000), check=False)
        assert refused.returncode == 1 and "the newest update is" in refused.stderr


@pytest.mark.parametrize("final", ["wrong", long("first")])
def test_a_rollback_inside_a_gap_is_refused(pair, final):
    """With the final value `first`, the missed updates undo each other."""
    n1, n2 = pair.nodes

    def write(text: str) -> str:
        n1.cli("group", "set", "blue", f"Description={text}")
        n1.cli("db", "set", "apps/shop", f"Text={text}")
        return last_update(n1)

    def texts(node) -> set[str]:
        return {stored(node, "groups/blue")["Description"], stored(node, "apps/shop")["Text"]}

    def roll_back(node, update: str) -> list:
        return [node.cli("--yes", *words, update, check=False) for words in (("rollback",), ("db", "rollback", "apps/shop"))]

    n1.cli("group", "create", "blue", "PersistentState=0")
    before_gap, postmortem = write("first"), n2.cli("postmortem", "--list", check=False)
    wait_for("n2 has the update", lambda: texts(n2) == {"first"})
    n2.stop()
    inside = write("good")
    write(final)
    n2.start()
    pair.wait_members(pair.nodes)

    for refused in roll_back(n2, inside):
        assert refused.returncode == 1 and "out of the cluster" in refused.stderr and "holdfast --node n1" in refused.stderr
    assert texts(n2) == {final}
    assert "Node 'n2' missed the updates" in n2.cli("log").stdout and "missed" not in n1.cli("log", "--limit", "2").stdout
    if final != "first":
        gap = next(entry["gap"] for entry in n2.json("log") if "gap" in entry)
        assert int(before_gap) < gap["first"] <= int(inside) < gap["last"]
    warned = n2.cli("postmortem", "--list", check=False)
    assert warned.returncode == postmortem.returncode and "missed the updates" in warned.stderr

    assert [done.returncode for done in roll_back(n1, inside)] == [0, 0] and texts(n1) == {"good"}
    assert [done.returncode for done in roll_back(n2, before_gap)] == [0, 0] and texts(n2) == {"first"}


@pytest.mark.long
@pytest.mark.parametrize("afterwards", ["deleted", "created again"])
def test_a_node_that_was_off_cleans_its_hosts_file(pair, afterwards):
    n1, n2 = pair.nodes
    for node in pair.nodes:
        node.sh("echo 127.0.0.1 localhost >/srv/hosts")
    n1.cli("group", "create", "db", "PersistentState=0")
    create(n1, "ip", "db", "ip-address", "Address=10.99.1.121/24", "Network=a")
    create(n1, "name", "db", "network-name", "Name=db.cluster.test", "DnsServer=10.99.1.254", "UpdateTimeout=500", "HostsFile=/srv/hosts", "Dependencies=ip")
    backup = make_backup(n1)
    n1.cli("group", "online", "db", "--node", "n2")
    assert "db.cluster.test" in n2.sh("cat /srv/hosts")
    n2.stop()
    delete_group(n1, "db")
    if afterwards == "created again":
        restore(n1, backup)
    n2.start()
    pair.wait_members(pair.nodes)
    wait_for("the entry is gone", lambda: all(node.sh("cat /srv/hosts") == "127.0.0.1 localhost" for node in pair.nodes), 10)
