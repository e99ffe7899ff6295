"""How a node ends: a kernel that panics says so, disks that are elsewhere are read-only, a node that hangs is reset."""

from __future__ import annotations

import json
import time

import pytest
from holdfast_lab import config, kdump
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "boot_words": kdump.BOOT_WORDS, "node_memory": 512 + kdump.RESERVED_MB}
TIMEOUT_MS = 8000  # what nobody may have to wait for
WITHIN_MS = 2000  # emulated machines, and an arbitration in between


@pytest.fixture(scope="module")
def cluster(lab):
    return LabCluster.ready(lab, TIMEOUT_MS, module=True)


@pytest.mark.parametrize("crash_kernel", [False, True])
def test_a_panic_is_no_silence(cluster, figures, crash_kernel):
    if crash_kernel and config.KERNEL == "debug":
        pytest.skip("it would need most of the memory")
    owner = cluster.wait_owner(cluster.nodes[0])
    survivor = next(node for node in cluster.nodes if node is not owner)
    protection = lambda: {node["name"]: node["protection"] for node in cluster.status(survivor)["nodes"]}  # noqa: E731
    cluster.wait("the other node knows how this one is protected", lambda: "write gate" in protection()[owner.name])
    if crash_kernel:
        kdump.load(owner)
    owner.panic()
    cluster.wait_owner(survivor, other_than=owner)
    entries = [json.loads(line) for line in survivor.journal("-b -t holdfastd -o json").splitlines()]
    said = [(int(e.get("_SOURCE_REALTIME_TIMESTAMP", e["__REALTIME_TIMESTAMP"])) / 1000, e["MESSAGE"]) for e in entries]
    heard, why = [(at, text) for at, text in said if text.startswith("REGROUP")][-1]
    assert "node-going" in why, why
    # The step that begins the regroup may contest at once, and notes that first.
    contest = next(at for at, text in said if at >= heard - 50 and text.startswith("Arbitrating for the quorum"))
    started = next(at for at, text in said if at >= heard and text.startswith("GROUP_OWNER records"))
    online = next(at for at, text in said if at >= heard and text.startswith("RESOURCE_STATE service: Online"))
    figures(f"panic{' with a crash kernel' if crash_kernel else ''}: {max(0, contest - heard):.0f} ms after the last gasp the survivor "
            f"contests the quorum, after {started - heard:.0f} ms it takes the group, after {online - heard:.0f} ms the program runs")  # fmt: skip
    assert started - heard < WITHIN_MS
    cluster.wait_all()
    cluster.fsck()
    assert (kdump.SAYS in owner.console_path.read_text(errors="replace")) == crash_kernel


def test_a_disk_that_is_online_elsewhere_is_read_only(cluster):
    owner = cluster.wait_owner(cluster.nodes[0])
    other = next(node for node in cluster.nodes if node is not owner)
    disk = other.data_disks([1])[1]
    other.wait("the disk is protected", f"grep -q 1 /sys/block/{disk.rpartition('/')[2]}/ro", 60)
    assert "not permitted" in other.run(f"dd if=/dev/zero of={disk} bs=4096 count=1 oflag=direct").err
    assert other.run(f"mount {disk} /mnt").rc != 0
    other.check(f"holdfast --wait 60 group move --no-hold records {other.name}", timeout=90)
    assert cluster.wait_owner(other, other_than=owner) is other
    assert other.check(f"cat /sys/block/{disk.rpartition('/')[2]}/ro").strip() == "0"


def arm_watchdog(cluster, node):
    armed = 's,^device = ""$,device = "/dev/watchdog",; s/^timeout = .*/timeout = 10/'
    node.check(f"modprobe softdog && sed -i '{armed}' /etc/holdfast/holdfast.toml && systemctl restart holdfastd", timeout=90)
    cluster.wait_all()


def test_a_node_that_hangs_is_reset_by_its_watchdog(cluster, figures):
    owner = cluster.wait_owner(cluster.nodes[0])
    survivor = next(node for node in cluster.nodes if node is not owner)
    arm_watchdog(cluster, owner)
    survivor.check(f"holdfast --wait 60 group move --no-hold records {owner.name}", timeout=90)
    owner.check("systemctl stop holdfastd", timeout=90)
    assert "did not stop" not in owner.check("dmesg"), "an orderly end leaves the watchdog armed"
    owner.check("systemctl start holdfastd", timeout=90)
    cluster.wait_all()
    boot = owner.boot_id()
    owner.quietly("kill -STOP $(pidof holdfast-monitor holdfastd)")
    begun = time.monotonic()
    owner.wait_reboot(boot)
    figures(f"service and monitor hang: reset and booted after {time.monotonic() - begun:.0f} s")
    cluster.wait_all()


STUBBORN = """#!/bin/sh
case $1 in start) touch /run/stubborn;; stop) [ ! -e /run/stuck ] && rm -f /run/stubborn;; *) [ -e /run/stubborn ];; esac
"""


def test_a_removed_node_that_cannot_end_something_is_reset(cluster, figures):
    """It is cut off for good, so nobody tells it that its group runs elsewhere."""
    owner = cluster.wait_owner(cluster.nodes[0])
    survivor = next(node for node in cluster.nodes if node is not owner)
    script = "/usr/local/bin/stubborn"
    for node in cluster.nodes:
        node.put(script, STUBBORN, mode=0o755, persist=True)
    survivor.check(f"holdfast group create app && holdfast resource create app --group app --type script Script={script}")
    survivor.check(f"holdfast --wait 60 group online app && holdfast --wait 60 group move --no-hold app {owner.name}", timeout=150)
    arm_watchdog(cluster, owner)
    survivor.check(f"holdfast --wait 60 group move --no-hold app {owner.name} || holdfast group list | grep 'app.*{owner.name}'", timeout=90)
    owner.check("touch /run/stuck")
    boot = owner.boot_id()
    cluster.lab.partition([owner], [survivor, cluster.lab.storage])
    begun = time.monotonic()
    cluster.wait_owner(survivor, "app", other_than=owner)
    elsewhere = time.monotonic() - begun
    owner.wait_agent(other_than=boot)
    figures(f"cut off, with a 'stop' that fails: its group elsewhere after {elsewhere:.0f} s, reset and booted after {time.monotonic() - begun:.0f} s")
    cluster.lab.heal()  # the boot waits for its disks
    owner.wait_ready()
    assert owner.run("test -e /run/stubborn").rc != 0
    cluster.wait_all()
