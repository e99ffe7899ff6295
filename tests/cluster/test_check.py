"""`holdfast cluster check`, the report before a cluster goes live: disks and networks of all nodes, and reservations tried between them."""
from __future__ import annotations

import json
import os
import pathlib
import re
import signal
import subprocess
import time

from hfcluster import BUILD, Cluster, Node, ip_in, run, wait_for


def check(node: Node, *options: str) -> tuple[int, dict]:
    done = node.cli("--config", str(node.config), "cluster", "check", "--json", "--yes", *options, check=False, timeout=240)
    return done.returncode, json.loads(done.stdout)


def said(report: dict) -> str:
    return "\n".join(f"{it['node']} {it['item']}: {it['text']}" for it in report["findings"])


def probe(node: Node, url: str) -> dict:
    return json.loads(node.cli("disk", "probe", "--json", url).stdout)[0]["probe"]


def parts(node: Node) -> list[int]:
    """Processes of the node that have a part in an exercise."""
    pids = [int(pid) for pid in run("ip", "netns", "pids", node.ns).stdout.split()]
    return [pid for pid in pids if b"--exercise" in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")]


def cut_off(nodes: list[Node], disk: str) -> bool:
    """Kills whoever has a part while the disk is reserved. False: nobody had it just then."""
    pids = [pid for node in nodes for pid in parts(node)]
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    reserved = bool(pids) and probe(nodes[0], disk)["reservation"] is not None
    for pid in pids:
        os.kill(pid, signal.SIGKILL if reserved else signal.SIGCONT)
    return reserved


def test_a_spare_disk_changes_hands_and_is_free_again():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        spare = c.target.add_lun(2, 64)
        status, report = check(n1, "--disk", spare)
        assert status == 0, report
        assert [node["items"]["reservations"] for node in report["nodes"]] == ["ok", "ok"]
        assert sum("could not write any more" in remark for remark in report["remarks"]) == 2
        assert not (c.folder / "lun2.img").read_bytes().strip(b"\0")

        # One is cut off while it has the disk. What it leaves is cleared by the next check.
        begun = subprocess.Popen([*n1.inside, str(n1.build / "bin/holdfast"), "--socket", str(n1.socket), "--config", str(n1.config), "cluster", "check",
                                  "--yes", "--disk", spare], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        wait_for("a node has the disk", lambda: cut_off(c.nodes, spare), 60)
        out, _ = begun.communicate(timeout=240)
        assert begun.returncode == 1 and "reservations" in out, out
        status, report = check(n1, "--disk", spare)
        assert status == 0, report
        assert probe(n2, spare)["keys"] == []


def test_a_disk_that_is_used_is_only_read():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        data, disk = c.target.add_lun(2, 64, b"somebody's data"), c.target.add_lun(3, 64)
        n1.cli("group", "create", "db", "PersistentState=0")
        n1.cli("resource", "create", "disk", "--group", "db", "--type", "physical-disk", f"Device={disk}")
        for url, why in ((data, "contains data"), (disk, "belongs to resource 'disk'"), (c.target.url, "is the quorum LUN")):
            status, report = check(n1, "--disk", url)
            assert status == 1 and f"fencing was not tested: the disk {why}" in said(report), report
        assert (c.folder / "lun2.img").read_bytes().strip(b"\0") == b"somebody's data"
        assert probe(n1, disk)["keys"] == [] and probe(n1, data)["keys"] == []

        # The report compares the disks of resources, and the networks.
        assert check(n1)[0] == 0
        for port in ("a1", "a2"):
            ip_in(c.switch, "link", "set", "dev", port, "mtu", "1400")
        status, report = check(n1)
        assert status == 1 and {it["item"] for it in report["findings"]} == {"networks"}, report
        assert "Packets of more than 1400 bytes do not reach n2 on network 'a'" in said(report)
        c.target.remove_lun(3)
        assert "n2 disks: Cannot access the disk of 'disk'" in said(check(n1)[1])


SSH = """#!/bin/sh
while [ "$1" != -- ]; do shift; done
exec ip netns exec {prefix}-"$2" unshare -u sh -c 'hostname "$0" && mount --bind {hosts} /etc/hosts && exec sh -c "$1"' "$2" "$3"
"""


def test_machines_are_compared_before_they_are_a_cluster(tmp_path):
    with Cluster(2, start=False) as c:
        (tmp_path / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{n.address['a']} {n.name}\n" for n in c.nodes))
        (tmp_path / "ssh").write_text(SSH.format(prefix=c.prefix, hosts=tmp_path / "hosts"))
        (tmp_path / "ssh").chmod(0o755)
        path = f"{tmp_path}:{BUILD}/bin:{os.environ['PATH']}"

        def compare(*names: str) -> dict:
            done = run("holdfast", "cluster", "check", "--json", "--ssh", ",".join(names), check=False, timeout=200, env={**os.environ, "PATH": path})
            assert done.returncode == 1, done  # a disk for all is missing
            return json.loads(done.stdout)

        report = compare("n1", "n2")
        assert [node["items"]["networks"] for node in report["nodes"]] == ["ok", "ok"], report
        assert "No disk is shared by all machines" in said(report)
        assert any("10.99.1.0/24, 10.99.2.0/24" in remark for remark in report["remarks"])
        c.nodes[1].block(c.nodes[0], nets=("b",))
        assert "n1 networks: Cannot reach port 7420 of n2 at 10.99.2.2" in said(compare("n1", "n2"))
        assert "n9 service" in said(compare("n1", "n9"))


def test_the_check_shows_the_pause_of_a_member_but_not_the_silence_of_a_failed_node():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        n1.cli("cluster", "set", "HeartbeatTimeoutMs=4000")

        def remarks() -> str:
            return "\n".join(check(n1)[1]["remarks"])

        def gap_ms(text: str) -> int:
            return int(re.search(r"longest gap between heartbeats was (\d+) ms", text)[1])

        n2.block(n1)
        wait_for("a node is removed", lambda: any(node.status()["phase"] == "joining" for node in c.nodes), 30)
        n2.unblock()
        c.wait_members(c.nodes)
        assert gap_ms(remarks()) < 4000
        n2.signal_service(signal.SIGSTOP)
        c.wait_members([n1], 30)
        time.sleep(1)  # The lease of n2 ends too.
        n2.signal_service(signal.SIGCONT)
        c.wait_members(c.nodes, 60)
        assert gap_ms(remarks()) < 4000
        n2.signal_service(signal.SIGSTOP)
        time.sleep(2.2)
        n2.signal_service(signal.SIGCONT)
        text = remarks()
        assert gap_ms(text) >= 2200 and "The timeout is 4000 ms" in text and "The margin is thin" in text
        n1.cli(*re.search(r"holdfast (cluster set .*)", text)[1].split())
