"""Administrators and clients change running storage. It then starts on the other node, or a warning says that it will not."""
from pathlib import Path

import pytest
from changes import Pair

LAB = {"nodes": 3, "product": True, "luns": (64, 128, 128, 128, 128, 128)}
UNMASK_NFS = "systemctl unmask --quiet nfs-server nfs-mountd nfs-idmapd nfsdcld rpcbind.service rpcbind.socket rpc-statd run-rpc_pipefs.mount"
OPTIONS = "ExportOptions=rw,sync,no_subtree_check,no_root_squash"
NO_CLIENT_VOLUMES = "! lsblk -rno NAME | grep -E '^(guest|md)'"


@pytest.fixture(scope="module")
def pair(lab):
    made = Pair(lab, f"{UNMASK_NFS}\necho devices/allow_changes_with_duplicate_pvs=1 >>/etc/lvm/lvmlocal.conf")
    lab.attach_data(made.nodes)
    return made


def disk(node, lun):
    return node.data_disks([lun])[lun]


def device_of(resource):
    return f"$(holdfast resource show {resource} | grep -o 'Device=/dev/[a-z0-9-]*' | cut -d= -f2)"


def test_volumes_and_disks_are_added_and_removed(pair):
    first, second = pair.nodes
    first.check(f"vgcreate -q shop {disk(first, 1)} && lvcreate -qn data -L 40M shop && mkfs.ext4 -q /dev/shop/data && vgchange -qan shop", timeout=120)
    pair.start("shop", ("disk1", "physical-disk", f"Device={disk(first, 1)}"), ("volumes", "volume-group", "VolumeGroup=shop Dependencies=disk1"),
               ("files", "filesystem", "MountPoint=/srv/shop Dependencies=volumes"))
    first.check("touch /srv/shop/kept && lvcreate -qsn backup -L 16M shop/data && lvcreate -qn added -L 8M shop && lvrename shop data main", timeout=120)
    first.check(f"vgextend -q shop {disk(first, 2)}", timeout=60)
    pair.wait_warning("1 more disk")
    assert "1 more disk" in second.run("holdfast group drill shop", timeout=90).out
    first.check(f"vgreduce -q shop {disk(first, 2)}", timeout=60)
    pair.wait_warning("1 more disk", present=False)

    # The steps of docs/guides/change-a-volume-group.md.
    pair.add("shop", "disk2", "physical-disk", f"Device={disk(first, 2)}")
    pair.holdfast("resource online disk2")
    pair.holdfast("resource set volumes Dependencies=disk1,disk2")
    added = f"{device_of('disk2')} --devices {device_of('disk1')},{device_of('disk2')}"
    first.check(f"vgextend -q shop {added} && lvextend -q -L +8M shop/added {added}", timeout=120)
    pair.move("shop", "test -e /srv/shop/kept")
    second.check(f"pvmove -i1 {added} && vgreduce shop {added}", timeout=180)
    for command in "set volumes Dependencies=disk1", "offline disk2", "delete disk2":
        pair.holdfast(f"resource {command}")
    pair.move("shop", "test -e /srv/shop/kept")


def test_a_partition_is_added(pair):
    device = disk(pair.first, 3)
    pair.first.check(f"echo ,40M | sfdisk -q {device} && udevadm settle && mkfs.ext4 -q {device}1", timeout=120)
    pair.start("parts", ("disk3", "physical-disk", f"Device={device}"), ("part", "filesystem", "MountPoint=/srv/parts Dependencies=disk3"))
    pair.first.check(f"touch /srv/parts/kept && echo 64M,40M | sfdisk -qa --no-reread --no-tell-kernel {device_of('disk3')} && "
                     f"mkfs.ext4 -q /run/image 40M && dd if=/run/image of={device_of('disk3')} bs=1M seek=64 count=4 oflag=direct", timeout=120)
    pair.move("parts", "test -e /srv/parts/kept")


