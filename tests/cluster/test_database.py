"""The database as applications and administrators use it, its history, and a quorum LUN that is damaged."""
from __future__ import annotations

import concurrent.futures
import json
import select
import subprocess

import pytest
from administration import as_nobody
from hfcluster import Cluster, wait_for
from scenario import make_group, online_on

SLOT = 10 << 20  # a checkpoint slot; the first begins at 64 KiB
LOG = (64 << 10) + 2 * SLOT


def watch(node, key: str) -> subprocess.Popen:
    return subprocess.Popen(["ip", "netns", "exec", node.ns, str(node.build / "bin/holdfast"), "--socket", str(node.socket),
                             "db", "watch", key, "--json"], stdout=subprocess.PIPE, text=True)


def test_keys_and_values(three):
    n1, n2, n3 = three.nodes
    n1.cli("db", "set", "apps/shop", "Primary=n1")
    n1.cli("db", "set", "apps/shop", "Term=7", "--type", "number")
    assert n2.json("db", "get", "apps/shop") == {"Primary": "n1", "Term": 7}
    watcher, term = watch(n3, "apps/shop"), 7

    def heard() -> bool:
        nonlocal term
        n2.cli("db", "set", "apps/shop", f"Term={term + 1}", "--if", f"Term={term}", "--type", "number")
        term += 1
        return bool(select.select([watcher.stdout], [], [], 0.1)[0])

    try:
        wait_for("the watcher hears of a change", heard)
        event = json.loads(watcher.stdout.readline())
        assert event["change"]["name"] == "Term" and event["change"]["new_value"] > 7 and event["sequence"], event
    finally:
        watcher.kill()
        watcher.wait()
    late = n1.cli("db", "set", "apps/shop", "Term=9", "--if", "Term=7", "--type", "number", check=False)
    assert late.returncode == 1 and f"is '{term}', not '7' as expected" in late.stderr, late.stderr
    exported = n1.cli("db", "export", "apps").stdout
    n1.cli("db", "delete", "apps", "--recursive")
    assert n2.cli("db", "get", "apps/shop", check=False).returncode == 1
    n2.exec(str(n2.build / "bin/holdfast"), "--socket", str(n2.socket), "db", "import", "-", input=exported)
    assert json.loads(n3.cli("db", "export", "apps").stdout) == json.loads(exported)


def test_keys_go_back(three):
    n1, n2, _ = three.nodes
    n1.cli("db", "set", "apps/shop/prices", "Tea=3")
    n1.cli("db", "set", "apps/other", "Left=alone")
    then = n1.json("db", "set", "apps/shop/prices", "Milk=1")["sequence"]
    before = n1.cli("db", "export", "apps/shop").stdout
    n1.cli("db", "set", "apps/shop/prices", "Tea=4", "Sugar=2")
    n1.cli("db", "set", "apps/other", "Left=changed")
    n1.cli("db", "delete", "apps/shop", "--recursive")
    n1.cli("db", "set", "apps/shop/news", "Open=no")
    assert n1.cli("db", "rollback", "cluster", str(then), check=False).returncode == 2
    n2.cli("db", "rollback", "apps/shop", str(then))
    assert n1.cli("db", "export", "apps/shop").stdout == before
    assert n1.json("db", "get", "apps/other") == {"Left": "changed"}
    n1.cli("db", "delete", "apps", "--recursive")


def test_a_user_gets_what_is_his(three):
    n1 = three.nodes[0]
    three.folder.chmod(0o755)
    n1.cli("db", "set", "apps/pg", "Term=1")
    n1.cli("db", "set", "apps/pg/secret", "Password=x")
    n1.cli("db", "access", "apps/pg", "user:nobody=rw")
    n1.cli("db", "access", "apps/pg/secret", "user:root=r")
    assert as_nobody(n1, "db", "set", "apps/pg", "Term=2").returncode == 0
    for refused in (("db", "set", "apps/pg/secret", "Password=y"), ("db", "set", "groups/web", "Owner=1"), ("db", "set", "apps/other", "A=1"),
                    ("group", "create", "mine"), ("log",)):
        done = as_nobody(n1, *refused)
        assert done.returncode == 1 and ("holdfast-admin" in done.stderr or "may not change" in done.stderr), (refused, done.stderr)
    assert "Password" not in as_nobody(n1, "db", "export", "apps").stdout
    n1.cli("db", "delete", "apps", "--recursive")


FORGER = """
import ctypes, sys
api = ctypes.CDLL(sys.argv[1])
api.holdfast_connect.restype = api.holdfast_begin.restype = ctypes.c_void_p
client, change = ctypes.c_void_p(api.holdfast_connect(b"forger", 5000, None)), ctypes.c_void_p(api.holdfast_begin())
api.holdfast_set_text(change, b"apps/his", b"Word", b"one\\n1.0 <3> forged")
sys.exit(api.holdfast_commit(client, change, b"root via holdfast: group web is deleted\\n1.0 <3> forged", None, None))
"""


