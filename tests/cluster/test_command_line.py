"""The command as people use it on a node: files however they were saved, disks that are full, and what it says when it is done."""
from __future__ import annotations

import json
import os
import pathlib
import re
import shutil

import pytest
from hfcluster import Cluster, wait_for

ROOT = pathlib.Path(__file__).resolve().parents[2]


@pytest.fixture(scope="module")
def node():
    with Cluster(1) as c:
        c.nodes[0].cli("group", "create", "g")
        yield c.nodes[0]


def test_a_configuration_is_read_however_it_was_saved(node):
    toml, as_json = node.cli("cluster", "export").stdout, node.cli("--json", "cluster", "export").stdout
    saved = {"windows": lambda text: text.replace("\n", "\r\n").encode("utf-8-sig"), "utf-16": lambda text: text.encode("utf-16"),
             "big endian": lambda text: b"\xfe\xff" + text.encode("utf-16-be"), "spaces": lambda text: ("\n\n" + text + "\n").encode()}
    for how, encode in saved.items():
        for kind, text in (("toml", toml), ("json", as_json)):
            path = node.folder / f"{how}.{kind}"
            path.write_bytes(encode(text))
            assert "nothing to change" in node.cli("apply", str(path), "--dry-run").stdout, (how, kind)
    latin = node.folder / "latin.toml"
    latin.write_bytes(toml.replace("[cluster]", "[cluster]\nDescription = 'gr\u00fc\u00df'").encode("latin-1"))
    refused = node.cli("apply", str(latin), check=False)
    assert refused.returncode == 1 and ":2: invalid UTF-8" in refused.stderr, refused


def test_keys_and_passwords_are_read_however_they_were_saved(node):
    node.cli("db", "set", "apps/shop", "Name=gr\u00fcn")
    exported = json.loads(node.cli("--json", "db", "export", "apps").stdout)
    file = node.folder / "saved"
    node.cli("group", "create", "off")
    node.cli("group", "offline", "off")
    for encode in (lambda t: t.encode("utf-8-sig"), lambda t: t.encode("utf-16"), lambda t: t.replace("\n", "\r\n").encode()):
        file.write_bytes(encode(json.dumps(exported, indent=1, ensure_ascii=False)))
        node.cli("db", "delete", "apps/shop")
        node.cli("db", "import", str(file))
        assert node.json("db", "get", "apps/shop") == {"Name": "gr\u00fcn"}
        file.write_bytes(encode("KEY=gr\u00fcn\nMODE=x\n"))
        node.cli("resource", "create", "p", "--group", "off", "--type", "generic-program", "CommandLine=/bin/sleep 1000000",
                 "--from-file", f"Environment={file}")
        assert node.json("db", "get", "resources/p/Parameters")["Environment"] == ["KEY=gr\u00fcn", "MODE=x"]
        node.cli("resource", "delete", "p")


def test_an_empty_file_is_no_configuration(node):
    empty = node.folder / "empty.toml"
    for text in ("", "\n", "# nothing\n", "{}"):
        empty.write_text(text)
        assert node.cli("apply", str(empty), "--yes", check=False).returncode == 1, text
    assert json.loads(node.cli("--json", "group", "list").stdout)


def test_a_group_from_a_template_is_there_at_once(node):
    template = str(ROOT / "packaging/templates/address.toml")
    made = node.cli("--yes", "group", "create", "proxy", "--template", template, "Address=127.0.0.80", "Unit=nginx", "FailoverThreshold=3").stdout
    assert "holdfast group drill proxy" in made, made
    group = node.json("group", "show", "proxy")
    assert [group["resources"], group["properties"]["FailoverThreshold"]] == [["proxy-ip", "proxy-service"], "3"], group
    again = node.cli("--yes", "group", "create", "proxy", "--template", template, "Address=127.0.0.80", "Unit=nginx", check=False)
    assert again.returncode == 1 and "'proxy': the group already exists" in again.stderr, again
    node.cli("--yes", "group", "delete", "proxy", "--force")


