"""What cannot be ended: it may still run, so no other node starts it, whoever dies meanwhile."""
from __future__ import annotations

import pathlib
import time

import pytest
from conftest import REPEAT
from hfcluster import BUILD, Cluster, Node, run, wait_for
from scenario import holders, never_twice, online_on

ADDRESS = "10.99.1.77"
# Only its `stop` can take the address away, and that does what $OCF_RESKEY_stuck says while the file exists.
AGENT = f"""#!/bin/sh
case "$1" in
meta-data) cat <<X
<?xml version="1.0"?>
<resource-agent name="addr"><version>1</version><shortdesc>x</shortdesc><longdesc>x</longdesc>
<parameters><parameter name="stuck"><content type="string"/></parameter></parameters>
<actions><action name="start" timeout="20s"/><action name="stop" timeout="20s"/><action name="monitor" timeout="20s" interval="10s"/>
<action name="validate-all" timeout="20s"/><action name="meta-data" timeout="5s"/></actions></resource-agent>
X
;;
start) ip addr replace {ADDRESS}/24 dev a;;
stop) if ip -o addr show dev a | grep -q " {ADDRESS}/"; then
        [ -e "$OCF_RESKEY_stuck" ] && . "$OCF_RESKEY_stuck"
        ip addr del {ADDRESS}/24 dev a
      fi;;
monitor) ip -o addr show dev a | grep -q " {ADDRESS}/" || exit 7;;
esac
"""


class Stuck:
    """Group `app` on n1: an address that an agent brought up."""

    def __init__(self, cluster: Cluster, monkeypatch, *properties: str):
        agents = cluster.folder / "ocf/resource.d/test"
        agents.mkdir(parents=True)
        (agents / "addr").write_text(AGENT)
        (agents / "addr").chmod(0o755)
        monkeypatch.setenv("OCF_ROOT", str(cluster.folder / "ocf"))
        cluster.form()
        self.cluster, self.script = cluster, cluster.folder / "stuck"
        self.owner = cluster.nodes[0]
        self.owner.cli("group", "create", "app", "PreferredOwners=n1,n2")
        self.owner.cli("resource", "create", "app", "--group", "app", "--type", "ocf-agent", "Agent=ocf:test:addr",
                       f"Parameters=stuck={self.script}", *properties)
        self.owner.cli("group", "online", "app")
        assert online_on(cluster, "app", self.owner) == "n1"

    def monitor(self) -> str:
        found = self.owner.json("resource", "show", "app")["published"]
        return next(p for p in found if p.startswith("MonitorProcessId")).split("=")[1]

    def left(self, seen_by: Node) -> list[dict]:
        return seen_by.status()["left"]

    def stays(self, seconds: float) -> None:
        begun = time.monotonic()
        while time.monotonic() - begun < seconds:
            assert holders(self.cluster, ADDRESS) == ["n1"], f"after {time.monotonic() - begun:.1f} s"
            time.sleep(0.05)


@pytest.mark.parametrize("how", ["moving", "killed", "hangs"][: 1 if REPEAT == 1 else 3])
def test_a_stop_that_fails_keeps_the_group_where_it_is(monkeypatch, how):
    with Cluster(3, start=False) as c:
        s = Stuck(c, monkeypatch, *(["SeparateMonitor=1", "RestartThreshold=0"] if how == "killed" else []))
        s.script.write_text("sleep 1000" if how == "hangs" else "exit 1")
        monitor = s.monitor()
        if how != "killed":
            s.owner.cli("--wait", "0", "group", "move", "app", "n2")
        run("kill", "-9", monitor)
        n3 = c.nodes[2]
        wait_for("everybody knows", lambda: s.left(n3), 30)
        s.stays(3)
        (left,) = s.left(n3)
        assert (left["resource"], left["node"]) == ("app", "n1") and left["since_ms"] and "reboot that node" in left["remedy"]
        assert any("may still run on node 'n1'" in w for w in n3.status()["warnings"])
        assert any("may still run on node 'n1'" in w for w in n3.json("why", "group", "app")["because"])
        s.script.unlink()
        wait_for("it goes on by itself", lambda: c.group_online("app", n3) and not s.left(n3), 120)
        assert holders(c, ADDRESS) == [c.owner_of("app", n3)]


def test_nobody_starts_what_no_sweep_has_seen(monkeypatch):
    with Cluster(3, start=False) as c:
        s = Stuck(c, monkeypatch)
        n3 = c.nodes[2]
        notes = s.owner.folder / "run/monitor/resources.json"
        notes.write_text("{")
        run("kill", "-9", s.monitor())
        wait_for("everybody knows", lambda: s.left(n3), 30)
        s.stays(3)
        assert "the cleanup failed" in s.left(n3)[0]["what"], s.left(n3)
        s.owner.exec("ip", "addr", "del", f"{ADDRESS}/24", "dev", "a")  # by hand, and then says so
        notes.unlink()
        wait_for("it goes on by itself", lambda: c.group_online("app", n3) and not s.left(n3), 60)
        never_twice(c, ADDRESS)


