"""Files follow a resource: a program that knows nothing of the cluster finds its newest state on each node.

HOLDFAST_REPEAT=N: it changes its node 5 N times.
"""
from __future__ import annotations

import json
import os
import pathlib

from conftest import REPEAT
from hfcluster import Cluster, Node, wait_for
from restoring import await_capture
from scenario import online_on

# Counts in a file of its node, and notes for the test what it found when it began and what it wrote last.
PROGRAM = """#!/usr/bin/python3
import os, sys, time
notes = sys.argv[1]
os.makedirs("/srv/app", exist_ok=True)
try:
    number = int(open("/srv/app/state").read())
except FileNotFoundError:
    number = 0
open(notes, "a").write(f"found {number}\\n")
while True:
    number += 1
    with open("/srv/app/new", "w") as new:
        new.write(str(number))
    os.rename("/srv/app/new", "/srv/app/state")
    open(notes, "a").write(f"wrote {number}\\n")
    time.sleep(0.05)
"""


def noted(notes: pathlib.Path) -> list[tuple[str, int]]:
    return [(word, int(number)) for word, number in (line.split() for line in notes.read_text().splitlines())] if notes.exists() else []


def test_a_program_finds_its_newest_state(tmp_path):
    program, notes = tmp_path / "program", tmp_path / "notes"
    program.write_text(PROGRAM)
    program.chmod(0o755)
    with Cluster(3, journals=True) as c:
        n1 = c.nodes[0]
        n1.cli("group", "create", "app")
        n1.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", f"CommandLine={program} {notes}")
        n1.cli("checkpoint", "add", "app", "/srv/app")
        n1.cli("group", "online", "app")
        for turn in range(5 * REPEAT):
            owner = c.node(online_on(c, "app", n1))
            before = len(noted(notes))
            wait_for("it counts", lambda: len(noted(notes)) > before + 5, 20)  # noqa: B023
            if turn % 5 == 4:
                # A service that dies: its monitor ends the program, and what is older than a second was captured.
                wait_for("something was captured", lambda: n1.json("checkpoint", "list")[0]["versions"], 10)
                owner.kill_service()
                rest = [n for n in c.nodes if n is not owner]
                last = noted(notes)[-1][1]
                wait_for("it begins elsewhere", lambda: online_on(c, "app", rest[0]) != owner.name, 30)  # noqa: B023
                wait_for("it looked", lambda: sum(1 for word, _ in noted(notes) if word == "found") == turn + 2, 20)  # noqa: B023
                found = [number for word, number in noted(notes) if word == "found"][-1]
                assert last - 40 <= found <= noted(notes)[-1][1], (last, found)
                owner.start()
                c.wait_members(c.nodes, 60)
                n1 = c.nodes[0]
                continue
            n1.cli("group", "move", "app")
            wait_for("it looked", lambda: sum(1 for word, _ in noted(notes) if word == "found") == turn + 2, 20)  # noqa: B023
            log = noted(notes)
            at = max(i for i, (word, _) in enumerate(log) if word == "found")
            # It may have been ended between its last write and the note about it.
            assert log[at][1] in (log[at - 1][1], log[at - 1][1] + 1), f"it had written {log[at - 1][1]} and found {log[at][1]}"


def test_diff_shows_a_change_between_two_large_ids_of_an_acl():
    with Cluster(1, journals=True) as c:
        (node,) = c.nodes
        node.exec("sh", "-c", "touch /srv/app.conf && setfacl -m u:3000000000:r /srv/app.conf")
        node.start_app("CheckpointFiles=/srv/app.conf")
        await_capture(node, "app")
        node.cli("group", "offline", "app")
        node.exec("setfacl", "-b", "-m", "u:3000000001:r", "/srv/app.conf")
        assert [change["what"] for change in node.json("checkpoint", "diff", "app")["changes"]] == [["ACL"]]


