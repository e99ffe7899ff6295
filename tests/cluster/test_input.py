"""Files that users supply are read correctly or refused, and their text never controls a terminal."""
from __future__ import annotations

import json
import re
import subprocess

import pytest
from hfcluster import Cluster, run, wait_for

MIB = 1 << 20


@pytest.fixture(scope="module")
def node():
    with Cluster(1) as c:
        c.nodes[0].cli("cluster", "set", "HeartbeatTimeoutMs=4000")
        c.nodes[0].cli("group", "create", "g")
        yield c.nodes[0]


def sparse(size, head=b""):
    def write(path):
        with path.open("wb") as file:
            file.write(head)
            file.truncate(size)
    return write


def text(make):
    return lambda path: path.write_text(make())


def resources(count, more=""):
    return "[groups.g]\n[groups.off]\nPersistentState = 0\n" + "".join(
        f'[resources.r{i}]\nGroup = "off"\nType = "generic-program"\nCommandLine = "/bin/true{more}"\n' for i in range(count))


APPLY, IMPORT = "--yes apply {}", "db import {}"
BEYOND_LIMITS = {
    "apply-size": (APPLY, sparse(64 * MIB + 1), "64 MiB"),
    "import-size": (IMPORT, sparse(8192 * MIB), "64 MiB"),
    "endless-file": ("apply /dev/zero", sparse(0), "64 MiB"),
    "endless-input": ("db import -", sparse(0), "64 MiB"),
    "endless-token": ("quorum replace -", sparse(0), "1 MiB"),
    "image-below-the-limit": (APPLY, sparse(MIB), "zero byte"),
    "value-file": ("db set apps/a --file F={}", sparse(65537), "64 KiB"),
    "env-size": ("resource set p --from-file Environment={}", sparse(MIB + 1), "1 MiB"),
    "template-size": ("group create t --template {}", sparse(MIB + 1), "1 MiB"),
    "backup-size": ("backup inspect {}", sparse(1100 * MIB + 1, b"HFBACKUP\1"), "1100 MiB"),
    "image-as-backup": ("backup restore {}", sparse(1000 * MIB), "not a Holdfast backup"),
    "json-nesting": (IMPORT, text(lambda: '{"a": {"v": ' + "[" * MIB), "32 levels"),
    "toml-nesting": (APPLY, text(lambda: "[" + "a." * MIB + "a]"), "32 levels"),
    "template-nesting": ("group create t --template {}", text(lambda: "a." * 100_000 + "a = 1"), "32 levels"),
    "entries": (APPLY, text(lambda: "a = [" + "1," * 10 * MIB + "]"), "1000000 entries"),
    "number": (APPLY, text(lambda: '{"groups": {"g": {"Priority": 1e999}}}'), "1e999"),
    "value-size": (IMPORT, text(lambda: json.dumps({"apps/a": {"V": "x" * 65537}})), "64 KiB"),
    "setting-size": (APPLY, text(lambda: resources(1, "x" * 65537)), "64 KiB"),
    "key-size": (IMPORT, text(lambda: json.dumps({"a/" * 256 + "a": {}})), "512"),
}
# These files must be parsed before the limit shows, which takes longer.
BEYOND_LATER_LIMITS = {
    "implied-keys": (IMPORT, text(lambda: json.dumps({f"k{i}" + "/a" * 250: {} for i in range(10_000)})), "16 MiB"),
    "import-values": (IMPORT, text(lambda: json.dumps({"a": {f"V{i}": i for i in range(65537)}})), "65536"),
    "import-bytes": (IMPORT, text(lambda: json.dumps({"a": {f"V{i}": "x" * 60_000 for i in range(50)}})), "2.75 MiB"),
    "apply-values": (APPLY, text(lambda: resources(22_000)), "2.75 MiB"),
    "apply-steps": (APPLY, text(lambda: resources(21_000)), "2.75 MiB"),
    "apply-bytes": (APPLY, text(lambda: resources(50, "x" * 60_000)), "2.75 MiB"),
}


