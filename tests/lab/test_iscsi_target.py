"""An iSCSI target as a group, and an initiator on a third machine whose file system lives on it."""

from __future__ import annotations

from pathlib import Path

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 3, "product": True, "luns": (64, 256)}
GROUP = "san"
TARGET = "iqn.2026-12.test.cluster:shop"
PROGRAM = "/usr/local/lib/acked_lines.py"


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab)
    first, _, client = made.nodes
    lab.attach_data()
    make = f"holdfast resource create %s --group {GROUP} --type %s %s"
    first.check(f"holdfast group create {GROUP}")
    first.check(make % ("disk", "physical-disk", f"Device=naa.{lab.storage.luns[1].naa.removeprefix('naa.')} PossibleOwners=node1,node2"))
    first.check(make % ("address", "ip-address", f"Address={made.address} PrefixLength=24 Network=front"))
    name = client.check("sed -n 's/^InitiatorName=//p' /etc/iscsi/initiatorname.iscsi").strip()
    lab.each(lambda node: node.put("/etc/holdfast/chap", "shop opensesame123\n", persist=True), made.nodes[:2])
    first.check(make % ("target", "iscsi-target", f"Target={TARGET} Initiators={name} CredentialsFile=/etc/holdfast/chap "
                                                  "Dependencies=disk,address"))  # fmt: skip
    first.check(f"holdfast --wait 120 group online {GROUP}", timeout=150)
    record = f"iscsiadm -m node -T {TARGET} -p {made.address}:3260"
    client.check(f"{record} -o new", timeout=30)
    assert client.run(f"{record} --login", timeout=60).rc != 0, "nobody logs in without the password"
    for key, value in {"authmethod": "CHAP", "username": "shop", "password": "opensesame123"}.items():
        client.check(f"{record} -o update -n node.session.auth.{key} -v {value}")
    client.check(f"{record} --login && udevadm settle --timeout=30", timeout=90)
    disk = f"/dev/disk/by-path/ip-{made.address}:3260-iscsi-{TARGET}-lun-0"
    client.check(f"mkfs.ext4 -q -F {disk} && mkdir -p /mnt/san && mount {disk} /mnt/san", timeout=120)
    client.put(PROGRAM, Path(__file__).with_name("acked_lines.py"), mode=0o755)
    client.check(f"systemd-run --quiet --unit=writer python3 {PROGRAM} /mnt/san/numbers /run/numbers")
    return made


def goes_on(cluster, lines: int = 20) -> None:
    """The initiator's file system takes writes again, and never knew an error."""
    client = cluster.nodes[2]
    cluster.wait_more_lines(client, ["/run/numbers"], lines)
    client.check("systemctl is-active writer")


def test_it_moves_under_a_file_system(cluster):
    goes_on(cluster)
    for _ in range(2):
        owner, other = cluster.owner_and_other(GROUP)
        other.check(f"holdfast --wait 90 group move --no-hold {GROUP} {other.name}", timeout=120)
        goes_on(cluster)
        assert owner.run(f"ls /sys/kernel/config/target/iscsi/{TARGET}").rc != 0


def test_the_service_of_the_owner_is_killed(cluster):
    owner, _ = cluster.owner_and_other(GROUP)
    owner.check("kill -KILL $(pidof holdfastd)")
    goes_on(cluster)
    cluster.wait_all()


def test_the_owner_loses_its_power(cluster):
    owner, other = cluster.owner_and_other(GROUP)
    owner.power_cut()
    cluster.wait_owner(other, GROUP, other_than=owner)
    goes_on(cluster, 5)


def test_nothing_that_was_acknowledged_is_missing(cluster):
    client = cluster.nodes[2]
    client.check("systemctl stop writer && umount /mnt/san", timeout=60)
    client.check(f"iscsiadm -m node -T {TARGET} --logout && iscsiadm -m node -T {TARGET} --login && udevadm settle", timeout=90)
    client.check(f"mount /dev/disk/by-path/ip-{cluster.address}:3260-iscsi-{TARGET}-lun-0 /mnt/san", timeout=60)
    there = set(client.check("cat /mnt/san/numbers", timeout=60).split())
    missing = [n for n in client.check("cat /run/numbers", timeout=60).split() if n not in there]
    assert len(there) > 50 and not missing, missing[:10]
    client.check(f"umount /mnt/san && iscsiadm -m node -T {TARGET} --logout", timeout=60)
