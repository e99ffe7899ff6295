"""Storage stacks and file servers from their templates: XFS on LUKS, ext4 on a mirror of two arrays, Samba and NFSv4.

node1 and node2 are the cluster, and node3 is the client of the file servers. HOLDFAST_LAB_REPEAT sets the number of power cuts.
"""

from __future__ import annotations

import contextlib
import copy
import json
import os
from pathlib import Path

import pytest
from holdfast_lab.cluster import PORT, RECORDS, Client
from holdfast_lab.mirror import LOAD_MODULE, MirrorPair

LAB = {"nodes": 3, "product": True, "luns": (64, 352, 96, 96, 128, 64)}
GROUPS = ("vault", "twin", "smb", "nas")
POWER_CUTS = int(os.environ.get("HOLDFAST_LAB_REPEAT", "5").split(",")[0])
KEY = "/etc/holdfast/vault.key"
SECRET = "e1c9a7f04b6d48d2a35f7c0918be62d4-only-in-the-key-file"
WRITER = "/usr/local/lib/acked_blocks.py"
SMB_CONF = "/srv/smb/samba/smb.conf"
BOOT = LOAD_MODULE + """\
ExecStart=systemctl unmask --quiet nfs-server nfs-mountd nfs-idmapd nfsdcld rpcbind.service rpcbind.socket rpc-statd run-rpc_pipefs.mount
"""


class Pair(MirrorPair):
    def __init__(self, lab):
        super().__init__(lab, 2, 3)
        self.addresses_of = {group: lab.free_ip("front", number) for number, group in enumerate(GROUPS)}

    def rejoin(self, node):
        super().rejoin(node)
        node.data_disks([1, 4, 5], 120)


def naa(lab, lun):
    return "naa." + lab.storage.luns[lun].naa


def form(lab):
    made = Pair(lab)
    made.prepare_nodes(BOOT)
    lab.each(lambda node: node.put(KEY, SECRET, mode=0o600), made.nodes)
    lab.attach_data(made.nodes, [1, 4, 5])
    made.form()
    return made


def create_groups(cluster):
    lab, address, first = cluster.lab, cluster.addresses_of, cluster.nodes[0]
    for arguments in (f"vault --template luks Device={naa(lab, 1)} KeyFile={KEY} FileSystemType=xfs",
                      f"twin --template mirror DeviceA={naa(lab, 2)} DeviceB={naa(lab, 3)}",
                      f"smb --template samba Device={naa(lab, 4)} Address={address['smb']}",
                      f"nas --template nfs Device={naa(lab, 5)} Address={address['nas']} Clients=10.77.0.0/16"):
        cluster.holdfast(f"group create {arguments}")
        cluster.holdfast(f"group prepare {arguments.split()[0]}")
    for group in "vault", "twin":
        cluster.holdfast(f"resource create {group}-ip --group {group} --type ip-address Address={address[group]}")
        cluster.holdfast(f"resource create {group}-app --group {group} --type generic-program Dependencies={group}-fs,{group}-ip "
                         f"'CommandLine=/usr/bin/python3 {RECORDS} --listen {address[group]}:{PORT} --file /srv/{group}/records.log'")
    for half in "ab":
        cluster.holdfast(f"resource set twin-disk-{half} UnreachableTolerance=20000 RetryPeriodOnFailure=20000")
    # The root of a guest is in memory and cannot be exported, so the export is the root of version 4.
    cluster.holdfast("resource set nas-export ExportOptions=rw,sync,no_subtree_check,no_root_squash,fsid=0 ReclaimV4Locks=1")
    first.check(f"/usr/share/holdfast/samba-setup /srv/smb FILES {address['smb']} && chown backup /srv/smb/share && "
                f"printf 'sesame\\nsesame\\n' | smbpasswd -c {SMB_CONF} -s -a backup", timeout=120)
    for group in GROUPS:
        cluster.holdfast(f"group online {group}")


@pytest.fixture(scope="module")
def cluster(lab):
    made = form(lab)
    create_groups(made)
    made.wait_mirrored()
    return made


def records(cluster, group, directory, figures):
    view = copy.copy(cluster)
    view.address = cluster.addresses_of[group]
    return Client(view, directory / f"{group}.log", figures, group)


