"""Fails the Nth file system call of each operation that writes local files, for every N.

Afterwards each file must be whole, the reported result must be true, and a second attempt must succeed.
"""
import itertools
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
from hfcluster import BUILD, Cluster, run

OPERATION, HOLDFAST = BUILD / "tests/file_operation", BUILD / "bin/holdfast"
KILLED = 137


@pytest.fixture
def work():
    with tempfile.TemporaryDirectory(prefix="holdfast-faults-", dir="/dev/shm") as name:
        yield pathlib.Path(name)


def succeed(*command):
    done = subprocess.run(command, capture_output=True, timeout=60)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.fixture
def faults(work, tmp_path, record_property):
    """Yields the result of a command once for each fault, with `work` reset to its first state. `command` can be a function."""
    def each(command, inside=()):
        run("cp", "-a", str(work), str(tmp_path / "first"))
        injected = 0
        for fault in "EIO", "ENOSPC", "short", "kill":
            for number in itertools.count(1):
                shutil.rmtree(work)
                run("cp", "-a", str(tmp_path / "first"), str(work))
                words = command() if callable(command) else command
                done = subprocess.run([*inside, BUILD / "tests/fail_call", work, fault, str(number), *words], capture_output=True, timeout=60)
                print(fault, number, done.returncode, done.stderr)
                if b"injected" not in done.stderr:
                    assert done.returncode == 0
                    break
                assert done.returncode in ((KILLED,) if fault == "kill" else (0, 1))
                injected += 1
                yield done
        assert injected > 0
        record_property("faults", injected)
    return each


def snapshot(root):
    """Returns content, mode, owner and extended attributes by path, without the staged files of an interrupted restore."""
    def describe(path):
        content = os.readlink(path) if path.is_symlink() else None if path.is_dir() else path.read_bytes()
        attributes = {name: os.getxattr(path, name, follow_symlinks=False) for name in os.listxattr(path, follow_symlinks=False)}
        return content, path.lstat().st_mode, path.lstat().st_uid, attributes
    return {str(path.relative_to(root)): describe(path) for path in root.rglob("*") if ".holdfast-new-" not in str(path)}


def make_version(work):
    run("sh", "-ec", """mkdir -p state live/app/directory live/home; cd live; seq 20000 >app/large; echo new >app/file; ln -s large app/link
                        echo paid >home/licence; chown -R 33 home; chmod 750 home
                        setfacl -m u:1:rw app/file; setfacl -m u:1:rx,d:u:1:rx app/directory""", cwd=work)
    os.setxattr(work / "live/app/large", "trusted.label", b"value")
    return succeed(OPERATION, "capture", work)


def test_capture(work, faults):
    archive, before = make_version(work), snapshot(work / "live")
    shutil.rmtree(work / "state/checkpoint-records")
    for done in faults([OPERATION, "capture", work]):
        assert done.returncode != 0 or done.stdout == archive
        assert snapshot(work / "live") == before
        assert succeed(OPERATION, "capture", work) == archive


@pytest.mark.long
def test_restore(work, faults, tmp_path):
    (tmp_path / "archive").write_bytes(make_version(work))
    new = snapshot(work / "live")
    run("sh", "-ec", "rm -r home app/*; mkdir app/file; echo a >app/file/only; echo b >app/directory; echo c >app/large", cwd=work / "live")
    old = snapshot(work / "live")
    command = [OPERATION, "restore", work, tmp_path / "archive"]

    def assert_nothing_lost():
        assert {b"a\n", b"b\n", b"c\n"} <= {content for content, *_ in snapshot(work).values()}

    for done in faults(command):
        now = snapshot(work / "live")
        assert done.returncode != 0 or now == new
        assert all(file in (old.get(name), new.get(name)) for name, file in now.items())
        assert_nothing_lost()
        succeed(*command)
        assert snapshot(work / "live") == new and not list(work.rglob(".holdfast-new-*"))
        assert_nothing_lost()


