"""A disk with two paths: either may fail, and one that is added writes at once, since it is registered before anybody uses it."""

from __future__ import annotations

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 256)}
GROUP = "data"
CONFIG = "defaults {\n  user_friendly_names yes\n  polling_interval 2\n  no_path_retry fail\n}\n"
#: A second login of the same initiator to the same target, as by another cable.
ADD = """
first=$(iscsiadm -m session | sed -n 's/.*\\[\\([0-9]*\\)\\].*/\\1/p' | head -1)
iscsiadm -m session -r $first --op new
for host in /sys/class/iscsi_host/*; do echo '0 0 1' >/sys/class/scsi_host/$(basename $host)/scan; done
udevadm settle --timeout=30
"""


def paths(node) -> list[str]:
    return sorted(line.split()[0] for line in node.disks() if line.split()[1] == "1")


def registered(node) -> int:
    return int(node.check(f"sg_persist -n -i -k {paths(node)[0]} | grep -ci '^ *0x'"))


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab, module=True)
    first = made.nodes[0]
    disk = lab.attach_data()[first.name][1]
    first.check(f"mkfs.ext4 -q -F {disk} && sync", timeout=120)
    for node in made.nodes:
        node.put("/etc/multipath.conf", CONFIG, persist=True)
        node.register_multipath(lab.storage.luns[1].naa)
        node.check(ADD, timeout=90)
        node.check("modprobe dm-multipath && systemctl unmask --quiet multipathd.service multipathd.socket && systemctl start multipathd", timeout=60)
        node.wait("both paths are one device", "test $(multipathd show paths format '%m' | grep -c mpath) = 2", 60)
    first.check(f"holdfast group create {GROUP}")
    make = f"holdfast resource create %s --group {GROUP} --type %s %s"
    first.check(make % ("disk", "physical-disk", f"Device=naa.{lab.storage.luns[1].naa.removeprefix('naa.')} DiskArbInterval=1"))
    first.check(make % ("files", "filesystem", "MountPoint=/srv/data FileSystemType=ext4 Dependencies=disk"))
    first.check(f"holdfast --wait 120 group online {GROUP}", timeout=150)
    return made


def writes(node, number: int) -> None:
    node.check(f"dd if=/dev/urandom of=/srv/data/{number} bs=1M count=4 conv=fsync status=none", timeout=60)


def test_either_path_may_fail(cluster):
    owner = cluster.wait_owner(cluster.nodes[0], GROUP)
    assert registered(owner) == 2
    for number, path in enumerate(paths(owner)):
        state = f"/sys/block/{path.removeprefix('/dev/')}/device/state"
        owner.check(f"echo offline >{state}")
        writes(owner, number)
        owner.check(f"echo running >{state}")
        owner.wait("the path is used again", f"multipathd show paths format '%d %t' | grep -q '{path.removeprefix('/dev/')}.*active'", 60)
    assert cluster.wait_owner(cluster.nodes[0], GROUP) is owner


def add_path(node) -> None:
    count = len(paths(node)) + 1
    node.check(ADD, timeout=90)
    node.wait("the map has the path", f"test $(multipathd show paths format '%m' | grep -c mpath) = {count}", 60)


def test_a_path_that_is_added_writes_at_once(cluster):
    owner = cluster.wait_owner(cluster.nodes[0], GROUP)
    old = paths(owner)
    add_path(owner)
    assert len(set(paths(owner)) - set(old)) == 1
    assert registered(owner) == 3
    for path in old:
        owner.check(f"echo offline >/sys/block/{path.removeprefix('/dev/')}/device/state")
    writes(owner, 10)
    for path in old:
        owner.check(f"echo running >/sys/block/{path.removeprefix('/dev/')}/device/state")
    # The other node's paths are none of its own.
    other = next(n for n in cluster.nodes if n is not owner)
    assert other.run(f"dd if=/dev/zero of={paths(other)[0]} bs=4096 count=1 oflag=direct", timeout=30).rc != 0


def test_it_moves(cluster):
    for _ in range(2):
        owner = cluster.wait_owner(cluster.nodes[0], GROUP)
        other = next(n for n in cluster.nodes if n is not owner)
        owner.check(f"holdfast --wait 60 group move --no-hold {GROUP} {other.name}", timeout=90)
        writes(other, 20)
        assert registered(other) == len(paths(other))


def is_table_read_only(node) -> bool:
    return "READ-ONLY" in node.check("dmsetup info $(multipathd show maps raw format %n)")


def test_a_path_that_appears_on_a_standby_does_not_keep_the_disk_read_only(cluster):
    """A boot also adds paths. A write gate would hide the read-only map."""
    owner, standby = cluster.owner_and_other(GROUP)
    standby.check("systemctl stop holdfastd && rmmod holdfast && echo 'install holdfast /bin/true' >/etc/modprobe.d/no-holdfast.conf && "
                  "systemctl start holdfastd", timeout=180)
    cluster.wait_all()
    add_path(standby)
    assert is_table_read_only(standby)
    owner.check(f"holdfast --wait 60 group move --no-hold {GROUP} {standby.name}", timeout=90)
    assert not is_table_read_only(standby) and "holdfast-gate" not in standby.check("dmsetup table")
    writes(standby, 30)
    standby.check("multipathd reload map mpatha")
    assert not is_table_read_only(standby), "multipathd remembers the read-only path"

    standby.check("holdfast resource offline files --yes", timeout=90)
    add_path(standby)
    standby.wait("the online disk is writable again", "test $(blockdev --getro /dev/mapper/mpatha) = 0", 60)
    standby.check("holdfast resource online files", timeout=90)
    writes(standby, 31)


def test_a_disk_without_a_map_warns_until_the_hint_is_followed(cluster):
    """A LUN that is added after the setup is not registered with multipath."""
    owner, standby = cluster.owner_and_other(GROUP)

    def warnings() -> list[str]:
        return [warning for warning in cluster.status(owner)["warnings"] if "no multipath map" in warning]

    standby.check(f"multipath -f mpatha && multipath -w 3{cluster.lab.storage.luns[1].naa}", timeout=60)
    assert "no multipath map" in owner.run("holdfast cluster check", timeout=180).out
    owner.check(f"holdfast --wait 60 group move --no-hold {GROUP} {standby.name}", timeout=90)
    (warning,) = cluster.wait("the status warns", warnings)
    owner.check(f"holdfast --wait 60 group move --no-hold {GROUP} {owner.name}", timeout=90)
    standby.check(warning.rpartition(": ")[2], timeout=60)
    owner.check(f"holdfast --wait 60 group move --no-hold {GROUP} {standby.name}", timeout=90)
    assert not warnings()
    writes(standby, 40)
