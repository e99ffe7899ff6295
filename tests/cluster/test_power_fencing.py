"""Power fencing with Debian's fence_ipmilan against simulated BMCs."""
import contextlib
import json
import tarfile

import pytest
from administration import as_nobody
from bmc import ADDRESS as BMC_ADDRESS
from bmc import PASSWORD, USER, Bmc
from hfcluster import Cluster, wait_for
from scenario import holders, online_on
from test_stuck import ADDRESS, Stuck

pytestmark = pytest.mark.long


def set_password(node, password):
    file = node.folder / "fence-secrets"
    file.write_text(f"password={password}\n")
    node.cli("cluster", "set", "--from-file", f"FenceSecrets={file}")


def is_trusted(node, number):
    stored = node.json("db", "get", f"nodes/{number}")
    return bool(stored.get("FenceTrustedFor")) and not stored.get("FenceTestProblem")


@contextlib.contextmanager
def fenced(cluster):
    """Gives the BMCs by node name."""
    with contextlib.ExitStack() as stack:
        bmcs = {node.name: stack.enter_context(Bmc(node)) for node in cluster.nodes}
        options = [f"ip={BMC_ADDRESS}", f"username={USER}", "lanplus=1", "cipher=3", "power_timeout=3",
                   *(f"{name}:ipport={bmc.port}" for name, bmc in bmcs.items())]
        first = cluster.nodes[0]
        first.cli("cluster", "upgrade")
        first.cli("cluster", "set", "FenceAgents=fence_ipmilan", f"FenceOptions={','.join(options)}", "FenceTimeout=30")
        set_password(first, PASSWORD)
        wait_for("all devices are trusted", lambda: all(is_trusted(first, number) for number in range(1, len(bmcs) + 1)), 60)
        yield bmcs


def codes(node):
    return {warning["code"] for warning in node.status()["warning_details"]}


def power_findings(node):
    report = json.loads(node.cli("--config", str(node.config), "cluster", "check", "--json", check=False, timeout=120).stdout)
    return [finding["text"] for finding in report["findings"] if finding["item"] == "power"], report


def test_a_group_whose_stop_fails_runs_elsewhere_without_a_person(monkeypatch):
    with Cluster(3, start=False) as cluster:
        stuck = Stuck(cluster, monkeypatch)
        n1, n2, n3 = cluster.nodes
        n1.cli("group", "create", "healthy", "PreferredOwners=n1,n3")
        n1.cli("resource", "create", "sleeper", "--group", "healthy", "--type", "generic-program", "CommandLine=/bin/sleep 1000000")
        stopped = cluster.folder / "stopped"
        n1.cli("group", "create", "pinned")
        n1.cli("resource", "create", "pinned", "--group", "pinned", "--type", "generic-program", "PossibleOwners=n1",
               f"CommandLine=/bin/sh -c 'trap \"touch {stopped}; exit\" TERM; while sleep 0.2; do :; done'")
        assert online_on(cluster, "pinned", n3) == "n1"
        assert online_on(cluster, "healthy", n3) == "n1" and n1.status()["quorum"]["owner"] == 1
        with fenced(cluster) as bmcs:
            stuck.script.write_text("exit 1")
            n3.cli("--wait", "0", "group", "move", "app", "n2")

            def runs_elsewhere():
                found = holders(cluster, ADDRESS)
                assert len(found) <= 1
                return found == ["n2"]

            wait_for("the group runs on n2", runs_elsewhere, 120)
            assert [name for name, bmc in bmcs.items() if bmc.is_off] == ["n1"] and stopped.exists()
            healthy = n3.json("group", "show", "healthy")
            assert (healthy["owner"], healthy["owner_cause"]) == ("n3", "planned")
            assert "node-fenced" in codes(n3) and not n3.status()["left"]

            stuck.script.unlink()
            bmcs["n1"].power_on()
            cluster.wait_members(cluster.nodes, 60)
            wait_for("the fence is forgotten", lambda: not codes(n3) & {"node-fenced", "node-draining"})
            n3.cli("group", "move", "app", "n1")


def test_a_failed_fence_never_lets_the_group_start(monkeypatch):
    with Cluster(3, start=False) as cluster:
        stuck = Stuck(cluster, monkeypatch)
        n1, _, n3 = cluster.nodes
        with fenced(cluster) as bmcs:
            bmcs["n1"].ignore_power_off()
            stuck.script.write_text("exit 1")
            n3.cli("--wait", "0", "group", "move", "app", "n2")
            wait_for("the fence fails", lambda: "fence-failed" in codes(n3), 180)
            assert bmcs["n1"].was_ordered_off
            assert any("could not be fenced" in text for text in n3.json("why", "group", "app")["because"])
            assert n3.cli("--yes", "node", "confirm-off", "n1", check=False).returncode == 1
            n1.kill_service_and_monitors()
            cluster.wait_members(cluster.nodes[1:])
            stuck.stays(5)

            n1.power_loss()
            unconfirmed = n3.cli("node", "confirm-off", "n1", check=False)
            assert unconfirmed.returncode != 0 and "app" in unconfirmed.stdout and "run twice" in unconfirmed.stderr
            assert holders(cluster, ADDRESS) == []
            n3.cli("--yes", "node", "confirm-off", "n1")
            assert online_on(cluster, "app", n3) == "n2"


