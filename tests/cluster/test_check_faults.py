"""Faults are planted on the second of three nodes, one at a time, and `holdfast cluster check` names each with that node."""
from __future__ import annotations

import json
import re
import signal
import time

import pytest
from hfcluster import BUILD, Cluster, Target, ip_in, wait_for
from standby import DROP, FAULTS, planted, shop

pytestmark = pytest.mark.long
UNFILTER = "nft delete table inet f"
INPUT = "nft 'add table inet f; add chain inet f in { type filter hook input priority 0; }; add rule inet f in %s'"
DATA = "10.99.3.253"
COMMAND = re.compile(r"\b(apt|chmod|df|holdfast|ip|iscsiadm|journalctl|modprobe|mount|namei|nft|nsupdate|scp|sed|sysctl|systemctl|umount|useradd) [-+\w/']")
#: As those of the drill.
OWN_FAULTS = FAULTS | {
    "udp-in": (INPUT % "iifname b udp dport 7420 drop", "no heartbeats from n1 on network 'b'", UNFILTER),
    "udp-out": (DROP % "oifname b udp dport 7420", "no heartbeats from n2 on network 'b'", UNFILTER),
    "one-pair": (INPUT % "ip saddr 10.99.2.3 drop", "no heartbeats from n3 on network 'b'", UNFILTER),
    "tcp-dropped": (INPUT % "iifname b tcp dport 7420 ct state new drop", "TCP connection to n2 on network 'b'", UNFILTER),
    "tcp-out": (DROP % "oifname b tcp dport 7420 tcp flags == syn", "TCP connection to n1 on network 'b'", UNFILTER),
    "loss": (INPUT % "iifname b icmp type echo-request icmp sequence & 1 == 1 drop", "pings to n2 on network 'b' were lost", UNFILTER),
    "jumbo": ("ip link set dev b mtu 9000", "the MTU of b is 9000", "ip link set dev b mtu 1500"),
    "interface-down": ("ip link set dev b down", "no heartbeats from n2 on network 'b'", "ip link set dev b up"),
    "no-address": ("ip addr del 10.99.2.2/24 dev b", "on network 'b'", "ip addr add 10.99.2.2/24 dev b"),
    "quorum-portal": (DROP % "ip daddr 10.99.3.254", "Cannot reach the quorum", UNFILTER),
    "data-portal": (DROP % f"ip daddr {DATA}", "Cannot access the disk of 'disk'", UNFILTER),
    "full": ("mount -t tmpfs -o size=8m none $1/state", "MiB are free", "umount $1/state"),
    "read-only": ("mount -o bind,ro $1/state $1/state", "read-only", "umount -l $1/state"),
    "fstab": ("echo 'none /srv/data tmpfs defaults' >fstab; mount --bind fstab /etc/fstab", "/etc/fstab mounts", "umount /etc/fstab"),
}


@pytest.fixture(scope="module")
def three():
    with shop(3) as c:
        ip_in(c.switch, "addr", "add", f"{DATA}/24", "dev", "br-san")
        (c.folder / "data").mkdir()
        c.data = Target(c.switch, DATA, c.folder / "data")
        c.data.start()
        try:
            c.nodes[0].cli("resource", "create", "disk", "--group", "shop", "--type", "physical-disk", "PersistentState=0", f"Device={c.data.url}")
            yield c
        finally:
            c.data.stop()


def findings(c: Cluster) -> list[dict]:
    begun, first = time.monotonic(), c.nodes[0]
    done = first.cli("--config", str(first.config), "cluster", "check", "--json", check=False)
    found = json.loads(done.stdout)["findings"]
    assert done.returncode == (1 if found else 0) and time.monotonic() - begun < 60
    return found


@pytest.fixture(autouse=True)
def sound(three):
    wait_for("a sound cluster raises no alarm", lambda: not findings(three), 60)


def is_named(c: Cluster, said: str) -> None:
    """It looks again, since a service has to notice some faults first."""
    def names_it() -> bool:
        begun, found = time.monotonic(), findings(c)
        print(f"in {time.monotonic() - begun:.0f} s: {found}")
        return any(said in it["text"] and "n2" in it["node"] + it["text"] and COMMAND.search(it["remedy"]) for it in found)

    wait_for(said, names_it, 40, every=1)


@pytest.mark.parametrize("fault", OWN_FAULTS)
def test_on_the_node(three, fault):
    plant, said, mend = OWN_FAULTS[fault]
    with planted(three.nodes[1], plant, mend):
        is_named(three, said)


@pytest.mark.parametrize("fault", ["mode", "ipv6", "mounted"])
def test_the_command_that_is_named_mends_it(three, fault):
    plant, said, mend = FAULTS[fault]
    with planted(three.nodes[1], plant, f"({mend}) || true"):  # mended already, unless the test fails
        is_named(three, said)
        remedy = next(it["remedy"] for it in findings(three) if said in it["text"])
        three.nodes[1].exec("sh", "-ec", remedy.partition(": ")[2])
        wait_for("it is sound again", lambda: not findings(three), 60)


@pytest.mark.parametrize("plant, said, mend", [("down", "no heartbeats from n2", "up"), ("mtu 1400", "more than 1400 bytes", "mtu 1500")])
def test_at_the_switch(three, plant, said, mend):
    ip_in(three.switch, "link", "set", "dev", "b2", *plant.split())
    try:
        is_named(three, said)
    finally:
        ip_in(three.switch, "link", "set", "dev", "b2", *mend.split())


def test_the_storage_does_not_admit_it(three):
    def admit(how: str, whom: str) -> None:
        three.data.adm("--op", how, "--mode", "target", "--tid", "1", "-I", whom)

    for node in three.nodes[::2]:
        admit("bind", node.address["san"])
    admit("unbind", "ALL")
    try:
        is_named(three, "Cannot access the disk of 'disk'")
    finally:
        admit("bind", "ALL")


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGSTOP])
def test_its_service_does_not_answer(three, end):
    node = three.nodes[1]
    node.signal_service(end)
    try:
        is_named(three, "n2")
    finally:
        node.kill_service()
        node.start()


def test_it_runs_another_release(three):
    three.upgrade(three.nodes[1], BUILD / "next-1")
    try:
        is_named(three, "most nodes")
    finally:
        three.upgrade(three.nodes[1], BUILD)


def test_its_watchdog_is_not_there(three):
    node = three.nodes[1]
    node.config.write_text(node.config.read_text().replace('device = ""', f'device = "{node.folder}/watchdog"'))
    three.upgrade(node, BUILD)
    is_named(three, "watchdog device")