def test_the_configuration_is_exported_applied_checked_and_drilled(cluster):
    node = cluster.witness
    exported = cluster.holdfast("cluster export")
    assert "md-mirror" in exported and "twin-disk-a|twin-disk-b" in exported and KEY in exported and "survivor" not in exported
    node.put("/root/cluster.toml", exported)
    cluster.holdfast("apply /root/cluster.toml")
    assert cluster.holdfast("cluster export") == exported
    for group in GROUPS:
        cluster.holdfast(f"group drill {group}")
    checked = node.run("holdfast cluster check", timeout=240).out
    assert "disks" in checked and "shares an array" not in checked and "Both halves" not in checked, checked


def test_check_warns_of_a_mirror_in_the_array_of_the_quorum(cluster):
    for group in "smb", "nas":
        cluster.holdfast(f"group offline {group}")
    before = cluster.holdfast("cluster export")
    cluster.witness.put("/root/cluster.toml", before)
    try:
        for group in "smb", "nas":
            cluster.holdfast(f"group delete {group} --force")
        cluster.holdfast(f"group create near --template mirror DeviceA={naa(cluster.lab, 4)} DeviceB={naa(cluster.lab, 5)}")
        checked = " ".join(cluster.witness.run("holdfast cluster check", timeout=240).out.split())
        assert "The quorum LUN shares an array with 'near-disk-a'" in checked and "Both halves of mirror 'near-mirror'" in checked, checked
        refused = cluster.witness.run("holdfast --yes group prepare near", timeout=240)
        assert refused.rc != 0 and "contains ext4" in refused.err, refused
    finally:
        cluster.witness.run("holdfast --wait 120 group offline near; holdfast --yes group delete near --force", timeout=180)
        cluster.holdfast("apply /root/cluster.toml")
        for group in "smb", "nas":
            cluster.holdfast(f"group online {group}")


def test_drill_tests_the_key_on_the_standby(cluster):
    owner, other = cluster.owner_and_other("vault")
    for damage, finding in ((f"echo wrong >>{KEY}", "does not unlock"), (f"chmod 644 {KEY}", "other than root"), (f"rm {KEY}", "Cannot read the key")):
        other.check(damage)
        drilled = owner.run("holdfast group drill vault", timeout=180)
        other.check(f"rm -f {KEY}")
        other.put(KEY, SECRET, mode=0o600)
        assert drilled.rc != 0 and finding in " ".join(drilled.out.split()), drilled
    other.check("sync")
    cluster.holdfast("group drill vault")


def test_the_key_stays_in_its_file(cluster):
    owner, _ = cluster.owner_and_other("vault")
    refused = owner.run("holdfast resource set vault-app CheckpointFiles=/etc/holdfast")
    assert refused.rc != 0 and "LUKS key" in refused.err, refused
    owner.check("mkdir -p /run/out && cd /run/out && holdfast backup create backup && holdfast report --output report.tar.gz && "
                "tar xf report.tar.gz && holdfast db export >database", timeout=400)
    assert owner.run("grep -rlF -f " + KEY + " /run/out /var/lib/holdfast /run/holdfast/ -D skip; rm -r /run/out", timeout=120).out == ""
    assert SECRET not in owner.journal()
    assert SECRET.encode() not in cluster.lab.storage.lun_image(0).read_bytes()


def test_a_killed_monitor_leaves_no_stack_behind(cluster):
    owner, other = cluster.owner_and_other("twin")
    cluster.holdfast(f"group move --no-hold vault {owner.name}")
    before = cluster.record()["serial"]
    owner.check("kill -KILL $(pgrep -P $(systemctl show -p MainPID --value holdfastd) -x holdfast-monito)")
    cluster.wait("the mirror has started again", lambda: cluster.record()["serial"] != before, 180)
    for group in GROUPS:
        assert cluster.wait_owner(other, group, timeout=240)
    for group in "vault", "twin":
        cluster.holdfast(f"group move --no-hold {group} {other.name}")
    assert owner.check("grep ^md /proc/mdstat; dmsetup ls --target crypt | grep -v 'No devices'; true") == ""


