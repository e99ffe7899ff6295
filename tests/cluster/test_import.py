"""`import pacemaker` and `apply --merge` on a real cluster, compared with Pacemaker's own scheduler and schemas."""
import bz2
import gzip
import io
import itertools
import json
import lzma
import os
import pathlib
import re
import subprocess
import tarfile
import tomllib
import xml.etree.ElementTree as ET

import pytest
from administration import create
from cib_generator import NODES, SECRET, RandomCib
from hfcluster import BUILD, Cluster, wait_for
from import_failures import FAULTS, STORAGE, Scheduler, run_failures
from unpacked import Unpacked

pytestmark = pytest.mark.long

SHAPES_DIRECTORY = pathlib.Path(__file__).resolve().parents[2] / "daemon/ops/pacemaker/tests/shapes"
#: The disks to supply, and the resources whose translation is lossy.
SHAPES = {
    "apache": (["volumes=naa.51"], []), "nfs": (["volumes=naa.51"], []), "oracle": (["volumes=naa.51,naa.52"], []),
    "samba": (["files=naa.51"], []), "mariadb": (["files=naa.51"], []), "sql_server": (["files=naa.51"], []),
    "db2": ([], []), "sap_database": (["files=naa.51"], []), "sap_stack": (["array=naa.51,naa.52"], []), "relations": ([], ["db-helper"]),
    "postgresql": (["files=naa.51"], []),
    "sap_central_services": (["ascs-files=naa.51", "ers-files=naa.52"], []),
    "zfs": (["pool=naa.51"], ["pool"]),
    "lustre": (["mgt=naa.51", "mdt=naa.52", "ost=naa.53"], ["mgt", "mdt", "ost"]),
}
RECIPES = sorted(SHAPES_DIRECTORY.with_name("recipes").glob("*.xml"))
#: For each CIB, the resources whose failure has another result than in Pacemaker, with the id that reports the loss.
REPORTED_FAILURES = {
    "shapes/relations": {"db-helper": "db-helper"},
    "recipes/nfs_active_active": {"fs1": "order-disk1-nfs-clone-mandatory", "fs2": "order-disk2-nfs-clone-mandatory", "root": "nfs-clone"},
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


def fill_gaps(file):
    numbers = itertools.count()
    text = re.sub(r'(?m)^(Dependencies = .*?)(, )?"<FILL IN>"', r"\1", file.read_text())
    file.write_text(re.sub("<FILL IN>", lambda _: f"naa.6{next(numbers)}", text))


def simulate(pacemaker, folder, xml, failed):
    """Returns the nodes of each running primitive, after Pacemaker has started everything and the nodes in `failed` have left."""
    scheduler = Scheduler(pacemaker, folder, xml)
    return scheduler.run(scheduler.started, [f"--node-down={node}" for node in failed])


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


def name_of(path):
    return f"{path.parent.name}/{path.stem}"


@pytest.mark.parametrize("path", sorted(SHAPES_DIRECTORY.glob("*.xml")) + RECIPES, ids=name_of)
def test_a_failure_ends_as_in_pacemaker_or_is_reported(pacemaker, tmp_path, path, record_property):
    xml, output = path.read_text(), tmp_path / "imported.toml"
    report = import_with_losses(xml, output)
    configuration, scheduler = tomllib.loads(output.read_text()), Scheduler(pacemaker, tmp_path, xml)
    resources = configuration["resources"]
    compared = sorted(set(resources) & set(scheduler.running))
    if not compared:  # crm_simulate runs no agent, so it promotes no clone.
        assert "promotable" in xml and report["unaccepted"]
        return
    cases = list(itertools.product(compared, FAULTS))
    with Cluster(len(scheduler.nodes), control_groups=True) as own:
        results = run_failures(own.nodes[0], tmp_path, configuration, cases)
    differences = {}
    for (failed, fault), ours in zip(cases, results):
        theirs = scheduler.after(failed, fault)
        assert fault != "start everywhere" or theirs[failed] == ours[failed] == 0
        if fault == "start everywhere" and resources[failed]["Type"] in STORAGE:  # a general difference
            for name, resource in resources.items():
                is_no_service = resource["Type"] in (*STORAGE, "ip-address") or resource.get("Agent") == "ocf:heartbeat:azure-lb"
                if is_no_service and resource["Group"] == resources[failed]["Group"]:
                    theirs[name] = 0
        if fault == "start here" and "PreferApartFrom" in configuration["groups"][resources[failed]["Group"]]:  # a general difference
            theirs |= {name: 1 for name in compared if resources[name]["Group"] == resources[failed]["Group"]}
        for name in compared:
            if ours[name] != theirs[name]:
                differences.setdefault(failed, []).append(f"{fault}: {name} runs {ours[name]} times, and {theirs[name]} times in Pacemaker")
    reported = REPORTED_FAILURES.get(name_of(path), {})
    assert set(differences) == set(reported) and set(reported.values()) <= set(report["unaccepted"]), f"{differences} {report['unaccepted']}"
    record_property("failures compared", len(cases))


def test_the_recipes_that_need_no_accept(cluster, tmp_path):
    lossless = set()
    for path in RECIPES:
        output = tmp_path / f"{path.stem}.toml"
        if not import_with_losses(path.read_text(), output)["unaccepted"]:
            lossless.add(path.stem)
        fill_gaps(output)
        cluster.nodes[0].cli("apply", "--merge", "--dry-run", str(output))
    assert lossless == {"rhel_apache", "rhel_nfs", "samba", "mariadb", "nfs_clvmd", "sql_iscsi", "sql_nfs", "oracle", "postgresql_japan", "db2", "lamp",
                        "sap_db", "sap_stack", "sap_ensa2", "sap_simple_mount"}


@pytest.mark.parametrize("recipe", ["from_scratch", "suse_nfs_drbd", "samba_ctdb", "suse_samba", "suse_machines"])
def test_apply_refuses_a_service_without_its_storage(cluster, tmp_path, recipe):
    import_with_losses(RECIPES[0].with_stem(recipe).read_text(), tmp_path / "imported.toml")
    refused = cluster.nodes[0].cli("apply", "--merge", "--dry-run", str(tmp_path / "imported.toml"), check=False)
    assert refused.returncode == 1 and "Dependencies" in refused.stderr and "<FILL IN>" in refused.stderr


def dummy_cib(folder, members, epoch=1):
    """Returns a CIB with the group "shop". `members` has the meta-attributes of each resource, which creates a file of its name."""
    def pairs(kind, values):
        return f"<{kind}>" + "".join(f"<nvpair name='{name}' value='{value}'/>" for name, value in values.items()) + f"</{kind}>"

    return f"<cib epoch='{epoch}'><configuration><resources><group id='shop'>" + "".join(
        f"<primitive id='{name}' class='ocf' provider='heartbeat' type='Dummy'>{pairs('instance_attributes', {'state': folder / name})}"
        f"{pairs('meta_attributes', meta)}<operations><op name='monitor' interval='1'/></operations></primitive>"
        for name, meta in members.items()) + "</group></resources></configuration></cib>"


def test_a_disabled_member_stays_stopped_and_failures_expire(cluster, tmp_path):
    node, output = cluster.nodes[0], tmp_path / "imported.toml"
    xml = dummy_cib(tmp_path, {"db": {"migration-threshold": 1, "failure-timeout": 2}, "job": {"target-role": "Stopped"}, "last": {}})
    assert not import_with_losses(xml, output)["unaccepted"]
    try:
        node.cli("apply", "--merge", "--yes", str(output))
        node.cli("group", "online", "shop")
        for _ in range(len(NODES) + 1):
            (tmp_path / "db").unlink()
            wait_for("the service runs again", lambda: (tmp_path / "db").exists() and cluster.group_online("shop", node), 20)
        assert not (tmp_path / "job").exists() and not (tmp_path / "last").exists()
        node.cli("group", "online", "job")
        assert (tmp_path / "last").exists() and cluster.owner_of("job", node) == cluster.owner_of("shop", node)
    finally:
        delete_all_groups(node, tmp_path)


def tar(members):
    """A member whose content is a string is a symbolic link."""
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        for name, content in members.items():
            entry = tarfile.TarInfo(name)
            if isinstance(content, str):
                entry.type, entry.linkname, content = tarfile.SYMTYPE, content, b""
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))
    return data.getvalue()