def test_a_user_speaks_in_no_other_name(three):
    n1 = three.nodes[0]
    three.folder.chmod(0o755)
    n1.cli("db", "set", "apps/his", "Word=none")
    n1.cli("db", "access", "apps/his", "user:nobody=rw", "*=r")
    n1.exec("setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "env", f"HOLDFAST_SOCKET={n1.socket}", "/usr/bin/python3", "-c", FORGER,
            str(n1.build / "lib/libholdfast.so"))
    wait_for("it is in the history", lambda: "transaction of nobody via forger: root via" in n1.cli("log", "--applications").stdout)
    wait_for("it is in the log", lambda: "forged" in n1.log.read_text())
    assert "\n1.0 <3>" not in n1.log.read_text() + n1.cli("log", "--applications").stdout
    n1.cli("db", "delete", "apps", "--recursive")


def test_the_login_of_the_quorum_is_shown_to_nobody():
    with Cluster(1) as c:
        (n1,) = c.nodes
        n1.stop()
        c.target.adm("--op", "new", "--mode", "account", "--user", "shop", "--password", "tr0ub@4dor-horse")
        c.target.adm("--op", "bind", "--mode", "account", "--tid", "1", "--user", "shop")
        n1.config.write_text(n1.config.read_text().replace(c.target.url, c.target.url.replace("//", "//shop%tr0ub@4dor-horse@")))
        n1.start()
        wait_for("it logs in", n1.is_member)
        shown = n1.cli("quorum", "status", "--json").stdout + n1.cli("cluster", "status", "--json").stdout + n1.log.read_text()
        assert c.target.iqn in shown and "tr0ub" not in shown and "4dor" not in shown


def test_files_of_a_user_take_no_secret_away(three, tmp_path):
    n1 = three.nodes[0]
    three.folder.chmod(0o755)
    n1.cli("group", "create", "app", "PersistentState=0")
    n1.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", "CommandLine=/bin/true", "Environment=A=1,B=2")
    for shown in (as_nobody(n1, "cluster", "status", "--json"), n1.cli("log")):
        assert "Environment" in shown.stdout and "A=1" not in shown.stdout
    export = as_nobody(n1, "cluster", "export")
    assert "A=1" not in export.stdout and "Environment of app" in export.stderr, export
    assert n1.cli("cluster", "export").stderr == ""
    command = [str(n1.build / "bin/holdfast"), "--socket", str(n1.socket)]
    assert "nothing to change" in n1.exec(*command, "apply", "-", "--yes", input=export.stdout).stdout
    part = as_nobody(n1, "db", "export", "resources/app").stdout
    imported = n1.exec(*command, "db", "import", "-", input=part)
    assert "nothing to change" in imported.stdout and "omits this secret: Environment" in imported.stderr, imported
    folder = tmp_path / "of-nobody"
    folder.mkdir()
    for each in (folder, *list(folder.parents)[:-2]):
        each.chmod(0o777 if each == folder else 0o755)
    backup = as_nobody(n1, "backup", "create", "--no-files", str(folder / "backup"))
    assert backup.returncode == 0 and "Environment of app" in backup.stderr, backup
    n1.cli("backup", "inspect", str(folder / "backup"))
    assert "nothing to change" in n1.cli("backup", "restore", str(folder / "backup"), "--yes").stdout
    n1.cli("resource", "delete", "app")
    refused = n1.cli("backup", "restore", str(folder / "backup"), "--yes", check=False)
    assert refused.returncode == 1 and "export" in refused.stderr, refused
    n1.cli("group", "delete", "app")


def test_the_configuration_goes_back(three):
    n1, n2, _ = three.nodes
    make_group(three, "web", 100)
    online_on(three, "web", n1)
    first = n1.json("log", "--limit", "1")[0]["sequence"]
    n1.cli("group", "set", "web", "FailoverThreshold=7")
    newest = n2.json("log", "groups/web", "--limit", "1")[0]
    assert "asked by root via holdfast" in newest["cause"] and newest["node"] == "n1", newest
    assert newest["changes"][0]["new_value"] == 7
    saved = n1.cli("cluster", "export").stdout
    n2.cli("rollback", str(first), "--yes")
    assert "FailoverThreshold" not in n1.cli("cluster", "export").stdout
    # A file leads there again, and back by itself when nobody confirms it.
    command = [str(n1.build / "bin/holdfast"), "--socket", str(n1.socket)]
    n1.exec(*command, "apply", "-", "--yes", "--confirm", "2s", input=saved)
    assert n2.cli("cluster", "export").stdout == saved
    wait_for("it is undone", lambda: "FailoverThreshold" not in n2.cli("cluster", "export").stdout, 20)
    n1.exec(*command, "apply", "-", "--yes", "--confirm", "60s", input=saved)
    n2.cli("confirm")
    assert n2.cli("confirm", check=False).returncode == 1
    assert online_on(three, "web", n1)


