"""org.holdfast.Cluster1 on a bus of its own, with busctl as anybody has it and the real polkitd."""
from __future__ import annotations

import json
import os
import pathlib
import signal
import subprocess
import tempfile
import time

import pytest
from bus import NAME, PATH, Bus
from hfcluster import BUILD, wait_for
from scenario import two_with_web

GROUP = f"{PATH}/group/web"


class Listener:
    """Every signal of the cluster since it began."""

    def __init__(self, bus: Bus):
        self.file = bus.folder / "signals"
        self.process = bus.popen("busctl", f"--address={bus.address}", "--json=short", "--match=type='signal',path_namespace='" + PATH + "'",
                                 "monitor", stdout=open(self.file, "w"))
        wait_for("it listens", lambda: "became a monitor" in (bus.folder / "log").read_text(), 10)

    def seen(self, member: str) -> list[dict]:
        messages = [json.loads(line) for line in self.file.read_text().splitlines() if line.startswith("{") and line.endswith("}")]
        return [m for m in messages if m.get("member") == member]

    def changes(self, path: str, name: str) -> list:
        """Values that a property took."""
        return [m["payload"]["data"][1][name]["data"] for m in self.seen("PropertiesChanged")
                if m["path"] == path and name in m["payload"]["data"][1]]

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


@pytest.fixture(scope="module")
def two():
    with two_with_web() as cluster:
        yield cluster


@pytest.fixture
def bus(two):
    made = Bus(two.nodes[0], pathlib.Path(tempfile.mkdtemp(dir=two.folder)))
    try:
        yield made
    finally:
        made.close()
        print((made.folder / "log").read_text())


def test_the_cluster_is_on_the_bus(two, bus):
    assert bus.get(PATH, "", "State", user="nobody") == "member"
    assert bus.get(PATH, "", "Name") == "test" and bus.get(PATH, "", "Quorum") == "held"
    members = bus.busctl("introspect", NAME, GROUP, f"{NAME}.Group").stdout
    assert "Move" in members and "Owner" in members, members
    objects = json.loads(bus.busctl("call", NAME, PATH, "org.freedesktop.DBus.ObjectManager", "GetManagedObjects", user="nobody").stdout)
    assert {f"{PATH}/node/n1", f"{PATH}/node/n2", GROUP, f"{PATH}/resource/web_2dip"} <= set(objects["data"][0]), objects
    assert json.loads(bus.call(PATH, "", "Status", user="nobody")[0])["cluster_name"] == "test"
    assert json.loads(bus.call(PATH, "", "Why", "ss", "web", "")[0])["state"] == "Online"


def test_a_group_moves_and_everybody_hears(two, bus):
    before = bus.get(GROUP, ".Group", "Owner")
    target = "n2" if before == "n1" else "n1"
    listener = Listener(bus)
    try:
        bus.call(GROUP, ".Group", "Move", "s", target)
        wait_for("the new owner is told", lambda: target in listener.changes(GROUP, "Owner"), 20)
        wait_for("and that it is online", lambda: listener.changes(GROUP, "State")[-1:] == ["Online"], 20)
        events = [m["payload"]["data"] for m in listener.seen("Event")]
        assert ["VALUE", "groups/web:Owner", before[1:], target[1:]] in [e[:4] for e in events], events
        assert not any(e[6] for e in events), "nothing was dropped"
        # With everything that the command line can say, and waiting for the effect.
        bus.call(PATH, "", "Command", "sssasbu", "group-move", "web", before, "0", "false", "2000")
        assert two.group_online("web", two.nodes[0]) == before
        bus.call(PATH, "", "Command", "sssasbu", "group-create", "other", "", "1", "PreferredOwners=n1,n2", "false", "0")
        wait_for("a new object is told", lambda: [m for m in listener.seen("InterfacesAdded") if m["payload"]["data"][0].endswith("/other")], 10)
        bus.call(f"{PATH}/group/other", ".Group", "Set", "as", "2", "FailoverThreshold=7", "PreferredOwners")
        wait_for("properties change", lambda: "7" in [p["FailoverThreshold"] for p in listener.changes(f"{PATH}/group/other", "Properties")], 10)
        bus.call(PATH, "", "Command", "sssasbu", "group-delete", "other", "", "0", "false", "0")
        wait_for("and its end", lambda: [m for m in listener.seen("InterfacesRemoved") if m["payload"]["data"][0].endswith("/other")], 10)
    finally:
        listener.close()