def test_an_export_to_a_full_disk_fails(node):
    program = f"{node.build}/bin/holdfast --socket {node.socket}"
    for verb in ("cluster export", "--json cluster export", "db export"):
        done = node.exec("sh", "-c", f"{program} {verb} >/dev/full", check=False)
        assert done.returncode == 1 and "Cannot write the output" in done.stderr, (verb, done)
    # Who has read enough is no error.
    assert node.exec("sh", "-c", f"{program} db export | head -c 1", check=False).stderr == ""


def test_it_says_where_and_what_is_left_to_do():
    """What is told when a command is done, about nodes that are gone, and how to go on, is true and works."""
    with Cluster(2) as c:
        n1, n2 = c.nodes
        for group in "shop", "slow":
            n1.cli("group", "create", group, "PreferredOwners=n1")
        n1.cli("resource", "create", "shop", "--group", "shop", "--type", "generic-program", "CommandLine=/bin/sleep 1000000")
        # It takes its time to start.
        script = c.folder / "slow.sh"
        script.write_text("#!/bin/sh\ncase $1 in start) sleep 3; touch $0.on;; stop) rm -f $0.on;; monitor) test -e $0.on || exit 7;; esac\n")
        script.chmod(0o755)
        n1.cli("resource", "create", "slow", "--group", "slow", "--type", "script", f"Script={script}")
        assert "group 'shop' is online on n1" in n1.cli("group", "online", "shop").stdout
        assert "resource 'slow' is online on n1" in n1.cli("resource", "online", "slow").stdout
        assert "moved group 'shop' to n2" in n1.cli("group", "move", "shop").stdout
        n1.cli("group", "move", "shop", "n1")
        said = n1.cli("node", "pause", "n1", "--drain").stdout
        assert "group 'slow' is Online on n2" in said, said
        assert "stopped node 'n1'" in n1.cli("node", "stop", "n1").stdout, "also when it is asked itself"
        c.wait_members([n2])
        status = n2.status()
        assert [n["reaches_lun"] for n in status["nodes"]] == [False, True], "a dead node reaches nothing"
        about = [w for w in status["warnings"] if w.startswith("node 'n1'")]
        assert len(about) == 1 and "was stopped" in about[0] and "leaving" not in about[0], about
        if n1.process:
            n1.stop()
        n1.start()
        c.wait_members(c.nodes, 60)

        n1.cli("node", "resume", "n1")

        # A token is lost.
        add = ("--config", str(n1.config), "node", "add", "n3", "--address", "a=10.99.1.3", "--address", "b=10.99.2.3")
        lost, renewed = n1.json(*add), n1.json(*add, "--renew")
        assert renewed["node_id"] == lost["node_id"] and renewed["token"] != lost["token"]
        assert "already exists" in n1.cli(*add[:-1], "b=10.99.2.33", "--renew", check=False).stderr
        member = [word.replace("n3", "n2").replace(".3", ".2") for word in add[2:]]
        assert "already exists" in n1.cli(*add[:2], *member, "--renew", check=False).stderr
        refused = n1.cli(*add, check=False).stderr
        advice = re.search(r"holdfast (node evict n3)", refused)
        assert advice, refused
        n1.cli(*advice[1].split(), "--yes")
        n1.cli(*add)
        n1.cli(*advice[1].split(), "--yes")

        # "use --force" is for a verb that has it.
        n1.cli("resource", "create", "child", "--group", "shop", "--type", "generic-program", "CommandLine=/bin/sleep 1000000", "Dependencies=shop")
        n1.cli("group", "offline", "shop")
        refused = n1.cli("resource", "delete", "shop", check=False).stderr
        assert "--force" in refused
        n1.cli("resource", "delete", "shop", "--force")

        # An eviction that was done is not asked for.
        n2.stop()
        c.wait_members([n1])
        wait_for("n1 has all groups", lambda: all(g["owner"] == "n1" for g in n1.status()["groups"]), 30)
        n1.cli("node", "evict", "n2", "--yes")
        n2.start()
        wait_for("it knows that it was evicted", lambda: "evicted" in n2.status()["phase_reason"], 60)
        n2.stop()
        said = n2.cli("cluster", "destroy", "--yes", "--config", str(n2.config)).stdout
        assert "other nodes still list" not in said, said


