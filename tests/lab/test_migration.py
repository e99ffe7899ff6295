"""Follows the migration guide on a real Pacemaker cluster, to Holdfast and back."""
import json
import shutil

import pytest
from holdfast_lab import config, images, kernel_module
from manual import Reader

GUIDE = "migrate-from-pacemaker.md"
ADDRESS = "10.77.1.100"
COROSYNC = """totem {
  version: 2
  cluster_name: old
  token: 30000
}
quorum {
  provider: corosync_votequorum
  two_node: 1
}
nodelist {
  node {
    name: n1
    nodeid: 1
    ring0_addr: 10.77.1.11
  }
  node {
    name: n2
    nodeid: 2
    ring0_addr: 10.77.1.12
  }
}
"""
#: The part of the packages' scripts that the daemons need.
INSTALL = """groupadd --system --force haclient && { id hacluster || useradd --system --gid haclient hacluster; } &&
install -d -o hacluster -g haclient /var/lib/pacemaker/cib /var/lib/pacemaker/pengine /var/lib/pacemaker/cores /var/log/pacemaker"""


def primitive(name, agent, **parameters):
    standard = "class='systemd'" if agent == "nginx" else "class='ocf' provider='heartbeat'"
    pairs = "".join(f"<nvpair id='{name}-{key}' name='{key}' value='{value}'/>" for key, value in parameters.items())
    return (f"<primitive id='{name}' {standard} type='{agent}'><instance_attributes id='{name}-parameters'>{pairs}</instance_attributes>"
            f"<operations><op id='{name}-monitor' name='monitor' interval='60'/></operations></primitive>")


def configuration(group, *primitives):
    return f"""<configuration><crm_config><cluster_property_set id='options'><nvpair id='fencing' name='stonith-enabled' value='false'/>
</cluster_property_set></crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>
<resources><group id='{group}'>{"".join(primitives)}</group></resources>
<constraints><rsc_location id='prefer' rsc='{group}' node='n1' score='10'/></constraints>
<rsc_defaults><meta_attributes id='defaults'><nvpair id='stay' name='resource-stickiness' value='100'/></meta_attributes></rsc_defaults>
<op_defaults><meta_attributes id='timeouts'><nvpair id='timeout' name='timeout' value='180'/></meta_attributes></op_defaults></configuration>"""


@pytest.fixture(scope="module")
def lab_options(product, tmp_path_factory):
    """Unpacks Pacemaker into the layer of the product, so that the image of the other tests stays as it is."""
    if product is None:
        pytest.skip("no build to install (HOLDFAST_BUILD or HOLDFAST_STAGE)")
    folder = tmp_path_factory.mktemp("pacemaker")
    (folder / "partial").mkdir()
    (folder / "status").write_text(config.tool("unsquashfs", "-cat", images.build().root, "var/lib/dpkg/status"))
    config.tool("apt-get", "install", "-y", "-qq", "--no-install-recommends", "--download-only", "-o", f"Dir::Cache={folder}",
                "-o", f"Dir::Cache::archives={folder}", "-o", f"Dir::State::status={folder}/status", "-o", "APT::Sandbox::User=root",
                "pacemaker", "pacemaker-cli-utils", "pcs")
    layer = shutil.copytree(product, folder / "layer", symlinks=True)
    for package in folder.glob("*.deb"):
        config.tool("dpkg", "-x", package, layer)
    config.tool("/usr/bin/python3", "-m", "compileall", "-q", layer / "usr/lib/python3/dist-packages/pcs")
    return {"nodes": 2, "product": layer, "luns": (64, 128, 64, 64, 64), "node_memory": 768}


@pytest.fixture(scope="module")
def disks(lab):
    """Both cluster managers run on both nodes. Returns the disks of n1."""
    n1, n2 = lab.nodes
    found = lab.attach_data()
    kernel_module.load(n1, n2)
    for node in lab.nodes:
        node.put("/etc/corosync/corosync.conf", COROSYNC)
        node.put("/etc/lvm/lvmlocal.conf", 'global/system_id_source = "uname"\ndevices/allow_changes_with_duplicate_pvs = 1\n')
    lab.each(lambda node: node.check(f"{INSTALL} && systemctl start pacemaker", timeout=300))
    addresses = [f"--address lan={node.ip('front')} --address san={node.ip('back')}" for node in lab.nodes]
    n1.check(f"holdfast cluster create --name prod --node n1 {addresses[0]} --quorum iscsi://{lab.storage.portal}:3260/{lab.storage.iqn}/0", timeout=120)
    n1.wait("n1 is a member", "holdfast cluster set HeartbeatTimeoutMs=8000 HeartbeatIntervalMs=250 UpdateTimeoutMs=20000", 120)
    n2.check("holdfast cluster join " + json.loads(n1.check(f"holdfast node add n2 {addresses[1]} --json", timeout=60))["token"], timeout=180)
    n1.wait("Pacemaker has both nodes", "crm_mon -1 | grep 'Online: . n1 n2'", 240, 3)
    return found[n1.name]