def test_an_older_version_comes_back(tmp_path):
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        n1.start_app("CheckpointFiles=/srv/app.conf")
        owner = c.node(online_on(c, "app", n1))

        def versions() -> list[dict]:
            return n1.json("checkpoint", "list")[0]["versions"]

        for text in ("first", "second"):
            known = len(versions())
            owner.exec("sh", "-c", f"echo {text} >/srv/app.conf")
            wait_for("it is captured", lambda: len(versions()) > known, 5)  # noqa: B023
        first, second = (v["version"] for v in versions()[-2:])
        (shown,) = n1.json("checkpoint", "show", "app", str(first))["files"]
        assert (shown["path"], shown["bytes"], shown["owner"], shown["kind"]) == ("/srv/app.conf", 6, "root", "file"), shown
        (change,) = n2.json("checkpoint", "diff", "app", str(first), str(second))["changes"]
        assert change["what"] == ["content"] and change["diff"] == "@@ -1 +1 @@\n-first\n+second\n", change
        assert "No differences" in owner.cli("checkpoint", "diff", "app").stdout
        refused = n1.cli("checkpoint", "restore", "app", str(first), check=False)
        assert refused.returncode == 1 and "offline" in refused.stderr
        n1.cli("checkpoint", "save", "app", str(tmp_path / "saved"))
        assert n1.exec("tar", "--zstd", "-xPOf", str(tmp_path / "saved"), "/srv/app.conf").stdout == "second\n"
        n1.cli("group", "offline", "app")
        n1.cli("checkpoint", "restore", "app", str(first))
        n1.cli("group", "move", "app", (n2 if owner is n1 else n1).name)
        n1.cli("group", "online", "app")
        assert c.node(online_on(c, "app", n1)).exec("cat", "/srv/app.conf").stdout == "first\n"
        assert json.loads(n1.cli("log", "resources/app", "--json").stdout)


def test_paths_come_and_go_while_it_is_offline(tmp_path):
    """What a version does not know of stays as it is."""
    with Cluster(1, journals=True) as c:
        (n1,) = c.nodes
        n1.exec("sh", "-c", "mkdir -p /srv/a /srv/b; echo a >/srv/a/file; echo b >/srv/b/file")
        n1.cli("group", "create", "app")
        n1.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", "CommandLine=/bin/sleep 1000000")
        n1.cli("checkpoint", "add", "app", "/srv/a/")
        n1.cli("group", "online", "app")
        n1.cli("group", "offline", "app")
        n1.cli("checkpoint", "add", "app", "/srv/b")
        n1.cli("group", "online", "app")
        assert n1.exec("cat", "/srv/a/file", "/srv/b/file").stdout == "a\nb\n"
        n1.cli("group", "offline", "app")
        n1.cli("checkpoint", "remove", "app", "/srv/a")
        n1.exec("sh", "-c", "echo mine >/srv/a/file; rm /srv/b/file")
        n1.cli("group", "online", "app")
        assert n1.exec("cat", "/srv/a/file", "/srv/b/file").stdout == "mine\nb\n"


def test_what_follows_a_running_resource_is_captured_at_once():
    """A failover right after `checkpoint add` finds the files."""
    with Cluster(2, journals=True) as c:
        n1 = c.nodes[0]
        n1.start_app()
        owner = c.node(online_on(c, "app", n1))
        other = next(n for n in c.nodes if n is not owner)
        owner.exec("sh", "-c", "echo one >/srv/one; echo two >/srv/two")

        def newest() -> list[str]:
            return [f["path"] for f in other.json("checkpoint", "show", "app")["files"]]

        for path, known in (("/srv/one", ["/srv/one"]), ("/srv/two", ["/srv/one", "/srv/two"])):
            n1.cli("checkpoint", "add", "app", path)
            wait_for(f"{path} is captured", lambda: newest() == known, 10)  # noqa: B023
        n1.cli("checkpoint", "remove", "app", "/srv/one")
        wait_for("what follows no more is in no new version", lambda: newest() == ["/srv/two"], 10)
        owner.power_loss()
        wait_for("it is taken over", lambda: c.group_online("app", other) == other.name, 60)
        assert other.exec("cat", "/srv/two").stdout == "two\n"
        assert other.exec("ls", "/srv").stdout == "two\n"