def test_power_cuts_under_load_lose_no_write_and_no_lock(cluster, tmp_path, figures):
    client, address = cluster.lab.nodes[2], cluster.addresses_of
    owner, other = cluster.owner_and_other("twin")
    for group in GROUPS:
        cluster.holdfast(f"group move --no-hold {group} {owner.name}")
    client.put(WRITER, Path(__file__).with_name("acked_blocks.py"))
    client.check(f"mkdir -p /mnt/smb /mnt/nas && mount -t nfs -o vers=4.2,hard,timeo=50 {address['nas']}:/ /mnt/nas && "
                 f"mount -t cifs -o user=backup,password=sesame,cache=none,echo_interval=5 //{address['smb']}/share /mnt/smb", timeout=240)
    for name, option in ("smb", ""), ("nas", "lock"):
        client.check(f"rm -f /run/{name}.log; systemd-run --quiet --unit=write-{name} python3 {WRITER} write /mnt/{name}/blocks /run/{name}.log {option}")
    identity = f"net -s {SMB_CONF} getlocalsid"
    sid = owner.check(identity, timeout=90)

    with contextlib.ExitStack() as stack:
        writers = [stack.enter_context(records(cluster, group, tmp_path, figures)) for group in ("vault", "twin")]

        def all_continue(node):
            for group in GROUPS:
                cluster.wait(f"{group} runs on {node.name}", lambda: cluster.owner(node, group) is node, 300)
            for writer in writers:
                writer.progress()
            cluster.wait_more_lines(client, ["/run/smb.log", "/run/nas.log"], 10)
            client.check("systemctl is-active write-nas")
            taken = node.run("""python3 -c 'import fcntl; fcntl.lockf(open("/srv/nas/blocks", "a"), fcntl.LOCK_EX | fcntl.LOCK_NB)'""")
            assert "BlockingIOError" in taken.err, "the NFSv4 client has lost its lock"

        all_continue(owner)
        for group in GROUPS:
            cluster.holdfast(f"group move --no-hold {group} {other.name}")
        owner, other = other, owner
        all_continue(owner)
        for cut in range(POWER_CUTS):
            if cut == POWER_CUTS // 2:
                started = cluster.resource("twin-app")["published"]
                cluster.arrays["a"].lose()
                cluster.wait_survivor("b")
                cluster.wait("the disk has failed", lambda: cluster.resource("twin-disk-a")["state_text"] == "Failed", 180)
                all_continue(owner)
                assert cluster.resource("twin-app")["published"] == started, "the lost half has restarted the group"
                assert "degraded" in cluster.holdfast("cluster status")
            owner.power_cut()
            all_continue(other)
            cluster.rejoin(owner)
            assert "md" not in owner.check("ls /sys/block"), "a half was assembled at boot"
            owner, other = other, owner
        cluster.arrays["a"].restore()
        cluster.wait_mirrored()

    for name in "smb", "nas":
        client.check(f"systemctl stop write-{name}", timeout=120)
        acknowledged, lost = map(int, client.check(f"python3 {WRITER} verify /mnt/{name}/blocks /run/{name}.log", timeout=240).split())
        figures(f"{name}: {POWER_CUTS} power cuts, {acknowledged} acknowledged, {lost} lost")
        assert acknowledged > 10 * POWER_CUTS and lost == 0
        client.check(f"umount /mnt/{name}", timeout=120)
    assert owner.check(identity, timeout=90) == sid
    assert "blocks" in client.check(f"smbclient //{address['smb']}/share -U backup%sesame -c ls", timeout=120)
    assert "LOGON_FAILURE" in client.run(f"smbclient //{address['smb']}/share -U backup%wrong -c ls 2>&1", timeout=120).out
    cluster.assert_halves_are_equal()


def test_a_stale_half_does_not_start(cluster):
    a, b = cluster.arrays.values()
    owner, other = cluster.owner_and_other("twin")
    a.lose()
    owner.check("echo only on b | dd of=/srv/twin/late conv=fsync", timeout=120)
    cluster.wait_survivor("b")
    other.pause()  # The standby must not start on B before B is lost.
    owner.power_cut()
    a.restore()
    b.lose()
    other.resume()
    wait_refused(cluster, "only disk " + b.identity + " has the current data")
    assert cluster.resource("twin-disk-a")["state_text"] != "Failed"
    cluster.rejoin(owner)
    assert cluster.witness.run("holdfast --wait 240 group online twin", timeout=300).rc != 0
    assert not any(node.run("grep -q ^md /proc/mdstat").rc == 0 for node in cluster.nodes)

    b.restore()
    for node in cluster.nodes:
        node.data_disks([b.lun], 180)
    cluster.wait("the group starts on B", lambda: cluster.holdfast("group online twin"), 300)
    assert cluster.wait_owner(other, "twin").check("cat /srv/twin/late") == "only on b\n"
    cluster.wait_mirrored()