def test_the_trust_ends_after_off_from_any_node_and_after_a_new_secret_address():
    with Cluster(3) as cluster, fenced(cluster) as bmcs:
        n1 = cluster.nodes[0]
        (bmcs["n3"].folder / "off").touch()
        assert power_findings(n1)[0]
        wait_for("the trust in n3 ends", lambda: not n1.json("db", "get", "nodes/3").get("FenceTrustedFor"), 30)
        assert is_trusted(n1, 1) and is_trusted(n1, 2)

        file = n1.folder / "fence-secrets"
        file.write_text(f"password={PASSWORD}\nn2:ipport=9\n")
        n1.cli("cluster", "set", "--from-file", f"FenceSecrets={file}")
        assert not n1.json("db", "get", "nodes/2").get("FenceTrustedFor") and n1.json("db", "get", "nodes/1")["FenceTrustedFor"]
        for setting in "FenceAgents=fence_sbd", "FenceAgents=fence_crosslink", "FenceOptions=network-fencing=1", "FenceOptions=hexadecimal_kg=1", \
                "FenceOptions=proxy=http://bob:word@proxy.invalid":
            assert n1.cli("cluster", "set", setting, check=False).returncode == 1, setting


def test_the_check_tests_each_device_and_the_credentials_stay_secret():
    with Cluster(2) as cluster, fenced(cluster) as bmcs:
        n1 = cluster.nodes[0]
        findings, report = power_findings(n1)
        assert findings == [] and "power" in json.dumps(report)

        (bmcs["n2"].folder / "off").touch()  # as if the options named another machine
        assert power_findings(n1)[0] == ["The fence device of n2 reports that the power is off, but n2 is running"]
        wait_for("the trust ends", lambda: "fence-device" in codes(n1) and not is_trusted(n1, 2))
        (bmcs["n2"].folder / "off").unlink()

        exported = cluster.folder / "export.toml"
        exported.write_text(n1.cli("cluster", "export").stdout)
        set_password(n1, "MARKEDwrong")
        findings, report = power_findings(n1)
        assert len(findings) == 2 and all("fence_ipmilan exits with status 1" in text for text in findings)
        applied = n1.cli("--yes", "apply", str(exported))
        assert power_findings(n1)[0] == []
        assert not any(bmc.was_ordered_off for bmc in bmcs.values())

        cluster.folder.chmod(0o755)
        outputs = {command: as_nobody(n1, *command.split()).stdout for command in ("cluster export", "cluster status --json", "db export", "log")}
        assert "FenceSecrets" in outputs["cluster export"]
        exported.write_text(outputs["cluster export"])
        n1.cli("--yes", "apply", str(exported))
        assert PASSWORD in n1.cli("cluster", "export").stdout
        n1.cli("report", "--output", str(cluster.folder / "report.tar.gz"))
        with tarfile.open(cluster.folder / "report.tar.gz") as archive:
            outputs |= {member.name: archive.extractfile(member).read().decode("latin-1") for member in archive if member.isfile()}
        outputs |= {"journal": n1.log.read_text(), "check": json.dumps(report), "apply": applied.stdout, "root's log": n1.cli("log").stdout}
        assert [name for name, text in outputs.items() if "MARKED" in text] == []


def test_a_check_that_reaches_the_device_ends_the_pause_after_a_failure():
    with Cluster(2) as cluster:
        n1, agent = cluster.nodes[0], cluster.folder / "fence_vmware_rest"
        agent.write_text("#!/bin/sh\nexit 1\n")
        agent.chmod(0o755)
        n1.cli("cluster", "set", f"FenceAgents={agent}", "FenceOptions=n1:plug=1,n2:plug=2")
        wait_for("both tests have failed", lambda: all(n1.json("db", "get", f"nodes/{number}").get("FenceTestProblem") for number in (1, 2)), 30)
        agent.write_text("#!/bin/sh\nexit 0\n")
        findings, report = power_findings(n1)
        assert findings == [] and json.dumps(report).count("fence_vmware_rest reports a suspended machine as off") == 2
        wait_for("both devices are trusted", lambda: is_trusted(n1, 1) and is_trusted(n1, 2), 30)


def test_a_replaced_node_inherits_no_fence_device():
    with Cluster(2) as cluster, fenced(cluster) as bmcs:
        n1, n2 = cluster.nodes
        n2.stop()
        cluster.wait_members([n1])
        n1.cli("--config", str(n1.config), "--yes", "node", "replace", "n2")
        settings = n1.json("db", "get", "cluster")
        assert settings["FenceAgents"] == ["n1:fence_ipmilan"] and f"n2:ipport={bmcs['n2'].port}" not in settings["FenceOptions"]