def test_archives_are_read_in_memory(tmp_path):
    def read(data, file="input"):
        (tmp_path / "input").write_bytes(data)
        done = subprocess.run([BUILD / "bin/holdfast", "import", "pacemaker", "--dry-run", file], input=data, cwd=tmp_path, capture_output=True, timeout=60)
        assert os.listdir(tmp_path) == ["input"]
        return done.returncode, (done.stdout + done.stderr).decode()

    old, new = (dummy_cib(tmp_path, {name: {}}, epoch).encode() for name, epoch in (("old", 9), ("new", 10)))
    backup = tar({"version.txt": b"1", "corosync_authkey": b"SECRET", "cib.xml": new})
    report = tar({"r/cib.xml": "n1/cib.xml", "r/n1/cib.xml": old, "r/n2/cib.xml": new, "r/n3/cib.xml": old})
    for data, compress, file in itertools.product((new, backup, report), (bytes, bz2.compress, gzip.compress, lzma.compress), ("input", "-")):
        code, text = read(compress(data), file)
        assert code == 0 and "resource new" in text and "SECRET" not in text and text.count("not losses") == 1, text
    for data, fact in ((tar({"other.xml": new}), "cib.xml"), (bz2.compress(backup)[:-20], "damaged"), (report[:1200], "damaged"),
                       (gzip.compress(tar({"log": bytes(65 << 20), "cib.xml": new}), 1), "64 MiB"), (b"", "input"), (b"PK\3\4\0", "ZIP")):
        code, text = read(data)
        assert code == 1 and fact in text, text
    large = tar({"r/n1/log": bytes(65 << 20), "r/n1/cib.xml": new})
    for data in large, gzip.compress(large, 1):
        command = re.search(r"with: (tar .*)", read(data)[1]).group(1)
        assert subprocess.check_output(f"{command} --to-stdout", shell=True, cwd=tmp_path) == new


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
        fill_gaps(output)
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
