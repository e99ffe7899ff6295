"""What else is on the host: its network configuration, ext4's own calendar, a watchdog that is not there, and systemd's filters."""
from __future__ import annotations

import fcntl
import re
import socket
from pathlib import Path

import pytest
from hfcluster import Cluster, run, wait_for

UNIT = Path(__file__).parents[2] / "packaging/holdfastd.service"


def test_an_address_that_was_removed_comes_back_with_its_routes():
    """As systemd-networkd removes it when it restarts."""
    with Cluster(1) as c:
        (n1,) = c.nodes
        n1.cli("group", "create", "web")
        n1.cli("resource", "create", "ip", "--group", "web", "--type", "ip-address", "Address=10.99.1.100", "PrefixLength=24", "Network=a",
               "SourceAddress=1")
        n1.cli("group", "online", "web")

        def source() -> str:
            return n1.exec("ip", "-o", "route", "get", "10.99.1.77").stdout

        wait_for("it is the source", lambda: "src 10.99.1.100 " in source())
        n1.exec("ip", "addr", "del", "10.99.1.100/24", "dev", "a")
        wait_for("it is the source again", lambda: n1.has_address("10.99.1.100") and "src 10.99.1.100 " in source(), 10)


def test_no_group_waits_for_a_periodic_check(tmp_path):
    image = tmp_path / "disk"
    with image.open("wb") as file:
        file.truncate(64 << 20)
    run("mkfs.ext4", "-q", str(image))
    run("tune2fs", "-c", "1", "-C", "5", str(image))
    device = run("losetup", "-f", "--show", str(image)).stdout.strip()
    try:
        with Cluster(1) as c:
            (n1,) = c.nodes
            run("blockdev", "--setrw", device)
            n1.cli("group", "create", "files")
            n1.cli("resource", "create", "files", "--group", "files", "--type", "filesystem", f"Device={device}", f"MountPoint={tmp_path}/mnt")
            n1.cli("--wait", "20", "group", "online", "files")
            n1.cli("--wait", "20", "group", "offline", "files")
        counted = re.search(r"Mount count: *(\d+)", run("dumpe2fs", "-h", device).stdout)
        assert counted and int(counted[1]) > 5, "a check begins to count anew"
    finally:
        run("losetup", "-d", device)


def test_a_watchdog_that_is_not_there_is_named():
    with Cluster(1) as c:
        (n1,) = c.nodes
        n1.stop()
        n1.config.write_text(n1.config.read_text().replace('device = ""', 'device = "/dev/nosuch"'))
        n1.start()
        wait_for("it says so", lambda: n1.is_member() and any("watchdog" in w for w in n1.status()["warnings"]))


def test_systemds_watchdog_is_fed_while_an_earlier_life_is_cleaned_up(monkeypatch):
    with Cluster(1) as c, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        (n1,) = c.nodes
        n1.stop()
        systemd.bind(str(c.folder / "notify"))
        systemd.settimeout(30)
        monkeypatch.setenv("NOTIFY_SOCKET", str(c.folder / "notify"))
        monkeypatch.setenv("WATCHDOG_USEC", "200000")
        with open(n1.folder / "run/monitor/monitor.lock") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # as a monitor has it that hangs in the kernel
            n1.start()
            heard = [systemd.recv(4096) for _ in range(10)]
        assert heard.count(b"WATCHDOG=1") >= 8 and b"READY=1" not in heard, heard
        wait_for("it goes on", n1.is_member)


@pytest.mark.parametrize("name", ["LockPersonality", "SystemCallFilter", "SystemCallArchitectures", "RestrictAddressFamilies", "NoNewPrivileges",
                                  "MemoryDenyWriteExecute", "RestrictNamespaces", "RestrictRealtime"])
def test_programs_inherit_no_filter(name):
    """They would run by hand, and fail as resources."""
    assert not re.search(rf"^{name}=(?!no$)", UNIT.read_text(), re.MULTILINE)


@pytest.mark.parametrize("tunables", [None, "glibc.malloc.arena_max=8"])
def test_programs_inherit_only_the_administrators_tunables(monkeypatch, tmp_path, tunables):
    monkeypatch.delenv("GLIBC_TUNABLES", raising=False)
    if tunables:
        monkeypatch.setenv("GLIBC_TUNABLES", tunables)
    with Cluster(1) as c:
        (node,) = c.nodes
        program, seen = tmp_path / "program", tmp_path / "seen"
        program.write_text(f'echo "${{GLIBC_TUNABLES-None}}" >{seen}; exec sleep infinity')
        node.cli("group", "create", "app")
        node.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", f"CommandLine=/bin/sh {program}")
        node.cli("group", "online", "app")
        assert wait_for("the program has written", lambda: seen.exists() and seen.read_text()) == f"{tunables}\n"
        (monitor,) = node.monitor_pids()
        assert (tunables or "glibc.malloc.tcache_max") in Path(f"/proc/{monitor}/environ").read_text()