@pytest.mark.parametrize("case", [*BEYOND_LIMITS, *(pytest.param(name, marks=pytest.mark.long) for name in BEYOND_LATER_LIMITS)])
def test_input_beyond_a_limit_is_refused_within_a_gibibyte(node, case):
    line, write, fact = (BEYOND_LIMITS | BEYOND_LATER_LIMITS)[case]
    file = node.folder / "input"
    write(file)
    before = node.cli("cluster", "export").stdout
    # A sanitizer reserves terabytes of address space.
    limit = [] if re.search("__[at]san_", run("nm", "-D", node.build / "bin/holdfast").stdout) else ["prlimit", f"--as={1024 * MIB}"]
    with open("/dev/zero", "rb") as endless:
        done = node.exec(*limit, str(node.build / "bin/holdfast"), "--socket", str(node.socket), *line.format(file).split(),
                         stdin=endless, check=False, timeout=120)
    assert done.returncode in (1, 2) and fact in done.stderr, done.stderr
    assert len(done.stdout + done.stderr) < 1000
    assert node.cli("cluster", "export").stdout == before


def test_a_program_gets_the_variables_of_an_env_file(node):
    file, seen = node.folder / "shop.env", node.folder / "seen"
    file.write_bytes('\r\n# shop\r\nexport HOST=db\r\n  \r\nPORT = 5432\r\nPASSWORD="two words"\r\n'.encode("utf-16"))
    node.cli("resource", "create", "p", "--group", "g", "--type", "generic-program", "--from-file", f"Environment={file}",
             f"CommandLine=/bin/sh -c 'env >{seen}.new; mv {seen}.new {seen}; exec sleep 1000000'")
    assert {"HOST=db", "PORT=5432", "PASSWORD=two words"} <= set(wait_for("the program starts", seen.read_text).splitlines())
    seen.unlink()
    node.cli("resource", "set", "p", "Environment=TEXT=Hello, world, HOSTS=a,b")
    node.cli("resource", "restart", "p")
    assert {"TEXT=Hello, world", "HOSTS=a,b"} <= set(wait_for("the program restarts", seen.read_text).splitlines())


def test_an_exact_import_leaves_other_keys_alone(node):
    node.cli("db", "set", "exact/shop", "A=1")
    node.cli("db", "set", "exact/mail", "A=1")
    file = node.folder / "shop.json"
    file.write_text(node.cli("db", "export", "exact/shop").stdout)
    node.cli("db", "set", "exact/shop/extra", "B=1")
    node.cli("db", "import", "--exact", str(file))
    assert node.json("db", "export", "exact") == {"exact": {}, "exact/mail": {"A": "1"}, "exact/shop": {"A": "1"}}


def test_a_pipe_gets_escaped_listings_and_exact_data(node):
    value, key = "a\x1b[2J\r\u009b\u202e\nforged line", "apps/\u009b\u202e"
    binary = node.folder / "binary"
    binary.write_bytes(bytes(range(256)))
    node.cli("db", "set", key, f"V={value}", "--file", f"B={binary}")
    node.cli("group", "set", "g", "Description=\u009b\u202e")

    def output(*words):
        done = subprocess.run([*node.inside, node.build / "bin/holdfast", "--socket", node.socket, *words], capture_output=True, timeout=60, check=False)
        return done.stdout + done.stderr

    for words in (["db", "list", "-r", "apps"], ["db", "get", key], ["log", "--applications"], ["events", "--all"], ["group", "show", "g"],
                  ["group", "show", value], ["db", "get", key, value], ["apply", value], [value]):
        shown = output(*words).decode()
        assert r"\x9b\u202e" in shown and not set(shown) & set("\x1b\r\u009b\u202e") and "\nforged" not in shown, words
    assert output("db", "get", key, "V") == value.encode() + b"\n"
    assert output("db", "get", key, "B") == binary.read_bytes()
    assert json.loads(output("db", "export", key))[key]["V"] == json.loads(output("--json", "db", "get", key))["V"] == value
    assert 'Description = "\u009b\u202e"' in output("cluster", "export").decode()
