"""Follows the guides with the Debian package, on servers that have Debian's defaults and keep their root file system."""
import pytest
from holdfast_lab import servers
from manual import MANUAL_CLUSTER, MANUAL_SETUP, PINGS, Reader

LAB = {"nodes": 2, "servers": True, "storage_nets": ("front", "back"), "luns": (64, 512, 384, 96, 96), "node_memory": 1536}
GUEST = """<domain type='qemu'><name>vm1</name><memory unit='MiB'>32</memory><os><type arch='x86_64'>hvm</type></os>
<devices><disk type='file'><source file='/var/lib/libvirt/images/vm1.img'/><target dev='hda'/></disk></devices></domain>"""


@pytest.fixture(scope="module")
def reader(lab, deb):
    for node in lab.nodes:
        node.put(f"/root/{deb.name}", deb)
        node.check("grep -x 'node.startup = manual' /etc/iscsi/iscsid.conf && test ! -e /etc/multipath.conf")
    servers.allow_ssh(lab)
    made = Reader(lab)
    made.follow("first-cluster.md", PINGS)
    for section in (*MANUAL_CLUSTER, "Test the fencing", "Test a power cut"):
        made.follow(MANUAL_SETUP, section)
    yield made
    made.follow("uninstall.md")
    node = lab.nodes[0]
    node.reboot()
    disk = f"/dev/disk/by-id/wwn-0x{lab.storage.luns[1].naa}"
    node.wait("the released disk accepts a write", f"test -b {disk} && dd if=/dev/zero of={disk} count=1 oflag=direct conv=nocreat", 120)


def test_the_first_cluster_is_protected_after_its_reboot(lab, reader):
    node = lab.nodes[0]
    node.wait("multipath has all paths", "test $(multipath -ll | grep -c 'active ready') = 4", 120)
    node.wait("both nodes are protected", "test $(holdfast --json node list | grep -oE '\"(watchdog|write-gate)\"' | wc -l) = 4")


@pytest.mark.parametrize("page, group", [("postgresql", "db"), ("mariadb", "maria"), ("nfs", "nas"), ("web-server", "web"), ("virtual-machine", "vm")])
def test_a_service(lab, reader, page, group):
    node = lab.nodes[0]
    if group == "vm":
        node.put("/root/vm1.xml", GUEST)
        node.check("truncate -s 8M /var/lib/libvirt/images/vm1.img && virsh define /root/vm1.xml", timeout=300)
    reader.follow(f"{page}.md")
    node.check(f"holdfast group drill {group} && holdfast --wait 180 group offline {group}", timeout=300)
