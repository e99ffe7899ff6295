"""A thin pool starts again after lvm was killed at CommandTimeout, while it was checking the pool."""

from __future__ import annotations

from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 1, "product": True, "luns": (64, 256)}
#: Keeps the metadata volume open, as the check of a large pool does, while /run/slow exists.
SLOW_CHECK = """#!/bin/sh
for device; do :; done
if [ -e /run/slow ] && [ -b "$device" ]; then
  echo $$ >>/run/slow-checks
  exec sleep 100000 <"$device"
fi
exec /usr/sbin/thin_check "$@"
"""


def test_a_thin_pool_recovers_after_lvm_was_killed(lab):
    cluster = LabCluster.formed(lab)
    node = cluster.nodes[0]
    disk = lab.attach_data()[node.name][1]
    node.put("/usr/local/sbin/slow_check", SLOW_CHECK)
    node.check("chmod +x /usr/local/sbin/slow_check && echo 'global/thin_check_executable=\"/usr/local/sbin/slow_check\"' >>/etc/lvm/lvmlocal.conf")
    node.check(f"vgcreate -q shop {disk} && lvcreate -q -L 100M -T shop/pool && lvcreate -q -V 60M -T shop/pool -n thin && "
               "echo kept | dd of=/dev/shop/thin conv=fsync status=none", timeout=180)  # fmt: skip
    metadata_uuid = node.check("dmsetup info -c --noheadings -o uuid shop-pool_tmeta").strip()
    node.check("vgchange -qan shop && touch /run/slow", timeout=120)
    node.check("holdfast group create shop")
    node.check(f"holdfast resource create disk --group shop --type physical-disk Device={disk}")
    node.check("holdfast resource create volumes --group shop --type volume-group VolumeGroup=shop Dependencies=disk "
               "CommandTimeout=20000 RestartAction=0")  # fmt: skip

    failed = node.run("holdfast --wait 150 group online shop", timeout=180)
    assert failed.rc != 0
    assert "CommandTimeout=80000" in node.check("holdfast resource show volumes")
    checks = node.check("cat /run/slow-checks").split()
    assert checks
    for pid in checks:
        node.wait("the check was killed with lvm", f"! test -e /proc/{pid}/fd/0", 30)
    node.wait("no part of the pool stays active", "! dmsetup ls | grep ^shop-", 60)

    # An lvm that is killed between creating a device and loading its table leaves this.
    node.check(f"dmsetup create shop-pool_tmeta --notable --uuid {metadata_uuid} && rm /run/slow")
    node.check("holdfast resource set volumes CommandTimeout=80000")
    node.check("holdfast --wait 150 group online shop", timeout=180)
    assert node.check("head -c 5 /dev/shop/thin") == "kept\n"
