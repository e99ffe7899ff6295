"""Services of systemd as resources: started, watched, moved and ended by the cluster alone, whatever happens to it or to systemd."""

from __future__ import annotations

import re
import time

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True}
UNITS = {
    "demo": "[Unit]\nDescription=Demo\n[Service]\nExecStart=/bin/sleep infinity\nRestart=always\nRestartSec=0\n",
    "broken": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'echo no such database; exit 3'\n",
    "script": "[Service]\nType=forking\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'sleep 1000000 & :'\n",
    "hollow": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/true\n",
    "eager": "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n",
}


@pytest.fixture(scope="module")
def cluster(lab):
    for name, text in UNITS.items():
        lab.each(lambda node: node.put(f"/lib/systemd/system/{name}.service", text, persist=True))  # noqa: B023
    lab.each(lambda node: node.enable("eager.service"))
    lab.each(lambda node: node.check("ln -s /lib/systemd/system/eager.service /etc/systemd/system/multi-user.target.wants/ && "
                                     "systemctl daemon-reload", timeout=60))
    made = LabCluster.formed(lab)
    first = made.nodes[0]
    first.check("holdfast group create web && holdfast resource create demo --group web --type systemd-unit Unit=demo IsAlivePollInterval=1000")
    first.check("holdfast --wait 60 group online web", timeout=90)
    return made


def main_pid(node) -> str:
    return node.check("systemctl show --value -p MainPID demo").strip()


def test_systemd_is_reloaded_under_it(cluster):
    """What comes next proves that failures are still noticed."""
    owner, _ = cluster.owner_and_other("web")
    pid = main_pid(owner)
    states = "journalctl -u holdfastd -g RESOURCE_STATE | wc -l"
    before = owner.check(states)
    owner.check("systemctl daemon-reload && systemctl daemon-reexec && systemctl daemon-reload", timeout=90)
    assert main_pid(owner) == pid
    assert owner.check(states) == before


def test_short_calls_of_systemd_run_are_tracked(cluster):
    """Only a whole machine has the kernel's process events. In a namespace, the monitor polls."""
    owner, _ = cluster.owner_and_other("web")
    owner.put("/run/launch", "for i in $(seq 20); do systemd-run --quiet --unit=launched$i sleep infinity; done; touch /run/launched; exec sleep infinity")
    owner.check(f"holdfast group create launch && holdfast group move --no-hold launch {owner.name} && "
                "holdfast resource create launch --group launch --type generic-program 'CommandLine=/bin/sh /run/launch' && "
                "holdfast --wait 60 group online launch", timeout=120)
    owner.wait("all services are started", "test -e /run/launched", 120)
    services = "systemctl list-units --all --no-legend 'launched*'"
    assert len(owner.check(services).splitlines()) == 20
    owner.check("holdfast --wait 90 group offline launch", timeout=120)
    assert owner.check(services) == ""
    owner.check("holdfast group delete --yes --force launch", timeout=60)


def test_what_killed_monitors_ran_ends_before_others_start_it(cluster, figures):
    """Out of memory, or somebody's kill -9: the service starts again after two seconds only."""
    owner, _ = cluster.owner_and_other("web")
    # Without SIGSTOP, a monitor can notice the end of holdfastd and clean up before it is killed.
    took = owner.check(f"pid={main_pid(owner)}; all=$(pidof holdfastd holdfast-monitor); kill -STOP $all; kill -KILL $all; begun=$(date +%s%3N); "
                       "while kill -0 $pid 2>/dev/null; do sleep 0.02; done; echo $(($(date +%s%3N) - begun))", timeout=90)
    figures(f"service and monitor killed: what they ran has ended after {int(took)} ms")
    assert int(took) < 1500
    cluster.wait_all()


def test_a_killed_service_is_noticed_at_once_and_restarted(cluster, figures):
    owner, _ = cluster.owner_and_other("web")
    took, reasons = [], []
    reported = "journalctl -u holdfastd -o short-unix -g 'RESOURCE_STATE demo: Failed' --since @"
    for _ in range(3):  # RestartThreshold tolerates as many
        pid = main_pid(owner)
        killed = float(owner.check(f"date +%s.%N; kill -KILL {pid}"))
        owner.wait("it runs again", f"test $(systemctl show --value -p MainPID demo) -gt 0 -a $(systemctl show --value -p MainPID demo) != {pid}")
        cluster.wait_owner(owner, "web")
        lines = [line for line in owner.check(f"{reported}{int(killed)}").splitlines() if float(line.split()[0]) > killed]
        took.append(float(lines[0].split()[0]) - killed)
        reasons.append(lines[-1])
    # Its own Restart= may be quicker than a busy monitor's question how it ended; a busy systemd may not answer it in time.
    known = ("killed by signal 9 (KILL)", "systemd restarted it because of Restart=")
    assert any(words in reason for words in known for reason in reasons), reasons
    figures(f"a killed service is reported {min(took) * 1000:.0f} to {max(took) * 1000:.0f} ms later")


