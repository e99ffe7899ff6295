"""Services of systemd at the speed of this machine: a real systemd, run as a user's, stands in for the system's."""
from __future__ import annotations

import os
import signal
import subprocess
import time

import pytest
from conftest import REPEAT
from hfcluster import ROOT, Cluster, run, wait_for

#: Users have one only where the system booted with systemd; this shell's own /run says so. It takes all processes of its control group
#: for its own, so it gets one where nobody else is.
START = """
for hierarchy in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
  [ ! -f $hierarchy/cgroup.procs ] || { mkdir -p $hierarchy/$0 && echo $$ >$hierarchy/$0/cgroup.procs; } || exit 1
done
mount -t tmpfs tmpfs /run && mkdir -p /run/systemd/system && exec /lib/systemd/systemd --user
"""
NOTICED_MS = 50


class Systemd:
    def __init__(self, folder):
        self.folder, self.group = folder, f"holdfast-test-{os.getpid()}"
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
        del os.environ["DBUS_SYSTEM_BUS_ADDRESS"]
        for process in (self.manager, self.bus):
            if process:
                process.terminate()
                process.wait(timeout=20)
        run("find", "/sys/fs/cgroup", "-depth", "-path", f"*/{self.group}*", "-type", "d", "-exec", "rmdir", "{}", ";", check=False)


@pytest.fixture
def cluster(tmp_path):
    systemd = Systemd(tmp_path)
    try:
        systemd.start()
        with Cluster(1, control_groups=True) as made:
            made.systemd = systemd
            yield made
    finally:
        systemd.end()


def test_the_death_of_a_unit_is_noticed_at_once(cluster, record_property):
    """Until the cluster has recorded the failure, everything that ends with the unit included."""
    node, systemd = cluster.nodes[0], cluster.systemd
    node.cli("group", "create", "web")
    node.cli("resource", "create", "demo", "--group", "web", "--type", "systemd-unit", "Unit=demo", "RestartThreshold=1000000", "RestartDelay=100",
             "LooksAlivePollInterval=60000", "IsAlivePollInterval=60000")
    node.cli("group", "online", "web")
    took = []
    for _ in range(max(5, REPEAT)):
        wait_for("it is online", lambda: cluster.group_online("web", node), 20)
        pid = systemd.main_pid()
        size = node.log.stat().st_size
        begun = time.monotonic()
        os.kill(pid, signal.SIGKILL)
        while "RESOURCE_STATE demo: Failed" not in node.log.read_text()[size:]:
            assert time.monotonic() < begun + 20
            time.sleep(0.001)
        took.append((time.monotonic() - begun) * 1000)
        wait_for("it runs anew", lambda: systemd.main_pid() not in (0, pid), 20)  # noqa: B023
    took.sort()
    record_property("noticed_ms", f"median {took[len(took) // 2]:.0f}, worst {took[-1]:.0f} of {len(took)}")
    print(f"noticed: median {took[len(took) // 2]:.1f} ms, worst {took[-1]:.1f} of {len(took)}")
    assert took[len(took) // 2] < NOTICED_MS


# What needrestart does with the file, and then with the name of a service.
RESTARTS = r"""
our %nrconf; my ($file, @units) = @ARGV;
eval do { local(@ARGV, $/) = $file; <> }; die $@ if $@;
foreach my $unit (@units) { print "$unit\n" unless grep { $unit =~ /$_/ } keys %{$nrconf{override_rc}}; }
"""


def test_needrestart_leaves_alone_what_the_cluster_runs(cluster):
    node, systemd = cluster.nodes[0], cluster.systemd
    node.cli("group", "create", "web")
    node.cli("resource", "create", "demo", "--group", "web", "--type", "systemd-unit", "Unit=demo")

    def restarted() -> list[str]:
        units = "demo.service", "demo2.service", "holdfastd.service"
        return run("nsenter", "-m", "-t", str(systemd.manager.pid), "perl", "-e", RESTARTS, str(ROOT / "packaging/holdfast.needrestart"), *units,
                   env=systemd.environment).stdout.split()

    assert restarted() == ["demo.service", "demo2.service"]
    node.cli("group", "online", "web")
    assert restarted() == ["demo2.service"]


def test_the_cluster_stops_units_that_are_ordered_after_it(cluster, tmp_path):
    """Such as one with After=multi-user.target: its own stop would come before that of the service."""
    node, systemd = cluster.nodes[0], cluster.systemd
    said, units, names = tmp_path / "said", tmp_path / "config/systemd/user", ["early", *(f"late{i}" for i in range(4))]
    for name in names:  # where there is a cycle, systemd breaks it here or there
        order = "Before" if name == "early" else "After"  # as nfs-server is
        (units / f"{name}.service").write_text(f"[Unit]\n{order}=holdfastd.service\n[Service]\nExecStart=/bin/sleep infinity\n"
                                               f"ExecStop=/bin/sh -c 'echo {name} stops >>{said}'\n")
    offline = f"{node.build}/bin/holdfast --socket {node.socket} group offline web"
    service = tmp_path / "service"
    service.write_text(f"""trap 'trap "" TERM; echo the service is asked; sleep 0.5; {offline} >&2; sleep 0.5; echo the service stops; exit' TERM\n"""
                       f"exec >>{said}; while sleep 0.1; do :; done\n")
    (units / "holdfastd.service").write_text(f"[Service]\nExecStart=/bin/sh {service}\nKillMode=process\n")
    (units / "below.service").write_text("[Unit]\nBefore=holdfastd.service late0.service\n[Service]\nExecStart=/bin/sleep infinity\n"
                                         f"ExecStop=/bin/sh -c 'echo the network stops >>{said}'\n")
    systemd.ask("daemon-reload")
    systemd.ask("start", "holdfastd", "below")
    node.cli("group", "create", "web")
    for name in names:
        node.cli("resource", "create", name, "--group", "web", "--type", "systemd-unit", f"Unit={name}")
    node.cli("group", "online", "web")
    systemd.ask("daemon-reload")  # what the cluster has made is read again from files
    systemd.ask("exit")
    systemd.manager.wait(timeout=60)
    first, *between, last, below = said.read_text().splitlines()
    assert below == "the network stops"
    assert (first, sorted(between), last) == ("the service is asked", [f"{name} stops" for name in names], "the service stops")
