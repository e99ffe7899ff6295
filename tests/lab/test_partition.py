"""The file system lies on a partition, as installers and many guides make it. With the kernel module it has to work as without it."""

import struct
import uuid
import zlib

from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 256)}


def gpt(sectors: int) -> bytes:
    """The first 34 sectors of a disk with one partition for Linux, as parted writes them."""
    last = sectors - 34
    mbr = bytearray(512)
    mbr[446:462] = struct.pack("<B3sB3sII", 0, b"\0\2\0", 0xEE, b"\xff\xff\xff", 1, sectors - 1)
    mbr[510:] = b"\x55\xaa"
    kind, own, disk = uuid.UUID("0fc63daf-8483-4772-8e79-3d69d8477de4").bytes_le, uuid.UUID(int=7).bytes_le, uuid.UUID(int=8).bytes_le
    entries = (kind + own + struct.pack("<QQQ", 2048, last, 0) + "db".encode("utf-16-le").ljust(72, b"\0")).ljust(128 * 128, b"\0")

    def header(crc: int) -> bytes:
        return struct.pack("<8sIIIIQQQQ16sQIII", b"EFI PART", 0x10000, 92, crc, 0, 1, sectors - 1, 34, last, disk, 2, 128, 128, zlib.crc32(entries))

    return bytes(mbr) + header(zlib.crc32(header(0))).ljust(512, b"\0") + entries


def prepared(lab) -> str:
    """A cluster whose disk has a partition with a file system; returns the partition's name for every node."""
    n1 = lab.nodes[0]
    disk = lab.attach_data()[n1.name][1]
    n1.put("/root/gpt", gpt(256 * 2048))
    n1.check(f"dd if=/root/gpt of={disk} bs=512 conv=fsync status=none")
    for node in lab.nodes:
        node.check(f"blockdev --flushbufs {disk}; blockdev --rereadpt {disk}; udevadm settle", timeout=60)
    part = f"/dev/disk/by-id/wwn-0x{lab.storage.luns[1].naa}-part1"
    n1.check(f"mkfs.ext4 -q {part} && mount {part} /mnt && echo precious >/mnt/data && umount /mnt && sync", timeout=60)
    n1.check(f"holdfast group create db && holdfast resource create disk --group db --type physical-disk Device=naa.{lab.storage.luns[1].naa} && "
             "holdfast resource create files --group db --type filesystem MountPoint=/srv/db Dependencies=disk")
    return part


def test_on_a_partition(lab):
    LabCluster.formed(lab, module=True)
    n1 = lab.nodes[0]
    part = prepared(lab)
    n1.run("holdfast --wait 60 group online db --node node1", timeout=90)
    n1.run("sleep 5")
    told = n1.check("holdfast resource show files; holdfast why group db", timeout=60)
    # Named by its partition, where the disk alone is not enough.
    n1.run(f"holdfast --wait 60 group offline db; holdfast resource set files Device={part}; holdfast --wait 60 group online db --node node1", timeout=200)
    n1.wait("the data is there", "grep -q precious /srv/db/data", 30)
    # Whoever follows that advice loses what is on the partition.
    assert "mkfs" not in told and "group prepare" not in told, told


def test_it_grows_with_its_disk(lab):
    """While it is mounted: first behind the write gate, then on a node whose kernel knows the partition as it was before."""
    n1, n2 = lab.nodes
    size = "df -m --output=size /srv/db | tail -1"
    lab.storage.enlarge(1, 512)
    said = n1.check("holdfast disk grow disk", timeout=90)
    assert "the file system on /srv/db has grown" in said, said
    assert int(n1.check(size)) > 400
    n2.check("systemctl stop holdfastd && rmmod holdfast && systemctl start holdfastd", timeout=90)
    n2.wait("it is a member", "holdfast cluster status", 60)
    n1.wait("it moves", "holdfast --wait 60 group move --no-hold db node2", 120)
    n2.check("grep -q precious /srv/db/data && grep -q '^/dev/sd.*1 /srv/db ' /proc/mounts")
    assert int(n2.check(size)) > 400
    lab.storage.enlarge(1, 768)
    said = n2.check("holdfast disk grow disk", timeout=90)
    assert int(n2.check(size)) > 650, said
