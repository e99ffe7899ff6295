"""A volume group over two disks: it moves, survives a power cut, and ends whoever uses it."""

from __future__ import annotations

import pytest
from holdfast_lab import kernel_module
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 256, 256)}
GROUP = "shop"


@pytest.fixture(scope="module")
def formed(lab):
    made = LabCluster.formed(lab, module=True)
    first = made.nodes[0]
    disks = lab.attach_data()[first.name]
    first.check(f"echo , | sfdisk -q {disks[2]} && udevadm settle", timeout=60)
    # Striped over a whole disk and a partition: neither alone is worth anything.
    first.check(f"vgcreate -q {GROUP} {disks[1]} {disks[2]}1 && lvcreate -q -i 2 -n data -L 300M {GROUP} && "
                f"mkfs.ext4 -q /dev/{GROUP}/data && vgchange -qan {GROUP}", timeout=120)  # fmt: skip
    first.check(f"holdfast group create {GROUP}")
    make = f"holdfast resource create %s --group {GROUP} --type %s %s"
    for number in 1, 2:
        first.check(make % (f"disk{number}", "physical-disk", f"Device=naa.{lab.storage.luns[number].naa.removeprefix('naa.')}"))
    first.check(make % ("volumes", "volume-group", f"VolumeGroup={GROUP} Dependencies=disk1,disk2"))
    first.check(make % ("files", "filesystem", "MountPoint=/srv/shop Dependencies=volumes"))
    return made


@pytest.fixture
def cluster(formed):
    """Each test starts with both nodes up and the group online."""
    formed.wait_all()
    formed.nodes[0].check(f"holdfast --wait 120 group online {GROUP}", timeout=150)
    return formed


@pytest.fixture
def extra_volumes(cluster):
    """Removes the volumes and the LVM settings that the test adds."""
    for node in cluster.nodes:
        node.check("cp /etc/lvm/lvmlocal.conf /run/lvmlocal.conf")
    yield
    owner = cluster.wait_owner(cluster.nodes[0], GROUP)
    owner.check(f"lvremove -qy --select 'lv_name != data' {GROUP} && holdfast resource set files --unset Device", timeout=180)
    owner.check(f"holdfast --wait 120 group offline {GROUP}", timeout=150)
    for node in cluster.nodes:
        node.check("cp /run/lvmlocal.conf /etc/lvm/lvmlocal.conf")


def message(cluster, resource: str) -> str:
    return next(r["message"] for r in cluster.status(cluster.nodes[0])["resources"] if r["name"] == resource)


def volumes_of(node) -> str:
    return node.check("dmsetup ls | grep ^shop- || true").strip()


def test_a_disk_that_it_does_not_depend_on_is_missed(cluster):
    first = cluster.nodes[0]
    first.check(f"holdfast --wait 60 group offline {GROUP}", timeout=90)
    first.check("holdfast resource set volumes Dependencies=disk1 RestartAction=0")
    try:
        first.run(f"holdfast group online {GROUP}", timeout=60)
        cluster.wait("it says what is missing", lambda: "1 more disk than the resource depends on" in message(cluster, "volumes"), 60)
    finally:
        first.check(f"holdfast --wait 60 group offline {GROUP}", timeout=90)
        first.check("holdfast resource set volumes Dependencies=disk1,disk2 --unset RestartAction")
    first.check(f"holdfast --wait 120 group online {GROUP}", timeout=150)


def test_it_moves_with_its_data(cluster):
    first = cluster.nodes[0]
    for number in range(3):
        owner = cluster.wait_owner(first, GROUP)
        other = next(n for n in cluster.nodes if n is not owner)
        owner.check(f"echo {number} >/srv/shop/number && dd if=/dev/urandom of=/srv/shop/data bs=1M count=20 status=none")
        digest = owner.check("md5sum </srv/shop/data")
        first.check(f"holdfast --wait 60 group move --no-hold {GROUP} {other.name}", timeout=90)
        assert other.check("cat /srv/shop/number; md5sum </srv/shop/data") == f"{number}\n{digest}"
        assert volumes_of(owner) == ""


def test_a_disk_grows_without_the_module(cluster, lab):
    _, node = cluster.owner_and_other(GROUP)
    node.check("systemctl stop holdfastd && rmmod holdfast && systemctl start holdfastd", timeout=90)
    try:
        cluster.wait_all()
        node.check(f"holdfast --wait 60 group move --no-hold {GROUP} {node.name}", timeout=90)
        lab.storage.enlarge(2, 512)
        assert f"the space of volume group {GROUP} has grown" in node.check("holdfast disk grow disk2", timeout=90)
    finally:
        kernel_module.load(node)
        node.check("systemctl restart holdfastd", timeout=150)