def test_a_backup_brings_a_group_back(three, tmp_path):
    n1, n2, _ = three.nodes
    address = make_group(three, "web", 100)
    online_on(three, "web", n1)
    file = str(tmp_path / "backup")
    n1.cli("backup", "create", file)
    assert n2.json("backup", "inspect", file)["groups"] == ["web"]
    n1.cli("group", "offline", "web")
    n1.cli("group", "delete", "web", "--force", "--yes")
    n1.cli("group", "create", "other")
    n2.cli("backup", "restore", file, "--group", "web", "--yes")
    assert online_on(three, "web", n1) and [n for n in three.nodes if n.has_address(address)]
    assert "other" in [g["name"] for g in n1.status()["groups"]]


def damage(cluster, offset: int, size: int) -> None:
    with open(cluster.target.image, "r+b") as image:
        image.seek(offset)
        image.write(b"\xa5" * size)


@pytest.mark.long
def test_verify_takes_no_new_record_for_damage():
    """About every fourth check meets an update between two of its reads."""
    with Cluster(1) as c:
        (node,) = c.nodes
        with subprocess.Popen([*node.inside, node.build / "tests/update_load", node.socket, "1", "300", "100"]) as load:
            try:
                found = [node.json("quorum", "verify", "--config", str(node.config)) for _ in range(16)]
            finally:
                load.kill()
        assert found[0]["last_sequence"] < found[-1]["last_sequence"]
        assert [one["problems"] for one in found if one["problems"]] == []


def test_verify_finds_damage_in_the_log_of_a_running_cluster():
    with Cluster(1) as c:
        (node,) = c.nodes
        for number in range(20):
            node.cli("db", "set", "apps/shop", f"Number={number}")
        damage(c, LOG + 12 * 4096, 4096)
        assert node.cli("quorum", "verify", "--config", str(node.config), check=False).returncode == 1


def test_a_damaged_lun_loses_nothing():
    with Cluster(2) as two:
        n1, n2 = two.nodes
        for number in range(30):
            n1.cli("db", "set", "apps/shop", f"Number={number}")
        for node in two.nodes:
            node.kill_all()
        damage(two, 64 << 10, 8192)
        damage(two, (64 << 10) + SLOT, 8192)
        # Both checkpoints are gone; what this node stored leads to the log, and the log to the end.
        n2.start()
        wait_for("n2 has all of it", lambda: n2.json("db", "get", "apps/shop") == {"Number": "29"}, 60)
        # It answers as soon as it knows; only what it acknowledges is on the LUN, which is whole again then.
        n2.cli("db", "set", "apps/other", "Number=1")
        config = ("--config", str(n2.config))

        def replica_is_current():
            found = n2.json("quorum", "verify", *config)
            return found["replica"] == found["last_sequence"]

        # What follows destroys the LUN, and a replica is written a moment after the update.
        wait_for("n2's replica has all of it", replica_is_current)
        n2.kill_all()
        assert n2.json("quorum", "verify", *config)["good"]
        damage(two, 0, LOG + (1 << 20))
        assert n2.cli("quorum", "verify", *config, check=False).returncode == 1
        n2.cli("quorum", "rebuild", "--yes", "--force", *config)
        for node in two.nodes:
            node.start()
        two.wait_members(two.nodes, 60)
        wait_for("n1 has all of it", lambda: n1.json("db", "get", "apps/shop") == {"Number": "29"})


def test_independent_commands_succeed_side_by_side():
    with Cluster(2) as c:
        def create(client):
            node = c.nodes[client % 2]
            for i in range(10):
                node.cli("group", "create", f"g{client}-{i}")

        with concurrent.futures.ThreadPoolExecutor(10) as pool:
            list(pool.map(create, range(10)))
            assert len(c.nodes[0].status()["groups"]) == 100
            # Commands that contradict each other do not all succeed.
            same = list(pool.map(lambda i: c.nodes[i % 2].cli("group", "create", "same", "--json", check=False), range(10)))
            assert sorted(done.returncode for done in same) == [0] + [1] * 9
            assert all("already-exists" in done.stdout + done.stderr for done in same if done.returncode)
            claims = list(pool.map(lambda i: c.nodes[i % 2].cli("db", "set", "groups/same", f"Description={i}", "--if", "Description=", "--yes",
                                                                check=False), range(10)))
            assert sorted(done.returncode for done in claims) == [0] + [1] * 9