def test_questions_of_the_command_line(two, bus):
    """The same JSON, by the rights of whoever asks. n1 has decided every move so far, so it knows them without a journal."""
    n1 = two.nodes[0]
    place = bus.get(GROUP, ".Group", "Owner")
    other = "n2" if place == "n1" else "n1"
    assert json.loads(bus.call(PATH, "", "Overview", user="nobody")[0])["groups"][0]["name"] == "web"
    supposed = ("asasa(sssasb)", "0", "0", "1", "group-move", "web", other, "0", "false")
    forecast = json.loads(bus.call(PATH, "", "WhatIf", *supposed, user="nobody")[0])
    assert [(m["group"], m["from"], m["to"]) for m in forecast["moves"]] == [("web", place, other)], forecast
    assert "'group-fly'" in bus.refused("root", PATH, NAME, "WhatIf", "asasa(sssasb)", "0", "0", "1", "group-fly", "web", "", "0", "false")
    n1.cli("group", "move", "web", other)
    events = [json.loads(line) for line in bus.call(PATH, "", "Events", "as", "1", "VALUE", user="nobody")[0].splitlines()]
    assert ("groups/web:Owner", other[1:]) in [(e["object"], e["new_value"]) for e in events], events
    assert {e["kind"] for e in events} == {"VALUE"}
    assert "'GROUP' is not an event kind" in bus.refused("nobody", PATH, NAME, "Events", "as", "1", "GROUP")
    newest = json.loads(bus.call(PATH, "", "Failovers", user="nobody")[0])[-1]
    assert (newest["group"], newest["to"]) == ("web", other), newest
    told = json.loads(bus.call(PATH, "", "Postmortem", "s", newest["id"], user="nobody")[0])
    assert told["id"] == newest["id"] and "placement" in [step["name"] for step in told["steps"]], told
    assert "Cannot find the failover '--list'" in bus.busctl("call", "--", NAME, PATH, NAME, "Postmortem", "s", "--list", check=False).stderr
    assert "as root" in bus.refused("nobody", PATH, NAME, "Check")
    check = json.loads(bus.call(PATH, "", "Check")[0])
    assert [node["node"] for node in check["nodes"]] == ["n1", "n2"] and check["nodes"][1]["items"]["service"] == "ok", check


def test_who_may_change(two, bus):
    move = (GROUP, f"{NAME}.Group", "Move", "s", "")
    why = bus.refused("nobody", *move)
    assert "only root and members of group holdfast-admin" in why and "polkit, which could authorize other users, is not installed" in why, why
    bus.start_polkit()
    why = bus.refused("nobody", *move)
    assert "polkit requires a password" in why, why
    bus.call(GROUP, ".Group", "Set", "as", "1", "FailoverThreshold=7", user="daemon")
    newest = two.nodes[0].json("log", "groups/web", "--limit", "1")[0]
    assert "asked by root via D-Bus for daemon" in newest["cause"] and newest["changes"][0]["new_value"] == 7, newest