def test_files_are_part_of_a_backup(tmp_path):
    file = str(tmp_path / "backup")
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes

        def content() -> str:
            return c.node(online_on(c, "app", n1)).exec("cat", "/srv/app.conf").stdout

        def newest_holds(text: str) -> bool:
            n1.exec("rm", "-f", str(tmp_path / "saved"))
            n1.cli("checkpoint", "save", "app", str(tmp_path / "saved"))
            return n1.exec("tar", "--zstd", "-xPOf", str(tmp_path / "saved"), "/srv/app.conf").stdout == text

        n1.start_app("CheckpointFiles=/srv/app.conf")
        owner = c.node(online_on(c, "app", n1))
        owner.exec("sh", "-c", "echo saved >/srv/app.conf")
        wait_for("it is captured", lambda: newest_holds("saved\n"), 10)
        n2.cli("backup", "create", file)
        (files,) = n1.json("backup", "inspect", file)["files"]
        assert (files["resource"], files["files"]) == ("app", 1), files

        owner.exec("sh", "-c", "echo newer >/srv/app.conf")
        wait_for("it is captured", lambda: newest_holds("newer\n"), 10)
        skipped = n1.cli("--json", "backup", "restore", file, "--group", "app", "--yes", check=False)
        told = json.loads(skipped.stdout)["files"]
        assert skipped.returncode == 1 and not told[0]["done"] and "offline" in told[0]["remark"], told
        n1.cli("group", "offline", "app")
        told = n1.json("backup", "restore", file, "--yes")["files"]
        assert not told[0]["done"] and "--group app" in told[0]["remark"], told
        n2.cli("backup", "restore", file, "--group", "app", "--yes")
        n1.cli("group", "online", "app")
        assert content() == "saved\n"

        # Made anew it has them before it starts, also where they never were.
        n1.cli("group", "offline", "app")
        n1.cli("group", "delete", "app", "--force", "--yes")
        for node in c.nodes:
            node.exec("rm", "-f", "/srv/app.conf")
        n1.cli("backup", "restore", file, "--group", "app", "--yes")
        assert content() == "saved\n"

        # With another quorum LUN too; a version that nobody has any more is not named.
        for node in c.nodes:
            node.exec("sh", "-c", "echo other >/srv/other.conf")
        n1.cli("group", "create", "other")
        n1.cli("resource", "create", "other", "--group", "other", "--type", "generic-program", "CommandLine=/bin/sleep 1000000",
               "CheckpointFiles=/srv/other.conf")
        wait_for("it is captured", lambda: n1.json("checkpoint", "list", "other")[0]["versions"], 10)
        without = str(tmp_path / "without")
        n1.cli("backup", "create", without, "--no-files")
        n1.cli("backup", "create", str(tmp_path / "all"))
        for node in c.nodes:
            node.stop()
        for source, lost in ((without, ["app", "other"]), (str(tmp_path / "all"), [])):
            with open(c.target.image, "r+b") as image:
                size = image.seek(0, 2)
                image.truncate(0)
                image.truncate(size)
            config = ("--config", str(n1.config))
            assert n1.json("quorum", "rebuild", "--from", source, "--yes", "--force", *config)["files_lost"] == lost
        for node in c.nodes:
            node.exec("sh", "-c", "rm -f /srv/app.conf /srv/other.conf")
            node.start()
        c.wait_members(c.nodes, 60)
        assert content() == "saved\n"
        assert c.node(online_on(c, "other", n1)).exec("cat", "/srv/other.conf").stdout == "other\n"


def lies_open(c: Cluster, content: bytes) -> bool:
    """Whether the quorum LUN holds any of it. It has to be random: that gets no smaller, so it lies in an archive as it is."""
    image = pathlib.Path(c.target.image).read_bytes()
    return any(content[at:at + 32] in image for at in range(0, len(content) - 32, 10_000))


