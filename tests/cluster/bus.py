"""A system bus of a test's own, with org.holdfast.Cluster1 and the real polkitd."""
from __future__ import annotations

import json
import os
import pathlib
import shutil
import signal
import subprocess

from hfcluster import BUILD, ROOT, Failure, run, wait_for

NAME, PATH = "org.holdfast.Cluster1", "/org/holdfast/Cluster1"
CONFIG = """<busconfig>
  <type>custom</type>
  <listen>unix:path={folder}/bus</listen>
  <auth>EXTERNAL</auth>
  <servicedir>{folder}/services</servicedir>
  <policy context="default">
    <allow user="*"/>
    <deny own="*"/>
    <deny send_type="method_call"/>
    <allow send_type="signal"/>
    <allow send_requested_reply="true" send_type="method_return"/>
    <allow send_requested_reply="true" send_type="error"/>
    <allow receive_type="method_call"/>
    <allow receive_type="method_return"/>
    <allow receive_type="error"/>
    <allow receive_type="signal"/>
    <allow send_destination="org.freedesktop.DBus"/>
  </policy>
  <include>{packaging}/org.holdfast.Cluster1.conf</include>
  <include>/usr/share/dbus-1/system.d/org.freedesktop.PolicyKit1.conf</include>
</busconfig>
"""
#: What the unit file leaves it.
CONFINED = "/usr/bin/setpriv --bounding-set=-all,+setuid,+setgid --no-new-privs"
#: polkitd with the action of the package and one rule: the user `daemon` may.
POLKIT = """mount --bind "$1/actions" /usr/share/polkit-1/actions && mount --bind "$1/rules" /etc/polkit-1/rules.d &&
exec /usr/lib/polkit-1/polkitd --no-debug"""
RULE = """polkit.addRule(function(action, subject) {
  if (action.id == "org.holdfast.cluster.manage" && subject.user == "daemon") return polkit.Result.YES;
});"""


class Bus:
    """A system bus for one node of a cluster, in its network. The first call starts holdfast-dbus."""

    def __init__(self, node, folder: pathlib.Path):
        self.folder = folder
        folder.chmod(0o755)
        for name in ("services", "actions", "rules"):
            (folder / name).mkdir()
        (folder / "config").write_text(CONFIG.format(folder=folder, packaging=ROOT / "packaging"))
        self.templates = folder / "share/holdfast/templates"
        shutil.copytree(ROOT / "packaging/templates", self.templates)
        program = folder / "lib/holdfast/holdfast-dbus"
        program.parent.mkdir(parents=True)
        program.touch()
        # The program finds the templates relative to its own path, so it runs from a directory layout like the package's.
        (folder / "start").write_text(f"mount --bind {BUILD}/bin/holdfast-dbus {program} && exec {CONFINED} {program}\n")
        (folder / f"services/{NAME}.service").write_text(f"[D-BUS Service]\nName={NAME}\nExec=/usr/bin/unshare -m /bin/sh {folder}/start\n")
        self.address = f"unix:path={folder}/bus"
        self.environment = os.environ | {"DBUS_SYSTEM_BUS_ADDRESS": self.address, "HOLDFAST_SOCKET": str(node.socket),
                                         "HOLDFAST_CONFIG": str(node.config), "PATH": f"{BUILD}/bin:{os.environ['PATH']}"}
        self.log = open(folder / "log", "w")
        self.processes = [self.popen(*node.inside, "dbus-daemon", f"--config-file={folder}/config", "--nofork")]
        wait_for("the bus is there", (folder / "bus").exists, 10)

    def popen(self, *argv: str, **kw) -> subprocess.Popen:
        return subprocess.Popen(argv, env=self.environment, stderr=self.log, **{"stdout": self.log} | kw)

    def start_polkit(self) -> None:
        (self.folder / "actions/org.holdfast.cluster.policy").write_text((ROOT / "packaging/org.holdfast.cluster.policy").read_text())
        (self.folder / "rules/10-test.rules").write_text(RULE)
        self.processes.append(self.popen("unshare", "-m", "--propagation", "private", "sh", "-c", POLKIT, "sh", str(self.folder)))
        wait_for("polkit answers", lambda: "org.freedesktop.PolicyKit1" in self.busctl("list", "--acquired").stdout, 20)

    def busctl(self, *argv: str, user: str = "root", check: bool = True) -> subprocess.CompletedProcess:
        who = [] if user == "root" else ["setpriv", f"--reuid={user}", "--regid=nogroup", "--clear-groups"]
        return run(*who, "busctl", f"--address={self.address}", "--json=short", *argv, check=check, stdin=subprocess.DEVNULL)

    def call(self, path: str, interface: str, method: str, *argv: str, **kw) -> list:
        out = self.busctl("call", NAME, path, f"{NAME}{interface}", method, *argv, **kw).stdout
        return json.loads(out)["data"]

    def refused(self, user: str, *argv: str) -> str:
        done = self.busctl("call", NAME, *argv, user=user, check=False)
        assert done.returncode != 0, done.stdout
        return done.stderr

    def get(self, path: str, interface: str, name: str, **kw):
        return json.loads(self.busctl("get-property", NAME, path, f"{NAME}{interface}", name, **kw).stdout)["data"]

    def pid(self) -> int:
        return json.loads(self.busctl("call", "org.freedesktop.DBus", "/org/freedesktop/DBus", "org.freedesktop.DBus",
                                      "GetConnectionUnixProcessID", "s", NAME).stdout)["data"][0]

    def close(self) -> None:
        try:
            os.kill(self.pid(), signal.SIGTERM)
        except Failure:
            pass  # it was not started
        for process in reversed(self.processes):
            process.terminate()
            process.wait(timeout=20)
