"""`import pacemaker` and `apply --merge` on a real cluster, compared with Pacemaker's own scheduler and schemas."""
import itertools
import json
import os
import pathlib
import re
import subprocess
import tomllib
import xml.etree.ElementTree as ET

import pytest
from administration import create
from cib_generator import NODES, SECRET, RandomCib
from hfcluster import BUILD, Cluster, wait_for
from unpacked import Unpacked

pytestmark = pytest.mark.long

SHAPES_DIRECTORY = pathlib.Path(__file__).resolve().parents[2] / "daemon/ops/pacemaker/tests/shapes"
#: The disks to supply, and the resources whose translation is lossy.
SHAPES = {
    "apache": (["volumes=naa.51"], []), "nfs": (["volumes=naa.51"], []), "oracle": (["volumes=naa.51,naa.52"], []),
    "samba": (["files=naa.51"], []), "mariadb": (["files=naa.51"], []), "sql_server": (["files=naa.51"], []),
    "db2": ([], []), "sap_database": (["files=naa.51"], []), "sap_stack": (["array=naa.51,naa.52"], []), "relations": ([], []),
    "postgresql": (["files=naa.51"], ["disk-check"]),
    "sap_central_services": (["ascs-files=naa.51", "ers-files=naa.52"], ["ers-instance"]),
    "zfs": (["pool=naa.51"], ["pool"]),
    "lustre": (["mgt=naa.51", "mdt=naa.52", "ost=naa.53"], ["mgt", "mdt", "ost"]),
}


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3) as made:
        yield made


@pytest.fixture(scope="module")
def pacemaker(tmp_path_factory):
    unpacked = Unpacked(tmp_path_factory.mktemp("pacemaker"), "pacemaker-cli-utils", "libxml2-utils")
    schemas = unpacked.folder / "usr/share/pacemaker"
    unpacked.environment["PCMK_schema_directory"] = str(schemas if schemas.exists() else "/usr/share/pacemaker")
    return unpacked


def holdfast(*arguments, stdin=""):
    return subprocess.run([BUILD / "bin/holdfast", *arguments], input=stdin, text=True, capture_output=True, timeout=60)


def import_with_losses(xml, output, *options):
    """Returns the report. The first attempt must fail without a file exactly if something is lossy."""
    command = ("import", "pacemaker", "--output", output, *options)
    first = holdfast(*command, "--json", stdin=xml)
    report = json.loads(first.stdout)
    assert (first.returncode, output.exists()) == ((1, False) if report["unaccepted"] else (0, True)), first.stderr
    second = holdfast(*command, "--force", *(f"--accept={name}" for name in report["unaccepted"]), stdin=xml)
    assert second.returncode == 0, second.stderr
    assert output.stat().st_mode & 0o777 == 0o600
    assert not re.search(f"{SECRET}|SECRET", first.stdout + first.stderr + second.stdout + second.stderr)
    return report


def simulate(pacemaker, folder, xml, failed):
    """Returns the nodes of each running primitive, after Pacemaker has started everything and the nodes in `failed` have left."""
    cib = ET.fromstring(xml)
    options = ET.SubElement(cib.find(".//crm_config"), "cluster_property_set", id="simulation")
    ET.SubElement(options, "nvpair", id="no-fencing", name="stonith-enabled", value="false")
    for node in cib.iter("node"):
        attributes = ET.SubElement(node, "instance_attributes", id=f"attributes-{node.get('id')}")
        ET.SubElement(attributes, "nvpair", id=f"ping-{node.get('id')}", name="ping-status", value="1")
    state = folder / "state.xml"
    state.write_bytes(ET.tostring(cib))
    for events in [f"--node-up={node}" for node in NODES], [f"--node-down={node}" for node in failed]:
        subprocess.run([pacemaker.program("crm_simulate"), "--xml-file", state, "--simulate", "--quorum=true", "--save-output", state, *events],
                       env=pacemaker.environment | {"CIB_shadow_dir": str(folder)}, check=True, capture_output=True)
    status = subprocess.run([pacemaker.program("crm_mon"), "--output-as=xml"], env=pacemaker.environment | {"CIB_file": str(state)},
                            check=True, capture_output=True).stdout
    running = {}
    for resource in ET.fromstring(status).iter("resource"):
        for node in resource.iter("node"):
            running.setdefault(resource.get("id").partition(":")[0], set()).add(node.get("name"))
    return running