def test_one_of_its_disks_grows(cluster, lab):
    owner = cluster.wait_owner(cluster.nodes[0], GROUP)
    lab.storage.enlarge(1, 512)
    said = owner.check("holdfast disk grow disk1", timeout=90)
    assert f"the space of volume group {GROUP} has grown" in said, said


def test_thin_volumes_and_snapshots(cluster, extra_volumes):
    """They lie on one another; and whoever owns the group can change it, though LVM sees each disk twice."""
    owner, other = cluster.owner_and_other(GROUP)
    assert "allow_changes_with_duplicate_pvs" in owner.check("holdfast cluster status")
    for node in (owner, other):
        node.check("echo 'devices/allow_changes_with_duplicate_pvs=1' >>/etc/lvm/lvmlocal.conf")
    owner.check("holdfast resource set files Device=/dev/shop/data")  # of several it has to be named
    owner.check(f"lvcreate -q -L 40M -T {GROUP}/pool && lvcreate -q -V 60M -T {GROUP}/pool -n thin && mkfs.ext4 -q /dev/{GROUP}/thin && "
                f"lvcreate -q -s -n picture {GROUP}/thin && lvcreate -q -s -L 16M -n before {GROUP}/data", timeout=120)  # fmt: skip
    owner.check(f"lvcreate -qy --type raid1 --nosync -L 8M -n mirrored {GROUP} && lvcreate -qy -L 16M -n cached {GROUP} && "
                f"lvcreate -qy --type cache -L 8M -n quick {GROUP}/cached", timeout=120)
    owner.check("echo more >/srv/shop/more")
    # Set-ups of old, where lvm.conf says which groups a boot may activate.
    other.check("printf 'activation {\n  volume_list = [ \"other\" ]\n}\n' >>/etc/lvm/lvmlocal.conf")
    earlier = owner.journal("-b -u holdfastd").splitlines()
    other.check(f"holdfast --wait 60 group move --no-hold {GROUP} {other.name}", timeout=90)
    assert volumes_of(owner) == ""
    other.check(f"for volume in thin mirrored cached; do dd if=/dev/zero of=/dev/{GROUP}/$volume count=8 conv=fsync,nocreat || exit; done")
    assert not [line for line in owner.journal("-b -u holdfastd").splitlines() if "RESOURCE_DIRTY" in line and line not in earlier]
    other.check(f"grep -q more /srv/shop/more && lvextend -q -L +8M {GROUP}/pool && lvremove -qy {GROUP}/before {GROUP}/picture", timeout=90)
    assert "allow_changes_with_duplicate_pvs" not in other.check("holdfast cluster status")


def test_a_volume_that_is_deactivated_by_hand_comes_back(cluster):
    owner = cluster.wait_owner(cluster.nodes[0], GROUP)
    owner.check("holdfast --wait 60 resource offline files && dmsetup remove --retry shop-data", timeout=90)
    owner.wait("it is active again", "dmsetup info shop-data", 60)
    owner.check("holdfast --wait 60 resource online files && mountpoint -q /srv/shop", timeout=90)


def test_a_power_cut_of_the_owner(cluster, figures):
    owner = cluster.wait_owner(cluster.nodes[0], GROUP)
    other = next(n for n in cluster.nodes if n is not owner)
    owner.check("dd if=/dev/urandom of=/srv/shop/last bs=1M count=5 conv=fsync status=none")
    digest = owner.check("md5sum </srv/shop/last")
    owner.power_cut()
    other.wait("it is mounted there", "mountpoint -q /srv/shop", 90)
    assert other.check("md5sum </srv/shop/last") == digest
    owner.boot()
    kernel_module.load(owner)
    owner.check("systemctl restart holdfastd", timeout=90)  # the service looks for the module only when it starts
    cluster.wait_all()


def test_a_killed_service_leaves_nothing(cluster):
    """The monitor ends what it can, the sweep the rest, though somebody has the volume itself open."""
    owner = cluster.wait_owner(cluster.nodes[0], GROUP)
    owner.check("systemd-run --quiet --unit=reader --collect sh -c 'exec sleep 1000 </dev/shop/data'")
    owner.check("kill -KILL $(pidof holdfastd)")
    cluster.wait("it is online again", lambda: cluster.owner(next(n for n in cluster.nodes if n is not owner), GROUP), 120)
    cluster.wait_all()
    here = cluster.wait_owner(cluster.nodes[0], GROUP)
    assert here is not owner
    assert owner.run("dd if=/dev/mapper/shop-data iflag=direct bs=4096 count=1", timeout=30).rc != 0, "what was cut off answers with errors"
    owner.check("systemctl stop reader")
    owner.wait("it went with its last user", "! dmsetup info shop-data", 30)
    here.check(f"holdfast --wait 60 group move --no-hold {GROUP} {owner.name}", timeout=90)