def test_an_initiator_creates_partitions_volumes_and_an_array(pair):
    first, second, client = pair.lab.nodes
    address, target = pair.lab.free_ip("front", 1), "iqn.2026-12.test.cluster:san"
    pair.start("san", ("disk4", "physical-disk", f"Device={disk(first, 4)}"), ("portal", "ip-address", f"Address={address}"),
               ("target", "iscsi-target", f"Target={target} 'Initiators=*' Dependencies=disk4,portal"))
    record, served = f"iscsiadm -m node -T {target} -p {address}:3260", f"/dev/disk/by-path/ip-{address}:3260-iscsi-{target}-lun-0"
    client.check(f"{record} -o new && {record} --login && udevadm settle && printf '32M,30M\\n64M,20M\\n' | sfdisk -qX gpt {served} && udevadm settle && "
                 f"vgcreate -q --dataalignment 1m guest {served}-part1 && lvcreate -qn root -L 20M guest && vgchange -qan guest && "
                 f"mdadm -C /dev/md7 -R -f -l1 -n1 {served}-part2 && udevadm settle && mdadm -S /dev/md7", timeout=240)
    checksum = f"dd if={served} iflag=direct bs=1M skip=32 count=34 | cksum"
    before = client.check(checksum, timeout=180)

    second.check(f"blockdev --rereadpt {disk(second, 4)} && udevadm settle && test -b {disk(second, 4)}2 && {NO_CLIENT_VOLUMES}", timeout=120)
    # An initramfs would do this.
    second.check(f"vgchange -qay guest && mdadm -A -o /dev/md7 {disk(second, 4)}2 && udevadm settle", timeout=120)
    pair.move("san", NO_CLIENT_VOLUMES)
    assert client.check(checksum, timeout=180) == before
    client.check(f"{record} --logout", timeout=90)


@pytest.fixture(scope="module")
def nas(pair):
    address = pair.lab.free_ip("front", 2)
    pair.holdfast(f"-y group create nas --template nfs Device={disk(pair.first, 5)} Address={address} Clients=10.77.1.60")
    pair.holdfast("-y group prepare nas")
    pair.holdfast("group online nas")
    pair.first.check("mkdir /srv/nas/two")
    pair.add("nas", "two", "nfs-export", f"Clients=10.77.1.0/24 Directory=/srv/nas/two {OPTIONS},fsid=0 Dependencies=nas-fs")
    pair.wait_warning("no address depends on export 'two'")
    pair.holdfast("resource online two")
    pair.holdfast("resource set nas-ip Dependencies=nas-export,two")
    pair.wait_warning("no address depends", present=False)
    return address


def test_twenty_moves_of_two_exports_under_writers(pair, nas):
    client = pair.lab.nodes[2]
    client.check(UNMASK_NFS, timeout=60)
    client.put("/run/acked_lines.py", Path(__file__).with_name("acked_lines.py"))
    for version, path in (3, "/srv/nas/two"), (4, "/"):
        client.check(f"mkdir /mnt/{version} && mount -t nfs -o vers={version},nolock,hard,timeo=20 {nas}:{path} /mnt/{version} && "
                     f"systemd-run -q --unit=writer{version} python3 /run/acked_lines.py /mnt/{version}/{version} /run/lines{version}", timeout=90)
    for _ in range(20):
        pair.wait_more_lines(client, ["/run/lines3", "/run/lines4"], 5)
        pair.move("nas", "test -s /srv/nas/two/4")
    # Several runs of exportfs in one second make the next flush of the kernel's export cache ineffective.
    pair.wait_more_lines(client, ["/run/lines3", "/run/lines4"], 5)
    pair.wait_owner(pair.first, "nas").check("for i in $(seq 15); do exportfs -f; done")
    pair.move("nas", "test -s /srv/nas/two/4")
    pair.wait_more_lines(client, ["/run/lines3", "/run/lines4"], 5)
    client.check("systemctl stop writer3 writer4 && umount /mnt/3 /mnt/4", timeout=90)
    pair.on_both("! journalctl -u holdfastd | grep -E 'still in use|stopped by force'")


@pytest.mark.usefixtures("nas")
def test_a_client_loses_its_name(pair):
    add_name = "echo 10.77.1.50 old.cluster.test >>/etc/hosts"
    pair.on_both(add_name)
    pair.holdfast("resource set nas-export Clients=10.77.1.60,old.cluster.test")
    pair.holdfast("resource restart nas-export")
    pair.on_both("sed -i /old.cluster.test/d /etc/hosts")
    pair.wait_warning("do not resolve")
    pair.move("nas", "grep -q 10.77.1.60 /var/lib/nfs/etab")

    pair.add("nas", "narrow", "nfs-export", "Clients=old.cluster.test Directory=/srv/nas/two ExportOptions=ro RestartThreshold=0 Dependencies=nas-fs")
    pair.wait_warning("could give it more rights")
    pair.holdfast("resource offline narrow")
    pair.holdfast("resource delete narrow")

    pair.on_both(add_name)
    pair.wait_warning("do not resolve", present=False)
    pair.wait_owner(pair.first, "nas").check("grep -q old.cluster.test /var/lib/nfs/etab")


def test_both_nodes_reboot(pair):
    pair.reboot()
    pair.second.check(f"udevadm settle && {NO_CLIENT_VOLUMES} && blockdev --getro {disk(pair.second, 4)} | grep 1", timeout=120)
