"""Commands, options, JSON fields, exit codes, properties and library symbols of each release still work.

The tests ask the released programs for the expected results. They need HOLDFAST_RELEASED, like test_released.py.
"""
from __future__ import annotations

import json
import re

import pytest
from hfcluster import BUILD, Cluster, run, wait_for
from test_released import released  # noqa: F401

pytestmark = pytest.mark.long

REQUIRED = {"generic-program": ["CommandLine=/bin/true"], "script": ["Script=/bin/true"], "ocf-agent": ["Agent=ocf:heartbeat:Dummy"],
            "ip-address": ["Address=10.99.1.77"], "filesystem": ["MountPoint=/srv/shop"], "systemd-unit": ["Unit=shop"],
            "physical-disk": ["Device=naa.60014050000000000000000000000001"], "volume-group": ["VolumeGroup=shop"],
            "network-name": ["Name=shop.example.org"], "nfs-export": ["Clients=*"], "iscsi-target": ["Target=iqn.2026-01.org.example:shop", "Initiators=*"],
            "luks": ["VolumeName=shop", "KeyFile=/etc/holdfast/shop.key"], "md-mirror": ["ArrayName=shop"]}
CHANGED_DEFAULTS = {"ProbeInterval", "AwaitConflict"}  # see the changelog of 0.2.0
ONLY_UNDER_LOAD = {("/counters/tick-late", "int")}
NUMBERS = ("0", "1", "30", "300", "5000")
SESSION = """
version
group create web PreferredOwners=n1
resource create app --group web --type generic-program CommandLine=/bin/sleep~1000000 Environment=A=1,B=2
group online web
cluster status
cluster show
cluster export
node list
node show n1
group list
group show web
resource list
resource show app
resource-type list
quorum status
why group web
whatif --drain n1
db set apps/shop Name=shop
db set apps/shop Count=7 --type number
db set apps/shop Count=8 --type number --if Count=1
db get apps/shop
db list apps -r
db export apps
db get apps/missing
db delete apps
log
backup create {folder}/backup
backup inspect {folder}/backup
backup restore {folder}/backup --dry-run
backup inspect /dev/null
apply {folder}/missing.toml
group create web
group show missing
group set web Missing=1
group set web Priority=many
group set web
resource delete app
cluster maintenance group:web
cluster maintenance group:web --off
node pause n1
node resume n1
group offline web
--yes group delete web --force
missing-verb
"""


def options_by_verb(build, verb=()):
    text = run(build / "bin/holdfast", *verb, "--help").stdout
    options, _, below = text.partition("\nOptions:\n")[2].partition("\nSubcommands:\n")
    found = {verb: {name for names in re.findall(r"(?m)^  (-[-\w,]+)", options.split("\n\n")[0]) for name in names.split(",")}}
    for name in re.findall(r"(?m)^  (\w\S*)", below.split("\n\n")[0]):
        found |= options_by_verb(build, (*verb, name))
    return found


def fields(value, path=""):
    """Returns the path and the type of everything in a JSON value."""
    below = value.items() if isinstance(value, dict) else [("[]", item) for item in value] if isinstance(value, list) else []
    return {(path, type(value).__name__)}.union(*(fields(item, f"{path}/{name}") for name, item in below))


def session(cli, service):
    """Returns the exit code, error code and JSON fields of each line."""
    results = {}
    with Cluster(1, builds={1: service}) as c:
        node = c.nodes[0]
        wait_for("the paths are known", lambda: node.status()["quorum"].get("paths") != [])  # 0.1.0 has no such field
        for number, line in enumerate(SESSION.strip().splitlines()):
            words = [word.replace("~", " ").format(folder=c.folder) for word in line.split()]
            done = node.exec(cli / "bin/holdfast", "--socket", node.socket, "--json", *words, check=False)
            printed = json.loads(done.stderr if done.returncode else done.stdout)
            results[number, line] = done.returncode, printed["error"] if done.returncode else None, fields(printed) - ONLY_UNDER_LOAD
    return results


def properties(build, types, tried):
    """Returns the defaults, and what each accepted number is stored as. The first call fills `tried` with the names of the properties."""
    defaults, stored = {}, {}
    with Cluster(1, builds={1: build}) as c:
        node = c.nodes[0]
        node.cli("group", "create", "g", "PersistentState=0")
        for kind in types:
            node.cli("resource", "create", kind, "--group", "g", "--type", kind, *REQUIRED[kind])
        for noun, name in [("group", "g"), *(("resource", kind) for kind in types)]:
            shown = node.json(noun, "show", name)["properties"]
            defaults |= {(name, key): value for key, value in shown.items() if key not in CHANGED_DEFAULTS}
            # The properties that all resources have are tried on the first type only.
            own = [key for key, value in shown.items() if str(value).isdigit() and (name == types[0] or (types[0], key) not in defaults or "Timeout" in key)]
            for key in tried.setdefault(name, own):
                for number in NUMBERS:
                    if node.cli(noun, "set", name, f"{key}={number}", check=False).returncode == 0:
                        stored[name, key, number] = node.json(noun, "show", name)["properties"][key]
                node.cli(noun, "set", name, "--unset", key, check=False)  # some are read-only
    return defaults, stored


def test_every_verb_and_option_remains(released):  # noqa: F811
    old, new = options_by_verb(released), options_by_verb(BUILD)
    assert "--force" in old["group", "delete"]
    assert not {verb: options - new.get(verb, set()) for verb, options in old.items() if not options <= new.get(verb, set())}


def test_every_library_symbol_remains(released):  # noqa: F811
    if not (BUILD / "lib/libholdfast.so").exists():
        pytest.skip("a build with sanitizers has no shared library")
    old, new = (set(re.findall(r" (holdfast_\w+)", run("nm", "-D", "--defined-only", build / "lib/libholdfast.so").stdout)) for build in (released, BUILD))
    assert old and not old - new


def test_scripts_get_the_same_exit_codes_and_fields(released):  # noqa: F811
    expected = session(released, released)
    for cli, service in (BUILD, BUILD), (released, BUILD), (BUILD, released):
        for line, (exit_code, error, found) in session(cli, service).items():
            old_exit_code, old_error, old_fields = expected[line]
            assert (exit_code, error) == (old_exit_code, old_error), (line, cli, service)
            assert not old_fields - found, (sorted(old_fields - found), line, cli, service)


def test_properties_keep_their_defaults_and_accept_the_same_numbers(released):  # noqa: F811
    types, tried = sorted(path.stem for path in (released / "lib/holdfast/resources").glob("*.so")), {}
    for old, new in zip(properties(released, types, tried), properties(BUILD, types, tried), strict=True):
        assert old and not {key: (value, new.get(key)) for key, value in old.items() if new.get(key) != value}