def forecast(node, configuration, failed):
    """Returns the nodes of each running resource according to `whatif`."""
    owners = {group["name"]: group["owner"] for group in node.json("group", "list") if group["state_text"] == "Online" and group["owner"]}
    if failed:
        preview = node.json("whatif", *(f"--fail={name}" for name in failed))
        owners |= {move["group"]: move["to"] for move in preview["moves"]}
        # A group that stops because of a relation keeps its owner, so only a warning shows it.
        owners |= dict.fromkeys(re.findall("group '([^']+)' would stay offline", "\n".join(preview["warnings"])), "")
    running = {}
    for name, resource in configuration["resources"].items():
        if nodes := {owner for group, owner in owners.items() if group.partition("@")[0] == resource["Group"] and owner and owner not in failed}:
            running[name] = nodes
    return running


def related_pairs(xml):
    """The primitives that a group or a colocation of the CIB relates."""
    cib = ET.fromstring(xml)
    primitives = {element.get("id"): [p.get("id") for p in element.iter("primitive")] for element in cib.find(".//resources").iter()}
    pairs = [pair for group in cib.iter("group") for pair in itertools.combinations(primitives[group.get("id")], 2)]
    for constraint in cib.iter("rsc_colocation"):
        pairs += itertools.product(primitives[constraint.get("rsc")], primitives[constraint.get("with-rsc")])
    return pairs


def start_placeholders(node, folder, configuration):
    """Namespaces have no disks and no SAP, so each resource becomes a sleeping program with the same owners and dependencies."""
    resources = {name: {key: value for key, value in resource.items() if key in ("Group", "Dependencies", "PossibleOwners")}
                 | {"Type": "generic-program", "CommandLine": "/bin/sleep 100000"} for name, resource in configuration["resources"].items()}
    (folder / "placeholders.json").write_text(json.dumps({"groups": configuration["groups"], "resources": resources}))
    node.cli("apply", "--merge", "--yes", str(folder / "placeholders.json"))
    for group in configuration["groups"]:
        node.cli("--wait", "0", "group", "online", group, "--force")
    wait_for("all groups are online", lambda: all(group["state_text"] == "Online" for group in node.json("group", "list")), 60, every=0.2)


def delete_all_groups(node, folder):
    for group in node.json("cluster", "export")["groups"]:
        node.cli("group", "offline", group, "--yes")
    (folder / "empty.toml").write_text("[cluster]\n")
    node.cli("apply", "--yes", "--force", str(folder / "empty.toml"))
    wait_for("the instances are deleted", lambda: not node.json("group", "list"))


@pytest.mark.parametrize("shape", SHAPES)
def test_a_shape_is_accepted_and_placed_as_in_pacemaker(cluster, pacemaker, tmp_path, shape):
    node, xml, output = cluster.nodes[0], (SHAPES_DIRECTORY / f"{shape}.xml").read_text(), tmp_path / "imported.toml"
    disks, lossy = SHAPES[shape]
    report = import_with_losses(xml, output, *(f"--disk={disk}" for disk in disks))
    assert [item["id"] for item in report["items"] if item["lossy"] and item["kind"] == "resource"] == lossy
    assert bool(report["unaccepted"]) == bool(lossy) and not report["gaps"]
    checked = node.cli("apply", "--dry-run", str(output))
    assert "the changes are valid" in checked.stdout and "SECRET" not in checked.stdout + checked.stderr

    configuration = tomllib.loads(output.read_text())
    compared = {item["id"] for item in report["items"] if item["kind"] == "resource" and item["result"] in ("taken", "changed")} & set(
        configuration["resources"])
    try:
        start_placeholders(node, tmp_path, configuration)
        # With one node left, a resource runs exactly if that node is not banned.
        for failed in (nodes for count in (0, 1, 2) for nodes in itertools.combinations(NODES, count)):
            theirs, ours = ({name: nodes for name, nodes in result.items() if name in compared}
                            for result in (simulate(pacemaker, tmp_path, xml, failed), forecast(node, configuration, failed)))
            assert failed or set(theirs) == compared
            assert {name: len(nodes) for name, nodes in ours.items()} == {name: len(nodes) for name, nodes in theirs.items()}, failed
            for a, b in related_pairs(xml):
                if a in ours and b in ours:
                    assert bool(ours[a] & ours[b]) == bool(theirs[a] & theirs[b]), (failed, a, b)
            for name in ours:
                if set(configuration["groups"][configuration["resources"][name]["Group"]].get("PreferredOwners", ())) - set(failed):
                    assert ours[name] == theirs[name], failed
    finally:
        delete_all_groups(node, tmp_path)


