"""Storage that differs from tgtd: no LUN reset, gateways with separate reservations, and mutual CHAP."""
from __future__ import annotations

import contextlib
import json
import pathlib
import subprocess
import sys
from unittest import mock

import pytest
from hfcluster import Cluster, Node, Target, wait_for

PROXY_PORT = 3270


@contextlib.contextmanager
def proxy(c: Cluster):
    argv = ["ip", "netns", "exec", c.switch, sys.executable, str(pathlib.Path(__file__).with_name("array_proxy.py")),
            c.target.address, str(PROXY_PORT), str(c.target.port)]
    with subprocess.Popen(argv, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout.readline() == "listening\n"
            yield lambda url: url.replace(f":{c.target.port}/", f":{PROXY_PORT}/")
        finally:
            process.kill()


def form(c: Cluster, quorum: str) -> None:
    with mock.patch.object(Target, "url", quorum):
        c.form()


def local(node: Node, *argv: str, check: bool = True) -> subprocess.CompletedProcess:
    return node.cli("--config", str(node.config), "--yes", *argv, check=check, timeout=240)


def create(node: Node, quorum: str) -> subprocess.CompletedProcess:
    return node.exec(str(node.build / "bin/holdfast"), "cluster", "create", "--name", "test", "--node", node.name, "--address",
                     f"a={node.address['a']}", "--quorum", quorum, "--dir", str(node.folder / "etc"), "--no-start", check=False)


@pytest.mark.long
def test_a_cluster_works_without_a_lun_reset():
    with Cluster(2, start=False) as c, proxy(c) as behind_proxy:
        n1, n2 = c.nodes
        quorum, data, spare = map(behind_proxy, (c.target.url, c.target.add_lun(2, 64), c.target.add_lun(3, 64)))
        form(c, quorum)
        report = json.loads(local(n1, "cluster", "check", "--json", "--disk", spare, check=False).stdout)
        assert [node["items"]["reservations"] for node in report["nodes"]] == ["ok", "ok"], report
        assert sum("no LUN reset" in remark for remark in report["remarks"]) == 2

        # The disk is new, but its group has had another owner.
        n1.start_app()
        for node in n2, n1:
            n1.cli("--wait", "30", "group", "move", "app", node.name, "--yes", check=False, hold=False)
        n1.cli("resource", "create", "disk", "--group", "app", "--type", "physical-disk", f"Device={data}", "DiskArbInterval=1")
        n1.cli("--wait", "30", "group", "online", "app")
        assert c.group_online("app", n2) == "n1"
        n1.power_loss()
        wait_for("n2 takes over", lambda: c.group_online("app", n2) == "n2", 60)
        n1.power_on()
        c.wait_members(c.nodes)

        assert local(n1, "quorum", "replace", spare, check=False).returncode != 0
        local(n1, "disk", "reserve", "--quorum", spare)
        local(n1, "quorum", "replace", spare)
        wait_for("the quorum has moved", lambda: n2.json("quorum", "status")["device"] == spare)
        n2.cli("group", "create", "after-the-move")


@pytest.mark.long
def test_without_a_lun_reset_lost_reservations_wait_for_the_administrator():
    with Cluster(1, start=False) as c, proxy(c) as behind_proxy:
        n1 = c.nodes[0]
        quorum, data = behind_proxy(c.target.url), behind_proxy(c.target.add_lun(2, 64))
        form(c, quorum)
        n1.cli("group", "create", "db")
        n1.cli("resource", "create", "disk", "--group", "db", "--type", "physical-disk", f"Device={data}")
        n1.cli("--wait", "30", "group", "online", "db")
        n1.stop()
        c.target.restart()
        c.target.add_lun(2, 64)
        n1.start()
        wait_for("the log names the command", lambda: "holdfast disk reserve" in n1.log.read_text(), 60)
        assert not n1.is_member()
        local(n1, "disk", "reserve", quorum)
        wait_for("n1 forms", n1.is_member, 60)
        wait_for("the disk names the command", lambda: "holdfast disk reserve" in n1.status()["resources"][0]["message"], 60)
        local(n1, "disk", "reserve", data)
        n1.cli("--wait", "30", "group", "online", "db")
        assert "already reserved" in local(n1, "disk", "reserve", data).stdout


@pytest.mark.long
def test_gateways_with_separate_reservations_are_refused_or_reported():
    with Cluster(1, start=False) as c:
        n1 = c.nodes[0]
        (c.folder / "second").mkdir()
        second = Target(c.switch, "10.99.2.254", c.folder / "second")
        second.image = c.target.image
        both = c.target.url.replace(":3260/", f":3260,{second.address}:3260/")
        try:
            second.start()
            refused = create(n1, both)
            assert refused.returncode != 0 and "does not share reservations" in refused.stderr, refused
            second.stop()  # A path that is down cannot be tested.
            form(c, both)
            second.start()
            wait_for("the path is reported", lambda: any("does not share" in p["error"] for p in n1.json("quorum", "status")["paths"]), 60)
            assert n1.status()["warnings"]
        finally:
            second.stop()


def test_mutual_chap_works_and_its_secrets_stay_hidden():
    with Cluster(1, start=False) as c:
        n1 = c.nodes[0]
        for user, password, direction in ("node", "in/ s3cret-one", ()), ("array", "out/s3cret-two", ("--outgoing",)):
            c.target.adm("--op", "new", "--mode", "account", "--user", user, "--password", password)
            c.target.adm("--op", "bind", "--mode", "account", "--tid", "1", "--user", user, *direction)
        login = "//user=node,password=in/ s3cret-one,target_user=array,target_password=out/s3cret-two@"
        quorum, data, small = (url.replace("//", login) for url in (c.target.url, c.target.add_lun(2, 64), c.target.add_lun(3, 8)))
        used = c.target.add_lun(4, 64, b"data").replace("//", login)
        refused = [create(n1, url) for url in (small, used, quorum.replace("two", "too"), quorum.replace("://", ":/"))]
        form(c, quorum)
        n1.cli("group", "create", "db")
        n1.cli("resource", "create", "disk", "--group", "db", "--type", "physical-disk", f"Device={data}")
        n1.cli("--wait", "30", "group", "online", "db")
        refused += [local(n1, *argv, check=False) for argv in (
            ("disk", "release", data), ("disk", "dismount", data), ("quorum", "replace", data), ("quorum", "verify", "--device", used),
            ("cluster", "check", "--disk", data), ("cluster", "check", "--disk", data.replace("://", ":/")),
            ("resource", "create", "again", "--group", "db", "--type", "physical-disk", f"Device={data}"),
            ("resource", "set", "disk", f"Device={data.replace('://', ':/')}"))]
        assert all(done.returncode != 0 for done in refused), refused
        shown = [local(n1, *argv) for argv in (("disk", "probe", data), ("quorum", "status"), ("events",))]
        for done in refused + shown:
            assert "s3cret" not in done.stdout + done.stderr, done
        assert "s3cret" not in n1.log.read_text()
