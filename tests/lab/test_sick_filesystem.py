"""A file system that stopped working after an error is noticed and mounted anew, whoever still holds it. And quotas hold after a move."""

from __future__ import annotations

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 128, 512)}
#: How each type is made to stop, as it does by itself when its disk answers with errors or its data make no sense.
BREAK = {"ext4": "d=$(basename $(readlink -f $(findmnt -no SOURCE /srv/ext4))); echo test >/sys/fs/ext4/$d/trigger_fs_error",
         "xfs": "xfs_io -x -c shutdown /srv/xfs"}
#: Into a file that is there, so that nothing lands in the folder below while nothing is mounted.
WRITES = "echo new | timeout 5 dd of=/srv/{0}/kept oflag=append conv=notrunc,nocreat,fsync status=none"


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab, module=True)
    first = made.nodes[0]
    disks = lab.attach_data()[first.name]
    first.check(f"mkfs.ext4 -q {disks[1]} && mkfs.xfs -q {disks[2]} && sync", timeout=120)
    for number, (kind, options) in enumerate({"ext4": "errors=remount-ro,usrquota", "xfs": "noatime"}.items(), 1):
        first.check(f"holdfast group create {kind} && "
                    f"holdfast resource create {kind}-disk --group {kind} --type physical-disk Device=naa.{lab.storage.luns[number].naa} && "
                    f"holdfast resource create {kind}-files --group {kind} --type filesystem MountPoint=/srv/{kind} MountOptions={options} "
                    f"Dependencies={kind}-disk && holdfast --wait 120 group online {kind} --node node1", timeout=150)  # fmt: skip
    return made


def moved(cluster, group: str):
    """Its new owner."""
    _, other = cluster.owner_and_other(group)
    other.check(f"holdfast --wait 60 group move --no-hold {group} {other.name}", timeout=90)
    return other


def test_quotas_hold_after_a_move(cluster):
    owner, _ = cluster.owner_and_other("ext4")
    owner.check("chmod 777 /srv/ext4 && quotacheck -cum /srv/ext4 && quotaon -u /srv/ext4 && setquota -u nobody 0 100 0 0 /srv/ext4", timeout=60)
    other = moved(cluster, "ext4")
    more = other.run("runuser -u nobody -- dd if=/dev/zero of=/srv/ext4/much bs=1k count=500")
    assert more.rc != 0 and "quota" in more.err, more


@pytest.mark.parametrize("kind", BREAK)
def test_it_stops_working(cluster, kind):
    owner, _ = cluster.owner_and_other(kind)
    owner.check(f"echo kept >/srv/{kind}/kept; sync; systemd-run --quiet --collect --unit outside-{kind} sh -c 'exec sleep 1000 </srv/{kind}/kept'")
    owner.wait("it is held", f"ls -l /proc/$(systemctl show -P MainPID outside-{kind})/fd | grep -q kept", 20)
    owner.check(BREAK[kind])
    assert owner.run(WRITES.format(kind)).rc != 0, "it does not take writes any more"
    cluster.wait("it takes writes again", lambda: (now := cluster.owner(cluster.nodes[0], kind)) and now.run(WRITES.format(kind)).rc == 0, 90)
    assert moved(cluster, kind).check(f"cat /srv/{kind}/kept") == "kept\nnew\n"