def page(lab):
    return lab.outside_run(["curl", "--silent", "--noproxy", "*", "--max-time", "20", f"http://{ADDRESS}/"]).stdout.strip()


def test_a_group_moves_to_holdfast_and_back(lab, disks):
    n1, n2 = lab.nodes
    n1.check(f"vgcreate web {disks[1]} && lvcreate -y -n data -l 100%FREE web && mkfs.ext4 -q /dev/web/data && mount /dev/web/data /mnt && "
             "echo first >/mnt/index.html && umount /mnt && vgchange -an web", timeout=180)
    # These are the keys and the reservation that fence_scsi leaves on a disk.
    for key, node in enumerate(lab.nodes, 1):
        node.check(f"sg_persist --out --register-ignore --param-sark={key} {node.data_disks([1])[1]}")
    n1.check(f"sg_persist --out --reserve --param-rk=1 --prout-type=5 {disks[1]}")
    n1.put("/root/start.xml", configuration(
        "web", primitive("volumes", "LVM-activate", vgname="web", vg_access_mode="system_id"),
        primitive("files", "Filesystem", device="/dev/web/data", directory="/var/www/html", fstype="ext4"),
        primitive("address", "IPaddr2", ip=ADDRESS, cidr_netmask=24), primitive("site", "nginx")))
    n1.check("cibadmin --replace --scope configuration --xml-file /root/start.xml", timeout=120)
    config.wait_for("Pacemaker serves the page", lambda: page(lab) == "first", 300, 2)
    reader = Reader(lab)

    reader.follow(GUIDE, "Before you begin")
    reader.follow(GUIDE, "Move a group")
    assert page(lab) == "first"
    n1.check("holdfast --wait 180 group move --no-hold web n2 --yes", timeout=200)
    n2.check("echo second >/var/www/html/index.html")
    assert page(lab) == "second"

    reader.follow(GUIDE, "The way back")
    config.wait_for("Pacemaker serves the changed page", lambda: page(lab) == "second", 120, 2)
    n1.check("echo third >/var/www/html/index.html && crm_resource --move --resource web --node n2", timeout=120)
    n2.wait("Pacemaker can move the group and write", "grep -x third /var/www/html/index.html && touch /var/www/html/written", 300, 2)
    n1.check("crm_resource --wait && pcs resource delete web", timeout=400)

    reader.follow(GUIDE, "Finish")
    assert [node.run("systemctl is-active pacemaker").out.strip() for node in lab.nodes] == ["inactive"] * 2


def test_the_import_finds_the_disks_below_a_stack_and_a_partition(lab, disks):
    n1, n2 = lab.nodes
    for node in lab.nodes:
        node.put("/root/key", "0123456789abcdef" * 4, mode=0o600)
    n1.check(f"mdadm --create /dev/md7 --run --name=shop --level=1 --raid-devices=2 --bitmap=internal --assume-clean {disks[2]} {disks[3]} && "
             "cryptsetup luksFormat -q --pbkdf pbkdf2 --pbkdf-force-iterations 1000 /dev/md7 /root/key && "
             "cryptsetup open --key-file /root/key /dev/md7 vault && mkfs.ext4 -q -L vault /dev/mapper/vault && "
             f"echo , | sfdisk -q {disks[4]} && udevadm settle && mkfs.ext4 -q {disks[4]}1 && udevadm settle", timeout=240)
    n1.put("/root/stack.xml", configuration(
        "shop", primitive("array", "Raid1", raiddev="/dev/md7"),
        primitive("vault", "crypt", encrypted_dev="/dev/md7", crypt_dev="vault", key_file="/root/key"),
        primitive("data", "Filesystem", device="-L vault", directory="/srv/data", fstype="ext4"),
        primitive("logs", "Filesystem", device=f"{disks[4]}1", directory="/srv/logs", fstype="ext4")).replace("'n1'", f"'{n1.name}'"))
    report = json.loads(n1.check("holdfast import pacemaker /root/stack.xml --output /root/shop.toml --json", timeout=120))
    assert not report["gaps"], report
    n1.check(f"sed -i 's/\"{n1.name}\"/\"n1\"/' /root/shop.toml && cryptsetup close vault && mdadm --stop /dev/md7", timeout=60)
    n1.check("holdfast apply --merge --yes /root/shop.toml && holdfast --wait 180 group online shop", timeout=240)
    n1.check("touch /srv/data/a /srv/logs/b && holdfast --wait 180 group move --no-hold shop n2 --yes", timeout=240)
    n2.check("test -e /srv/data/a && test -e /srv/logs/b")