def test_the_database_keeps_its_access_control(two, bus):
    n1 = two.nodes[0]
    n1.cli("db", "set", "apps/pg", "Term=1", "--type", "number")
    n1.cli("db", "set", "apps/pg/secret", "Password=x")
    n1.cli("db", "access", "apps/pg", "user:nobody=rw")
    n1.cli("db", "access", "apps/pg/secret", "user:root=r")
    seen = bus.call(PATH, ".Database", "Read", "su", "apps", "0", user="nobody")[0]
    assert seen["apps/pg"]["Term"]["data"] == 1 and "apps/pg/secret" not in seen, seen
    assert bus.call(PATH, ".Database", "Read", "su", "apps/pg/secret", "0")[0]["apps/pg/secret"]["Password"]["data"] == "x"
    step = ("a(ssv)a(ss)a(ssv)a(ss)", "1", "apps/pg", "Term", "u", "1", "1", "apps/pg", "Primary", "2", "apps/pg", "Term", "u", "2",
            "apps/pg", "Primary", "s", "n1", "0")
    bus.call(PATH, ".Database", "Commit", *step, user="nobody")
    assert n1.json("db", "get", "apps/pg") | {"Access": 0} == {"Term": 2, "Primary": "n1", "Access": 0}
    assert "is '2', not '1' as expected" in bus.refused("nobody", PATH, f"{NAME}.Database", "Commit", *step)
    assert "may not change 'apps/pg/secret'" in bus.refused("nobody", PATH, f"{NAME}.Database", "Set", "ssv", "apps/pg/secret", "Password", "s", "y")
    n1.cli("db", "delete", "apps", "--recursive")


def test_the_service_goes_and_comes(two, bus):
    n1 = two.nodes[0]
    assert bus.get(PATH, "", "State") == "member"
    pid, listener = bus.pid(), Listener(bus)
    try:
        n1.stop()
        wait_for("it says so", lambda: bus.get(PATH, "", "State") == "unreachable", 10)
        assert "Cannot reach holdfastd" in bus.refused("root", GROUP, f"{NAME}.Group", "Offline")
        assert "Cannot reach holdfastd" in bus.refused("nobody", PATH, NAME, "Status")
        n1.start()
        wait_for("it is back", lambda: bus.get(PATH, "", "State") == "member", 30)
        wait_for("with its groups", lambda: bus.get(GROUP, ".Group", "State") == "Online", 30)
        assert bus.pid() == pid
        assert "unreachable" in listener.changes(PATH, "State") and listener.changes(PATH, "State")[-1] == "member"
        # One that hangs holds up those who ask it, and nobody else.
        n1.signal_service(signal.SIGSTOP)
        asking = bus.popen("busctl", f"--address={bus.address}", "call", NAME, PATH, NAME, "Status", stdout=subprocess.DEVNULL)
        began = time.monotonic()
        assert bus.get(PATH, "", "Name", user="nobody") == "test" and time.monotonic() - began < 2
        assert asking.poll() is None
        n1.signal_service(signal.SIGCONT)
        assert asking.wait(timeout=30) == 0
    finally:
        if n1.process:
            n1.signal_service(signal.SIGCONT)
        listener.close()


def test_going_back_takes_the_right_to_change(two, bus):
    n1 = two.nodes[0]
    n1.cli("group", "set", "web", "FailoverThreshold=5")
    good = n1.json("log", "--limit", "1")[0]["sequence"]
    n1.cli("group", "set", "web", "FailoverThreshold=6")
    bus.start_polkit()
    assert "polkit requires a password" in bus.refused("nobody", PATH, NAME, "Rollback", "tb", str(good), "false")
    assert "polkit requires a password" in bus.refused("nobody", PATH, NAME, "Log", "stu", "", "0", "5")
    assert "nodes" in json.loads(bus.call(PATH, "", "Check", user="daemon")[0])
    shown = json.loads(bus.call(PATH, "", "Rollback", "tb", str(good), "true", user="daemon")[0])
    assert not shown["done"] and len(shown["changes"]) == 1 and "FailoverThreshold" in shown["changes"][0], shown
    assert n1.json("group", "show", "web")["properties"]["FailoverThreshold"] == "6"
    assert json.loads(bus.call(PATH, "", "Rollback", "tb", str(good), "false", user="daemon")[0])["done"]
    assert n1.json("group", "show", "web")["properties"]["FailoverThreshold"] == "5"
    newest = json.loads(bus.call(PATH, "", "Log", "stu", "groups/web", "0", "1", user="daemon")[0])[0]
    assert "asked by root via D-Bus for daemon" in newest["cause"], newest