def test_only_nodes_of_the_cluster_read_the_files(tmp_path):
    """The quorum LUN is seen by others too. A secret is not on it, and each node has the file, one that joined later too."""
    secret, other = os.urandom(200_000), os.urandom(200_000)
    (tmp_path / "secret").write_bytes(secret)
    (tmp_path / "other").write_bytes(other)
    with Cluster(3, start=False, journals=True) as c:
        n1, n2, late = c.nodes
        c.nodes = [n1, n2]
        c.form()

        def make(name: str, *more: str) -> None:
            n1.cli("group", "create", name)
            n1.cli("resource", "create", name, "--group", name, "--type", "generic-program", "CommandLine=/bin/sleep 1000000",
                   f"CheckpointFiles=/srv/{name}", *more)

        def has(node: Node, name: str) -> bool:
            return node.exec("cmp", str(tmp_path / name), f"/srv/{name}", check=False).returncode == 0

        def kept(name: str) -> bool:
            (resource,) = n1.json("checkpoint", "list", name)
            return bool(resource["versions"]) and any(f["bytes"] == 200_000 for f in n1.json("checkpoint", "show", name)["files"])

        make("secret")
        n1.cli("group", "online", "secret")
        owner = c.node(online_on(c, "secret", n1))
        owner.exec("cp", str(tmp_path / "secret"), "/srv/secret")
        wait_for("it is captured", lambda: kept("secret"))
        assert not lies_open(c, secret)

        heir = n2 if owner is n1 else n1
        owner.kill_service()
        wait_for("it is taken over", lambda: c.group_online("secret", heir) == heir.name, 60)
        assert has(heir, "secret")
        owner.start()
        c.wait_members([n1, n2], 60)
        c.nodes.append(late)
        c.join(late)
        c.wait_members(c.nodes, 60)
        n1.cli("group", "move", "secret", "n3")
        wait_for("it is there", lambda: c.group_online("secret", n1) == "n3")
        assert has(late, "secret")

        # A node that has lost the key touches nothing, and says what is missing. What it keeps now lies open: the search above can fail.
        key, away = late.folder / "etc/tls/checkpoint.key", tmp_path / "key"
        late.stop()
        key.rename(away)
        late.exec("sh", "-c", "echo mine >/srv/secret")
        late.start()
        c.wait_members(c.nodes, 60)
        failed = n1.cli("group", "move", "secret", "n3", "--force", check=False)
        assert failed.returncode == 1 and "encrypted with key" in failed.stderr, failed
        assert late.exec("cat", "/srv/secret").stdout == "mine\n"
        late.exec("cp", str(tmp_path / "other"), "/srv/other")
        make("other", "PossibleOwners=n3")  # elsewhere it would be sealed
        n1.cli("group", "online", "other")
        wait_for("it is captured", lambda: kept("other"))
        assert lies_open(c, other)
        known = len(n1.json("checkpoint", "list", "other")[0]["versions"])
        away.rename(key)
        n1.cli("group", "move", "secret", "n3", "--force")
        assert has(late, "secret")
        # And what lay open is sealed from then on, though it has not changed.
        wait_for("it is sealed", lambda: len(n1.json("checkpoint", "list", "other")[0]["versions"]) > known, 60)


def test_a_backup_is_open_and_a_quorum_sealed(tmp_path):
    """The quorum LUN made anew from a backup has the files sealed again; a cluster with another key takes them too."""
    file, secret = str(tmp_path / "backup"), os.urandom(200_000)
    (tmp_path / "secret").write_bytes(secret)
    with Cluster(1, journals=True) as c:
        (n1,) = c.nodes
        n1.exec("cp", str(tmp_path / "secret"), "/srv/app.conf")
        n1.start_app("CheckpointFiles=/srv/app.conf")
        wait_for("it is captured", lambda: n1.json("checkpoint", "list")[0]["versions"])
        n1.cli("backup", "create", file)
        told = n1.json("backup", "restore", file, "--yes")["files"]
        assert told[0]["remark"] == "they match the backup", told
        key = (n1.folder / "etc/tls/checkpoint.key").read_text()

        def place() -> dict:
            return n1.json("db", "get", "resources/app/Checkpoints/1")

        before = place()
        del before["Lineage"]  # A rebuild ends it.
        for wiped in (False, True):
            n1.stop()
            if wiped:
                with open(c.target.image, "r+b") as image:
                    size = image.seek(0, 2)
                    image.truncate(0)
                    image.truncate(size)
            told = n1.json("quorum", "rebuild", "--from", file, "--yes", "--force", "--config", str(n1.config))
            assert told["files_lost"] == []
            n1.exec("rm", "/srv/app.conf")
            n1.start()
            c.wait_members(c.nodes, 60)
            online_on(c, "app", n1)
            n1.exec("cmp", str(tmp_path / "secret"), "/srv/app.conf")
            assert not lies_open(c, secret)
            if not wiped:
                assert place() == before, "what the LUN still held was known again"
    with Cluster(1, journals=True) as c:
        (n1,) = c.nodes
        assert (n1.folder / "etc/tls/checkpoint.key").read_text() != key
        n1.cli("backup", "restore", file, "--group", "app", "--yes")
        online_on(c, "app", n1)
        n1.exec("cmp", str(tmp_path / "secret"), "/srv/app.conf")