def test_what_cannot_run_says_why(cluster):
    first = cluster.nodes[0]
    for unit, words in ("broken", "exited with status 3"), ("eager", "systemctl disable eager.service"), ("nosuch", "does not exist on this node"):
        first.check(f"holdfast group create {unit} && holdfast resource create {unit} --group {unit} --type systemd-unit Unit={unit} RestartAction=0")
        first.run(f"holdfast group online {unit}", timeout=60)
        cluster.wait(f"{unit} says {words}", lambda: words in next(  # noqa: B023
            r["message"] for r in cluster.status(first)["resources"] if r["name"] == unit), 60)  # noqa: B023
        first.check(f"holdfast group offline {unit}; holdfast resource delete {unit}; holdfast group delete {unit}", timeout=60)


def test_what_systemd_does_not_notice(cluster):
    """An init script's unit stays active when its daemon is gone, and one without processes always does."""
    first = cluster.nodes[0]
    first.check("holdfast group create old")
    for unit in "script", "hollow":
        first.check(f"holdfast resource create {unit} --group old --type systemd-unit Unit={unit} IsAlivePollInterval=1000")
    first.check("holdfast --wait 60 group online old", timeout=90)
    owner, _ = cluster.owner_and_other("old")
    assert "hollow.service has no long-running process" in first.check("holdfast cluster status")
    owner.check("kill $(cat /sys/fs/cgroup/system.slice/script.service/cgroup.procs)")
    owner.wait("it is noticed", "journalctl -u holdfastd -g 'All processes of script.service have exited'")
    owner.wait("it runs again", "test -n \"$(cat /sys/fs/cgroup/system.slice/script.service/cgroup.procs)\"")


def test_a_move_and_a_killed_cluster_service(cluster):
    owner, other = cluster.owner_and_other("web")
    other.check(f"holdfast --wait 60 group move --no-hold web {other.name}", timeout=90)
    assert owner.run("systemctl is-active demo").rc != 0
    assert other.run("systemctl is-active demo").rc == 0
    pid = main_pid(other)
    other.check("kill -KILL $(pidof holdfastd)")
    other.wait("its monitor ends the service", f"! test -e /proc/{pid}", 30)
    cluster.wait_all()
    running = lambda: [n for n in cluster.nodes if n.run("systemctl is-active demo").rc == 0]  # noqa: E731
    cluster.wait("its owner runs it, and nobody else", lambda: running() == [cluster.owner(owner, "web")])


def test_a_reboot_of_the_owner_moves_it_first(cluster):
    owner, other = cluster.owner_and_other("web")
    boot = owner.boot_id()
    owner.quietly("systemctl reboot")
    cluster.wait_owner(other, "web", other_than=owner)
    owner.wait_reboot(boot)
    journal = owner.journal("-b -1")
    _, asked, end = journal.rpartition("stopping: holdfastd was asked to stop")
    assert asked and "RESOURCE_STATE demo: Offline\n" in end and "RESOURCE_DIRTY" not in end, end
    # Nobody else stopped it: neither before the cluster did, nor as a failure.
    assert "Failed" not in re.findall(r"RESOURCE_STATE demo: (\w+)", end), end
    assert re.search(r"Stopped demo.service|Stopped Demo", end, re.IGNORECASE), end
    assert owner.run("systemctl is-active demo").rc != 0
    assert owner.run("systemctl is-active eager").rc == 0, "or it proves nothing that the cluster's own unit does not run"
    cluster.wait_member(owner)


def test_a_power_cut_of_the_owner(cluster, figures):
    cluster.wait_all()
    owner, other = cluster.owner_and_other("web")
    begun = time.monotonic()
    owner.power_cut()
    other.wait("the other one runs it", "systemctl is-active demo", 60)
    figures(f"runs elsewhere {time.monotonic() - begun:.1f} s after a power cut")