def test_a_dead_node_is_evicted_with_what_it_could_not_end(monkeypatch):
    with Cluster(3, start=False) as c:
        s = Stuck(c, monkeypatch)
        n3 = c.nodes[2]
        s.script.write_text("exit 1")
        run("kill", "-9", s.monitor())
        wait_for("everybody knows", lambda: s.left(n3), 30)
        s.owner.kill_service_and_monitors()
        wait_for("it is gone", lambda: n3.json("node", "show", "n1")["state_text"] == "Down", 30)
        assert n3.cli("resource", "delete", "app", "--force", check=False).returncode == 1
        assert "holdfast node evict n1" in s.left(n3)[0]["remedy"]
        s.owner.exec("ip", "addr", "del", f"{ADDRESS}/24", "dev", "a")  # its power is off
        assert n3.cli("--yes", "node", "evict", "n1", check=False).returncode == 1
        n3.cli("--yes", "node", "evict", "n1", "--force")
        wait_for("another node has it", lambda: c.group_online("app", n3), 30)
        assert holders(c, ADDRESS) == [c.owner_of("app", n3)] != ["n1"]


def test_a_service_that_restarts_says_what_is_left(monkeypatch):
    """The others take a new life of a node for the end of all that the old one ran."""
    with Cluster(3, start=False) as c:
        s = Stuck(c, monkeypatch)
        s.owner.cli("cluster", "set", "HeartbeatTimeoutMs=5000")
        s.script.write_text("exit 1")
        s.owner.kill_service_and_monitors()
        s.owner.start()
        c.wait_members(c.nodes, 60)
        wait_for("everybody knows", lambda: s.left(c.nodes[2]), 30)
        s.stays(3)
        s.script.unlink()
        wait_for("it goes on by itself", lambda: c.group_online("app", c.nodes[2]), 60)
        assert not s.left(c.nodes[2])
        never_twice(c, ADDRESS)


@pytest.fixture
def frozen(tmp_path: pathlib.Path):
    """A file system on which writes wait in the kernel, whatever signal comes."""
    image, folder = tmp_path / "image", tmp_path / "frozen"
    folder.mkdir()
    with open(image, "wb") as f:
        f.truncate(16 << 20)
    run("mkfs.ext4", "-q", str(image))
    run("mount", "-o", "loop", str(image), str(folder))
    run("fsfreeze", "-f", str(folder))
    yield folder
    run("fsfreeze", "-u", str(folder), check=False)
    wait_for("it is dismounted", lambda: run("umount", str(folder), check=False).returncode == 0, 30)


def test_nobody_waits_for_a_monitor_that_hangs_in_the_kernel(frozen):
    """It cannot be killed, keeps its socket and its lock, and runs no code any more."""
    with Cluster(1, plugins=[str(BUILD / "tests/plugins")]) as c:
        node = c.nodes[0]
        script = c.folder / "script"
        node.cli("resource-type", "set", "fault", "DeadlockTimeout=1000", "--force")
        node.cli("group", "create", "odd")
        node.cli("resource", "create", "odd", "--group", "odd", "--type", "fault", f"Script={script}", f"File={frozen}/file",
                 "PendingTimeout=1000", "IsAlivePollInterval=150", "RestartThreshold=1000")
        node.cli("group", "online", "odd")

        def monitor() -> str:
            found = node.json("resource", "show", "odd")
            return next(p for p in found["published"] if p.startswith("MonitorProcessId")) if found["state_text"] == "Online" else ""

        for service_dies_too in (False, True):
            before = wait_for("it is online", monitor, 60)
            script.write_text("write is_alive")
            wait_for("it has struck", lambda: not script.exists(), 30)
            if service_dies_too:
                node.kill_service()
                node.start()
                c.wait_members([node], 60)
            wait_for("another monitor runs it", lambda: monitor() not in ("", before), 60)  # noqa: B023
            assert pathlib.Path(f"/proc/{before.split('=')[1]}").exists(), "the old one is still there"


@pytest.mark.long
def test_a_monitor_that_hangs_while_it_starts_is_replaced():
    with Cluster(1) as c:
        (n1,) = c.nodes
        n1.start_app()
        n1.stop()
        monitor, hangs_once = n1.build / "bin/holdfast-monitor", c.folder / "monitor"
        hangs_once.write_text(f'#!/bin/sh\n[ $1 = --fd ] && mkdir $0.hung && exec sleep 1000\nexec {monitor} "$@"\n')
        hangs_once.chmod(0o755)
        n1.config.write_text(n1.config.read_text().replace(str(monitor), str(hangs_once)))
        n1.start()
        wait_for("it is given up", lambda: "did not answer at startup" in n1.log.read_text(), 40)
        wait_for("its group runs", lambda: c.group_online("app", n1))
