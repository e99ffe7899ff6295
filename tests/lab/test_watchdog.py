"""The watchdogs that `holdfast setup` configures: QEMU's i6300esb on node1, and softdog on node2. Both drivers are blacklisted, as on Ubuntu."""

from __future__ import annotations

import json
import socket
import time

import pytest
from holdfast_lab import config, servers
from holdfast_lab.cluster import LabCluster
from manual import SLOW_SETUP

# The cloud kernel has no driver for i6300esb. With lab.server, the nodes keep their root and run systemd-modules-load.
LAB = {"nodes": 2, "product": True, "platform": "generic", "boot_words": "lab.server", "node_memory": 768, "luns": (64,)}
IDENTITIES = {"node1": "i6300ESB timer", "node2": "Software Watchdog"}
TIMEOUT_SECONDS = 15
SETUP = f"holdfast setup node1 node2 --yes --no-fencing-test --keep-witnesses {SLOW_SETUP}"
STARTED = "the service starts here"
SERVICE = f"""#!/bin/sh
case $1 in start) echo {STARTED} >/dev/ttyS0; touch /run/service;; stop) rm -f /run/service;; *) [ -e /run/service ];; esac
"""
LOAD_CHIPSET_TIMER = "modprobe lpc_ich && modprobe -b $(cat /sys/bus/platform/devices/iTCO*/modalias)"
HANGS = {
    # The only processor runs no other process, but the kernel's timers still fire.
    "processes": "echo -1 >/proc/sys/kernel/sched_rt_runtime_us; exec chrt --fifo 99 sh -c 'while :; do :; done'",
    # The kernel halts for good. Only a device can reset it.
    "kernel": "echo 0 >/proc/sys/kernel/panic; echo c >/proc/sysrq-trigger",
}


def events_path(lab, node):
    return lab.run_dir / f"{node.name}.events"


@pytest.fixture(scope="module")
def start_lab():
    def start(lab):
        lab.nodes[0].spec.devices += ["-device", "i6300esb"]
        for node in lab.nodes:
            node.spec.devices += ["-qmp", f"unix:{events_path(lab, node)},server=on,wait=off"]
        lab.start()

    return start


@pytest.fixture(scope="module")
def cluster(lab):
    first = lab.nodes[0]
    servers.allow_ssh(lab)
    for node in lab.nodes:
        node.put("/etc/modprobe.d/watchdogs.conf", "blacklist softdog\nblacklist i6300esb\n")
        node.put("/usr/local/bin/service", SERVICE, mode=0o755)
    # On a server, udev loads the driver of the chipset's timer, which resets nothing in QEMU 7.2. The lab's udev loads no drivers.
    lab.each(lambda node: node.check(f"{LOAD_CHIPSET_TIMER} && grep -x iTCO_wdt /sys/class/watchdog/watchdog0/identity"))
    first.check("modprobe i6300esb")
    first.check(f"{SETUP} --portal {lab.storage.portal} --quorum-disk {lab.storage.luns[0].naa}", timeout=900)
    lab.each(lambda node: node.check(f"sed -i 's/^timeout = .*/timeout = {TIMEOUT_SECONDS}/' /etc/holdfast/holdfast.toml && sync"))
    return LabCluster(lab)


def assert_armed(cluster, node):
    cluster.wait_all()
    assert node.run("cat /sys/class/watchdog/watchdog0/identity").out.strip() == IDENTITIES[node.name]
    number = cluster.nodes.index(node) + 1
    node.wait("the timeout is published", f'[ "$(holdfast db get nodes/{number} WatchdogTimeout)" = {TIMEOUT_SECONDS} ]', 120, 2)
    assert node.check("cd /sys/class/watchdog/watchdog0 && cat state timeout").split() == ["active", str(TIMEOUT_SECONDS)]


@pytest.mark.parametrize("name", ["node2", "node1"])
def test_the_watchdog_is_armed_after_a_reboot(lab, cluster, name):
    node = lab.machine(name)
    node.reboot()
    assert "is deny-listed" in node.journal("-b -t systemd-modules-load")
    node.check(f"{LOAD_CHIPSET_TIMER}; test ! -e /sys/module/iTCO_wdt")
    assert_armed(cluster, node)