def test_a_pipe_gets_whole_lines(node):
    node.cli("group", "create", "long")
    node.cli("resource", "create", "long", "--group", "long", "--type", "generic-program", f"CommandLine=sh -c 'exec sleep 1000000' {'x' * 200}")
    wait_for("nothing happens any more", lambda: node.cluster.group_online("long", node))
    assert "x" * 200 in node.cli("log", "resources/long").stdout
    kinds = {k["kind"]: k["internal"] for k in node.json("events", "--kinds")}
    shown = {line.split()[3] for line in node.cli("events").stdout.splitlines()}
    every = {line.split()[3] for line in node.cli("events", "--all").stdout.splitlines()}
    told = {json.loads(line)["kind"] for line in node.cli("events", "--json").stdout.splitlines()}
    assert "VALUE" in every and every == told, "programs get what they always got"
    assert shown == {kind for kind in every if not kinds[kind]} and shown


def test_what_people_wrote_does_not_drive_the_terminal(node):
    """Lines fit the screen there, and are whole elsewhere."""
    text = "\x1b[31m\u009b31m\u202e\u00e4 " + "and so on " * 30
    node.cli("db", "set", "apps/text", f"Text={text}")
    program = f"{node.build}/bin/holdfast --socket {node.socket}"

    def shown(verb: str) -> str:
        return node.exec("script", "-qec", f"{program} {verb}", "/dev/null", env={**os.environ, "COLUMNS": "80"}).stdout

    assert node.cli("db", "get", "apps/text", "Text").stdout == text + "\n", "a program gets what was stored"
    assert r"\x1b[31m\x9b31m\u202e" + "\u00e4 and so on" in shown("db get apps/text Text")
    assert not set("\x1b\u202e") & set(shown("log apps/text --applications") + shown("events --all"))
    name = "r" * 60
    node.cli("resource", "create", name, "--group", "g", "--type", "generic-program", "CommandLine=/bin/true")
    assert max(map(len, shown("resource list").splitlines())) <= 80
    assert name in node.cli("resource", "list").stdout


def test_a_new_machine_takes_the_place_of_a_dead_one():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        n1.cli("group", "create", "web", "PreferredOwners=n2,n1")
        n1.cli("resource", "create", "web", "--group", "web", "--type", "generic-program", "CommandLine=/bin/sleep 1000000", "PossibleOwners=n2,n1")
        n2.power_loss()
        c.wait_members([n1])
        wait_for("n1 has its groups", lambda: all(g["owner"] == "n1" for g in n1.status()["groups"]), 30)
        before = next(n for n in n1.status()["nodes"] if n["name"] == "n2")["addresses"]
        replace = ("--config", str(n1.config), "--yes", "node", "replace", "n2")
        assert n1.cli(*replace, "--address", "192.0.2.12", check=False).returncode != 0
        assert n1.json("node", "show", "n2")["state_text"] == "Down", "it was evicted for nothing"
        token = n1.json(*replace)["token"]
        shutil.rmtree(n2.folder / "etc")
        shutil.rmtree(n2.folder / "state", ignore_errors=True)
        for net, address in n2.address.items():
            n2.exec("ip", "addr", "replace", f"{address}/24", "dev", net)
            n2.port(net, True)
        n2.exec(str(n2.build / "bin/holdfast"), "cluster", "join", token, "--dir", str(n2.folder / "etc"), "--no-start")
        n2.localise()
        n2.start()
        c.wait_members(c.nodes, 60)
        assert next(n for n in n1.status()["nodes"] if n["name"] == "n2")["addresses"] == before
        assert n1.json("db", "get", "groups/web")["PreferredOwners"] == ["n2", "n1"]
        assert n1.json("db", "get", "resources/web")["PossibleOwners"] == ["n2", "n1"]