@pytest.mark.long
@pytest.mark.parametrize("operation", ["key", "hosts", "replica"])
def test_single_file(work, faults, operation):
    """One function writes all keys and certificates of the service. The alert state is part of the replica."""
    def content():
        return succeed(OPERATION, "show-replica", work) if operation == "replica" else (work / "file").read_bytes()

    if operation == "hosts":
        (work / "file").write_text("127.0.0.1 localhost\n")
    new, old = (succeed(OPERATION, operation, work, value) + content() for value in ("2", "1"))
    assert new != old
    for done in faults([OPERATION, operation, work, "2"]):
        assert content() in ((new,) if done.returncode == 0 else (old, new))
        succeed(OPERATION, operation, work, "2")
        assert content() == new


@pytest.mark.long
def test_cleanup_records(work, faults):
    old, new = {b"old-address", b"old-mount"}, {b"new-address", b"new-mount"}
    succeed(OPERATION, "record", work, "old")
    for done in faults([OPERATION, "record", work, "new"]):
        assert set(succeed(OPERATION, "show-records", work).split()) >= (old | new if done.returncode == 0 else old)
        succeed(OPERATION, "record", work, "new")
        assert set(succeed(OPERATION, "show-records", work).split()) == old | new


@pytest.mark.long
def test_backup(work, faults):
    with Cluster(1) as cluster:
        node, file = cluster.nodes[0], work / "backup"
        command = [HOLDFAST, "--socket", node.socket, "backup", "create", file]
        for done in faults(command):
            assert done.returncode == KILLED or file.exists() == (done.returncode == 0)
            if not file.exists():
                succeed(*command)
            assert list(work.iterdir()) == [file]
            node.cli("backup", "restore", str(file), "--dry-run")


def finish_setup(work, done, command):
    """Repeats an interrupted create or join, checks its keys, and returns the node's certificate fingerprint."""
    configured = (work / "etc/holdfast.toml").exists()
    assert done.returncode == KILLED or configured == (done.returncode == 0)
    if not configured:
        succeed(*command)
    tls = work / "etc/tls"
    succeed("openssl", "verify", "-CAfile", tls / "authority.pem", tls / "node.pem")
    fingerprint, public_key = succeed("openssl", "x509", "-in", tls / "node.pem", "-noout", "-fingerprint", "-sha256", "-pubkey").split(b"\n", 1)
    assert succeed("openssl", "pkey", "-in", tls / "node.key", "-pubout") == public_key and (tls / "checkpoint.key").read_text().endswith("\n")
    return fingerprint.decode().partition("=")[2].replace(":", "").lower()


@pytest.mark.long
def test_cluster_create(work, faults):
    command = [HOLDFAST, "cluster", "create", "--name", "test", "--node", "n1", "--address", "a=127.0.0.1", "--no-start",
               "--dir", work / "etc", "--state-dir", work / "state", "--local-quorum", work / "state/quorum"]
    for done in faults(command):
        finish_setup(work, done, command)
        succeed(HOLDFAST, "--config", work / "etc/holdfast.toml", "quorum", "verify")


def tokens():
    """Yields a cluster, a new node's id and its token. A cluster never uses a node id twice, so each cluster serves 60 nodes."""
    while True:
        with Cluster(1) as cluster:
            node = cluster.nodes[0]
            for number in range(2, 62):
                yield cluster, number, node.json("--config", str(node.config), "node", "add", "new", "--address", "a=10.99.1.254",
                                                 "--address", "b=10.99.2.254")["token"]
                node.cli("--yes", "node", "evict", "new")


@pytest.mark.long
def test_cluster_join(work, faults):
    source, inside, current = tokens(), [], {}

    def next_command():
        current["cluster"], current["id"], token = next(source)
        inside[:] = "ip", "netns", "exec", current["cluster"].switch
        current["command"] = [HOLDFAST, "cluster", "join", token, "--no-start", "--dir", work / "etc", "--state-dir", work / "state"]
        return current["command"]

    try:
        for done in faults(next_command, inside):
            fingerprint = finish_setup(work, done, inside + current["command"])
            assert fingerprint in current["cluster"].nodes[0].cli("db", "get", f"nodes/{current['id']}", "Fingerprint").stdout
        shutil.rmtree(work / "etc")
        assert b"token is not valid" in subprocess.run(inside + current["command"], capture_output=True).stderr, "another host used the token"
    finally:
        source.close()