def wait_for_reset(events):
    """Returns the host's time of the reset, and whether QEMU's watchdog device has caused it."""
    by_device = False
    for line in events:
        event = json.loads(line)
        by_device |= event.get("event") == "WATCHDOG"
        if event.get("event") == "RESET":
            return event["timestamp"]["seconds"] + event["timestamp"]["microseconds"] / 1e6, by_device
    raise AssertionError("QEMU has exited")


@pytest.mark.parametrize("name, hang", [("node2", "processes"), ("node1", "processes"), ("node1", "kernel")])
def test_a_hung_node_resets_before_its_group_starts_elsewhere(lab, cluster, figures, name, hang):
    owner = lab.machine(name)
    (survivor,) = (node for node in lab.nodes if node is not owner)
    if survivor.run("holdfast group show app").rc != 0:
        survivor.check("holdfast group create app AwaitReset=1 && holdfast resource create app --group app --type script "
                       "Script=/usr/local/bin/service && holdfast --wait 90 group online app", timeout=120)
    if cluster.wait_owner(survivor, "app") is not owner:
        survivor.check(f"holdfast --wait 90 group move --no-hold app {name}", timeout=120)
    owner.check("test -e /run/service && sync")
    boot, survivor_boot, starts = owner.boot_id(), survivor.boot_id(), survivor.console().count(STARTED)

    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.settimeout(config.patient(120))
        monitor.connect(str(events_path(lab, owner)))
        monitor.sendall(b'{"execute": "qmp_capabilities"}')
        hung_at = time.time()
        owner.quietly(HANGS[hang])
        reset_at, by_device = wait_for_reset(monitor.makefile())
    assert survivor.console().count(STARTED) == starts, "the group has started before the reset"
    # A server takes minutes to boot. This guest would rejoin during the wait, and keep the group.
    owner.pause()
    config.wait_for("the group starts elsewhere", lambda: survivor.console().count(STARTED) > starts, 180)
    figures(f"{IDENTITIES[name]} of {TIMEOUT_SECONDS} s, hang of the {hang}: reset after {reset_at - hung_at:.1f} s, "
            f"start on the other node after {time.time() - hung_at:.1f} s")
    assert by_device == (name == "node1")
    assert survivor.boot_id() == survivor_boot

    owner.resume()
    owner.wait_reboot(boot)
    assert_armed(cluster, owner)
    assert cluster.wait_owner(survivor, "app") is survivor and owner.run("test -e /run/service").rc != 0


@pytest.mark.parametrize("load, cause", [
    ("modprobe softdog soft_noboot=1", "soft_noboot"),
    # The messages overwrite the driver's own message.
    ("echo options softdog soft_noboot=1 >/etc/modprobe.d/softdog.conf && modprobe softdog && echo on >/proc/sys/kernel/printk_devkmsg && "
     "while dmesg | grep -q softdog; do for i in $(seq 200); do printf '<7>%0900d\\n' 0 >/dev/kmsg; done; done", "soft_noboot"),
    ("rm -f /etc/modprobe.d/softdog.conf && modprobe -a lpc_ich iTCO_wdt", "iTCO_wdt"),
], ids=["by-hand", "configured", "chipset"])
def test_a_watchdog_that_never_resets_is_not_trusted(lab, cluster, load, cause):
    other, node = lab.nodes
    if cluster.wait_owner(other, "app") is not other:
        other.check("holdfast --wait 90 group move --no-hold app node1", timeout=120)
    node.check(f"systemctl stop holdfastd && rmmod softdog && {load} && systemctl start holdfastd", timeout=300)
    cluster.wait_all()
    node.wait("the monitor refuses the device", f"holdfast status --verbose | grep -q {cause}", 120, 2)
    assert node.check("cat /sys/class/watchdog/watchdog0/state").strip() == "inactive"
    other.wait("the group is not protected", "holdfast status | grep -q 'app is not protected'", 120, 2)
    assert "watchdog" not in cluster.status(other)["nodes"][1]["protection_codes"]
    refused = other.run("holdfast --wait 90 group move --no-hold app node2", timeout=120)
    assert refused.rc != 0 and "watchdog" in refused.err, refused


def test_setup_replaces_the_chipset_timer_of_a_member(lab, cluster):
    other, node = lab.nodes
    node.check("test -e /sys/module/iTCO_wdt")
    assert "systemctl restart holdfastd" in other.check(f"{SETUP} 2>&1", timeout=900)
    node.check("systemctl restart holdfastd", timeout=300)
    assert_armed(cluster, node)
    other.wait("the group is protected", "holdfast status | grep -q 'app is protected'", 120, 2)