def test_any_valid_cib_is_reported_in_full_and_accepted(cluster, pacemaker, tmp_path):
    first = int(os.environ.get("HOLDFAST_SEED", "0"))
    for seed in range(first, first + 180):
        cib, output = RandomCib(seed), tmp_path / f"{seed}.toml"
        # Debian 12 has no schema 4.0. For it, the generator uses the subset of 3.9 that 4.0 kept.
        schemas = pathlib.Path(pacemaker.environment["PCMK_schema_directory"])
        schema = cib.schema if (schemas / f"pacemaker-{cib.schema}.rng").exists() else "3.9"
        valid = subprocess.run([pacemaker.program("xmllint"), "--noout", "--relaxng", schemas / f"pacemaker-{schema}.rng", "-"], text=True,
                               input=cib.text().replace(f"pacemaker-{cib.schema}", f"pacemaker-{schema}"), capture_output=True, env=pacemaker.environment)
        assert valid.returncode == 0, (seed, valid.stderr)

        report = import_with_losses(cib.text(), output)
        assert set(cib.ids) <= {item["id"] for item in report["items"] if item["reasons"]}, seed
        numbers = itertools.count()
        output.write_text(re.sub("<FILL IN>", lambda _: f"naa.6{next(numbers)}", output.read_text()))
        checked = cluster.nodes[0].cli("apply", "--merge", "--dry-run", str(output), check=False)
        assert checked.returncode == 0, (seed, checked.stderr)
        assert SECRET not in checked.stdout + checked.stderr, seed


def test_apply_refuses_a_gap_and_the_import_keeps_an_edited_file(cluster, tmp_path):
    output = tmp_path / "web.toml"
    command = ("import", "pacemaker", SHAPES_DIRECTORY / "apache.xml", "--group", "web", "--output", output)
    result = holdfast(*command)
    assert "resources.volumes-disk.Device" in result.stdout and "read-only on idle nodes" in result.stdout
    refused = cluster.nodes[0].cli("apply", "--merge", "--dry-run", str(output), check=False)
    assert refused.returncode == 1 and re.search(r"web\.toml:\d+: resources\.volumes-disk\.Device", refused.stderr)

    output.write_text("edited")
    assert holdfast(*command).returncode == 1 and holdfast(*command, "--dry-run", "--force").returncode == 0
    assert output.read_text() == "edited"


def test_merge_deletes_nothing(cluster, tmp_path):
    node, file = cluster.nodes[0], tmp_path / "part.toml"

    def merge(text, *options):
        file.write_text(text)
        return node.cli("apply", "--merge", "--yes", "--force", str(file), *options, check=False)

    node.cli("cluster", "set", "Description=kept")
    node.cli("group", "create", "old", "PersistentState=0", "FailoverThreshold=7")
    create(node, "ip", "old", "ip-address", "Address=192.0.2.7/24", "ProbeCount=5")
    try:
        part = "[groups.new]\nPersistentState = 0\n[groups.old]\nPriority = 1000\n[resources.ip]\nType = 'ip-address'\nAddress = '192.0.2.7/16'\n"
        assert merge(part).returncode == 0
        after = node.json("cluster", "export")
        assert after["cluster"]["Description"] == "kept" and set(after["groups"]) == {"old", "new"}
        assert after["groups"]["old"] == {"PersistentState": 0, "FailoverThreshold": 7, "Priority": 1000}
        assert (after["resources"]["ip"]["PrefixLength"], after["resources"]["ip"]["ProbeCount"]) == ("16", "5")
        assert "nothing to change" in merge(part).stdout

        assert "its type is ip-address" in merge("[resources.ip]\nType = 'script'\nScript = '/bin/true'\n").stderr
        assert merge("[groups.trial]\nPersistentState = 0\n", "--confirm", "1").returncode == 0
        wait_for("only the unconfirmed merge is undone", lambda: node.json("cluster", "export") == after)
    finally:
        delete_all_groups(node, tmp_path)
