"""No output that an unprivileged user can get contains a secret."""
import base64
import json
import tarfile

from administration import as_nobody, create
from bus import NAME, PATH, Bus
from hfcluster import Cluster, wait_for

MARK = "MARKED"


def plant(cluster, node):
    script = cluster.folder / "talkative"
    script.write_text('#!/bin/sh\ncase $1 in start) echo "cannot log in with $DB_PASSWORD"; exit 1;; status) exit 3;; esac\n')
    script.chmod(0o755)
    node.cli("group", "create", "g", "PersistentState=0")
    create(node, "program", "g", "generic-program", "CommandLine=/bin/sleep 1000", f"Environment=A={MARK}1")
    create(node, "script", "g", "script", f"Script={script}", f"Environment=DB_PASSWORD={MARK}2", "RestartAction=0")
    create(node, "agent", "g", "ocf-agent", "Agent=ocf:heartbeat:Dummy", f"Parameters=passwd={MARK}3")
    disk = cluster.target.add_lun(2, 16).replace("//", f"//user%{MARK}/{MARK}4@")
    create(node, "disk", "g", "physical-disk", f"Device={disk}", "RestartAction=0")
    create(node, "foreign", "g", "foreign", "--force", f"ApiToken={MARK}5")
    node.cli("alert", "add", "hook", "--webhook", f"http://user:{MARK}6@127.0.0.1:9/{MARK}7")
    node.cli("alert", "add", "trap", "--snmp", "127.0.0.1:9", "--to", f"{MARK}8")
    for name in ("program", "script", "disk"):
        node.cli("resource", "online", name, check=False)


def change_in_every_way(node, file):
    sequence = node.status()["quorum"]["last_sequence"]
    node.cli("backup", "create", f"{file}.backup")
    node.cli("resource", "set", "program", f"Environment=A={MARK}9")
    node.cli("resource", "delete", "agent")
    node.cli("db", "set", "resources/foreign/Parameters", f"ApiToken={MARK}10")
    yield node.cli("rollback", str(sequence), "--yes")
    file.write_text(node.cli("db", "export").stdout.replace(f"{MARK}5", f"{MARK}11"))
    node.cli("db", "import", str(file))
    yield node.cli("backup", "restore", f"{file}.backup", "--yes")
    exported = node.cli("cluster", "export").stdout
    assert f"{MARK}1" in exported, "an administrator's export keeps its secrets"
    file.write_text(exported.replace(f"{MARK}1", f"{MARK}12"))
    yield node.cli("apply", str(file), "--yes", "--confirm", "600")


def test_no_output_contains_a_secret():
    with Cluster(1) as c:
        (node,) = c.nodes
        public = c.folder / "public"
        public.mkdir()
        public.chmod(0o777)
        c.folder.chmod(0o755)
        plant(c, node)
        results = [*change_in_every_way(node, c.folder / "file"), node.cli("log"), node.cli("log", "--applications"), node.cli("alert", "list")]
        reads = ["cluster status", "cluster export", "db export", "db get unconfirmed", "resource list", "group show g", "why group g",
                 *(f"resource show {name}" for name in ("program", "script", "agent", "disk", "foreign"))]
        for command in [*reads, "log", "alert list", "postmortem", "cluster check", f"backup create {public}/backup"]:
            results += [as_nobody(node, *form, *command.split()) for form in ([], ["--json"])]
            assert command not in reads or results[-1].stdout, results[-1]
        node.cli("report", "--output", str(public / "report.tar.gz"))
        bus = Bus(node, public)
        try:
            wait_for("D-Bus has the state", lambda: bus.get(PATH, "", "State", user="nobody") == "member")
            results.append(bus.busctl("call", NAME, PATH, "org.freedesktop.DBus.ObjectManager", "GetManagedObjects", user="nobody"))
            events = json.dumps(bus.call(PATH, "", "Events", "as", "0", user="nobody"))
        finally:
            bus.close()
        outputs = {(number, *result.args[-4:]): result.stdout + result.stderr for number, result in enumerate(results)}
        outputs |= {"events": events, "journal": node.log.read_text(), "backup": (public / "backup").read_text("latin-1")}
        with tarfile.open(public / "report.tar.gz") as report:
            outputs |= {member.name: report.extractfile(member).read().decode("latin-1") for member in report if member.isfile()}
        forms = [MARK, MARK.encode().hex(), base64.b64encode(MARK.encode()).decode()]
        assert not [(name, line[:300]) for name, text in outputs.items() for line in text.splitlines() if any(form in line for form in forms)]