def wait_refused(cluster, cause):
    def final_state():
        group = next(g for g in cluster.status(cluster.witness)["groups"] if g["name"] == "twin")
        if not cluster.lab.machine(group["owner"]).running:
            return None  # The survivor has not noticed the power cut yet.
        state = group["state_text"]
        return (state == "Online" or state == "Failed" and cause in json.dumps(cluster.status(cluster.witness))) and state

    assert cluster.wait("the start is refused", final_state, 300) == "Failed"
    assert cluster.witness.run("mountpoint -q /srv/twin").rc != 0


def test_a_forced_start_overwrites_the_other_half_when_it_returns(cluster):
    a, b = cluster.arrays.values()
    owner, _ = cluster.owner_and_other("twin")
    a.lose()
    owner.check("dd if=/dev/urandom of=/srv/twin/discarded bs=1M count=4 conv=fsync", timeout=120)
    cluster.wait_survivor("b")
    cluster.holdfast("group offline twin")
    b.lose()
    a.restore()
    cluster.witness.run("holdfast --wait 240 group online twin", timeout=300)
    wait_refused(cluster, "--survivor twin-disk-a")
    cluster.holdfast("resource online twin-mirror --survivor twin-disk-a")
    owner = cluster.wait_owner(cluster.witness, "twin")
    owner.check("test ! -e /srv/twin/discarded && echo forced | dd of=/srv/twin/kept conv=fsync")
    b.restore()
    cluster.wait_mirrored()
    assert not cluster.record()["forced"]
    cluster.assert_halves_are_equal()
    assert cluster.wait_owner(cluster.witness, "twin").check("cat /srv/twin/kept") == "forced\n"


def test_a_rebuild_survives_a_move_and_a_half_can_be_taken_offline(cluster):
    owner, other = cluster.owner_and_other("twin")
    cluster.holdfast("resource offline twin-disk-b")
    cluster.wait_survivor("a")
    owner.check("dd if=/dev/urandom of=/srv/twin/big bs=1M count=30 conv=fsync && echo 100 >/proc/sys/dev/raid/speed_limit_max", timeout=180)
    digest = owner.check("md5sum </srv/twin/big")
    cluster.holdfast("resource online twin-disk-b")
    owner.wait("the rebuild runs", "grep -q recovery /proc/mdstat", 180)
    assert not cluster.record()["survivor"], "a half was added before the survivor was withdrawn"
    cluster.holdfast(f"group move --no-hold twin {other.name}")
    owner.check("echo 200000 >/proc/sys/dev/raid/speed_limit_max")
    assert other.check("md5sum </srv/twin/big") == digest
    cluster.wait_mirrored()
    cluster.assert_halves_are_equal()


def test_luks_on_a_mirror_carries_a_volume_group(cluster):
    owner, other = cluster.owner_and_other("twin")
    cluster.holdfast("group offline twin")
    for name in "twin-app", "twin-fs":
        cluster.holdfast(f"resource delete {name}")
    cluster.holdfast("resource online twin-mirror")
    owner.check("dd if=/dev/zero of=/dev/$(grep -o ^md[0-9]* /proc/mdstat) bs=1M oflag=direct; true", timeout=300)
    cluster.holdfast(f"resource create twin-luks --group twin --type luks VolumeName=twin KeyFile={KEY} Dependencies=twin-mirror")
    owner.check("holdfast --yes group prepare twin && vgcreate -q deep /dev/mapper/twin && lvcreate -q -n data -l 100%FREE deep && "
                "mkfs.ext4 -q /dev/deep/data && vgchange -qan deep", timeout=300)
    cluster.holdfast("resource create twin-vg --group twin --type volume-group VolumeGroup=deep Dependencies=twin-luks")
    cluster.holdfast("resource create twin-fs --group twin --type filesystem MountPoint=/srv/twin Dependencies=twin-vg")
    cluster.holdfast("group online twin")
    owner.check("echo through all layers | dd of=/srv/twin/file conv=fsync")
    other.check(f"echo wrong >>{KEY}")
    drilled = owner.run("holdfast group drill twin", timeout=180)
    other.put(KEY, SECRET, mode=0o600)
    assert "does not unlock" in " ".join(drilled.out.split()), drilled
    cluster.holdfast("group drill twin")
    cluster.holdfast(f"group move --no-hold twin {other.name}")
    assert other.check("cat /srv/twin/file") == "through all layers\n"
    assert b"through all layers" not in cluster.lab.storage.lun_image(2).read_bytes()
