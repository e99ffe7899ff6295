"""A cluster of one node whose system bus leads to a real systemd user instance."""
from __future__ import annotations

import contextlib
import os
import signal
import subprocess
import time

from hfcluster import Cluster, run, wait_for

#: Users have one only where the system booted with systemd; this shell's own /run says so. It takes all processes of its control group
#: for its own, so it gets one where nobody else is.
START = """
for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
  [ ! -f $hierarchy/cgroup.procs ] || { mkdir -p $hierarchy/$0 && echo $$ >$hierarchy/$0/cgroup.procs; } || exit 1
done
mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system || exit 1
# From systemd 257, root's systemctl uses only this socket, and never the bus.
ln -s "$XDG_RUNTIME_DIR/systemd/private" /run/systemd/private && exec /lib/systemd/systemd --user
"""


class Systemd:
    def __init__(self, folder):
        self.folder, self.group = folder, f"holdfast-test-{os.getpid()}-{folder.name}"
        units = folder / "config/systemd/user"
        units.mkdir(parents=True)
        (units / "demo.service").write_text("[Service]\nExecStart=/bin/sleep infinity\n")
        for kind in "Service", "Socket":  # the system's systemd can be reached until the end, without a bus
            drop_in = units / f"dbus.{kind.lower()}.d/stays.conf"
            drop_in.parent.mkdir()
            drop_in.write_text(f"[Unit]\nDefaultDependencies=no\n[{kind}]\nSlice=-.slice\n")
        address = f"unix:path={folder}/bus"
        os.environ["DBUS_SYSTEM_BUS_ADDRESS"] = address  # what the monitor takes for the system's
        self.environment = os.environ | {"XDG_RUNTIME_DIR": str(folder), "XDG_CONFIG_HOME": str(folder / "config"),
                                         "DBUS_SESSION_BUS_ADDRESS": address}
        self.log = open(folder / "log", "w")
        self.manager = None
        self.bus = self.popen("dbus-daemon", "--session", f"--address={address}", "--nofork")

    def start(self) -> None:
        wait_for("the bus is there", (self.folder / "bus").exists, 10)
        self.manager = self.popen("unshare", "--mount", "sh", "-c", START, self.group)
        wait_for("systemd answers", lambda: self.ask("show", "-p", "Version"), 20)

    def popen(self, *argv: str) -> subprocess.Popen:
        return subprocess.Popen(argv, env=self.environment, stdout=self.log, stderr=self.log, start_new_session=True)

    def ask(self, *argv: str) -> str:
        return run("systemctl", "--user", *argv, env=self.environment, check=False).stdout.strip()

    def main_pid(self) -> int:
        return int(self.ask("show", "--value", "-p", "MainPID", "demo") or 0)

    def end(self) -> None:
        os.environ.pop("DBUS_SYSTEM_BUS_ADDRESS", None)
        for process in (self.manager, self.bus):
            if process:
                process.terminate()
                process.wait(timeout=20)
        run("find", "/sys/fs/cgroup", "-depth", "-path", f"*/{self.group}*", "-type", "d", "-exec", "rmdir", "{}", ";", check=False)


@contextlib.contextmanager
def cluster_with_systemd(folder):
    systemd = Systemd(folder)
    try:
        systemd.start()
        with Cluster(1, control_groups=True) as made:
            made.systemd = systemd
            yield made
    finally:
        systemd.end()


def kill_unit(cluster: Cluster, times: int) -> list[float]:
    """Kills a unit that the cluster polls only once an hour, and waits for its restart. Returns the seconds until each failure was logged."""
    node, systemd = cluster.nodes[0], cluster.systemd
    node.cli("group", "create", "web")
    node.cli("resource", "create", "demo", "--group", "web", "--type", "systemd-unit", "Unit=demo", "RestartThreshold=1000000", "RestartDelay=100",
             "LooksAlivePollInterval=3600000", "IsAlivePollInterval=3600000")
    node.cli("group", "online", "web")

    def kill() -> float:
        wait_for("the group is online", lambda: cluster.group_online("web", node), 20)
        pid, size = systemd.main_pid(), node.log.stat().st_size
        assert pid, "the group is online, but the unit has no process"
        begun = time.monotonic()
        os.kill(pid, signal.SIGKILL)
        wait_for("the failure is logged", lambda: b"RESOURCE_STATE demo: Failed" in node.log.read_bytes()[size:], 20, 0.001)
        took = time.monotonic() - begun
        wait_for("the unit has restarted", lambda: systemd.main_pid() not in (0, pid), 20)
        return took

    return [kill() for _ in range(times)]