def test_a_slow_reader_hears_how_much_he_missed(two, bus):
    """4 MiB of events wait in the cluster service for one that does not read."""
    n1, listener = two.nodes[0], Listener(bus)
    bus.get(PATH, "", "State")
    pid = bus.pid()
    try:
        os.kill(pid, signal.SIGSTOP)
        for letter in "abcdef":
            keys = {"apps/many": {f"Value{i}": letter * 1000 for i in range(900)}}
            n1.exec(str(BUILD / "bin/holdfast"), "--socket", str(n1.socket), "db", "import", "-", input=json.dumps(keys))
    finally:
        os.kill(pid, signal.SIGCONT)
    n1.cli("db", "set", "apps/last", "Word=1")
    wait_for("the last event", lambda: any(m["payload"]["data"][1] == "apps/last:Word" for m in listener.seen("Event")), 60)
    dropped = [m["payload"]["data"][6] for m in listener.seen("Event")]
    assert sum(dropped) > 0 and len(dropped) + sum(dropped) >= 5400, (len(dropped), sum(dropped))
    listener.close()
    n1.cli("db", "delete", "apps", "--recursive")


@pytest.mark.long
def test_form_methods(two, bus):
    n1 = two.nodes[0]
    bus.start_polkit()
    n1.cli("group", "create", "side", "PersistentState=0", "Requires=web", "SameNodeAs=web")
    n1.cli("resource", "create", "job", "--group", "side", "--type", "generic-program", "CommandLine=/bin/true", "Environment=KEY=hunter2")
    wait_for("the relations are published", lambda: bus.get(f"{PATH}/group/side", ".Group", "Requires") == ["web"], 10)
    assert [bus.get(f"{PATH}/group/side", ".Group", name) for name in ("SameNodeAs", "ApartFrom", "Parallel", "InstanceOf")] == ["web", [], False, ""]
    for question in (("Settings", "ss", "resource", "job"), ("RedactedLog", "stu", "", "0", "5")):
        answer = bus.call(PATH, "", *question)[0]
        assert "Environment" in answer and "hunter2" not in answer
    assert "hunter2" in bus.call(PATH, "", "Log", "stu", "", "0", "5")[0]

    # polkit authorizes the user daemon, who cannot read the secret that the mark stands for.
    add = ("Configure", "ssasa{sas}b", "resource-set", "job", "0", "1", "Environment", "2", "(only administrators see it)", "A=1,B=2", "false")
    create = ("CreateFromTemplate", "ssasb", "address", "proxy", "2", "Address=10.99.1.7", "Unit=nginx", "true")
    for call in (("CheckAccess",), ("SharedDisks",), add, create):
        assert "polkit" in bus.refused("nobody", PATH, NAME, *call)
        assert "hunter2" not in bus.busctl("call", NAME, PATH, NAME, *call, user="daemon").stdout
    configuration = n1.json("cluster", "export")
    assert configuration["resources"]["job"]["Environment"] == ["KEY=hunter2", "A=1,B=2"] and "proxy" not in configuration["groups"]

    assert "paths are not accepted" in bus.refused("root", PATH, NAME, "CreateFromTemplate", "ssasb", str(bus.templates / "address.toml"), "g", "0", "true")
    assert "not supported" in bus.refused("root", PATH, NAME, "Configure", "ssasa{sas}b", "group-delete", "side", "0", "0", "false")
    assert "does not exist" in bus.refused("root", PATH, NAME, "Settings", "ss", "group", "missing")
    assert "no such object" in bus.refused("root", PATH, NAME, "Settings", "ss", "alerts", "x")
    n1.cli("--yes", "group", "delete", "side", "--force")
