"""An NFS server as a group, and a client on a third machine that writes while it moves, is killed and loses its power."""

from __future__ import annotations

import time
from pathlib import Path

import pytest
from holdfast_lab import kernel_module
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 3, "product": True, "luns": (64, 256)}
GROUP = "nas"
PROGRAM = "/usr/local/lib/acked_lines.py"
OPTIONS = "rw,sync,no_subtree_check,no_root_squash"
#: What clients mount, by version of the protocol.
PATHS = {3: "/srv/nas", 4: "/"}
#: On a busy node, nfsdcld needs seconds to start. The first test removes this drop-in.
DROP_IN = "/run/systemd/system/nfsdcld.service.d/slow.conf"
SLOW_NFSDCLD = """[Service]
Type=simple
ExecStart=
ExecStart=sh -c 'sleep 15; exec /usr/sbin/nfsdcld --foreground'
"""
LOCK = """import fcntl, sys, time
file = open(sys.argv[1], 'a')
fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
print('locked', flush=True)
time.sleep(int(sys.argv[2]))
"""


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab)
    first = made.nodes[0]
    disk = lab.attach_data()[first.name][1]
    first.check(f"mkdir -p /run/files/four && mkfs.ext4 -q -F -d /run/files {disk} && sync", timeout=120)
    client = made.nodes[2]
    make = f"holdfast resource create %s --group {GROUP} --type %s %s"
    first.check(f"holdfast group create {GROUP} PersistentState=0")
    first.check(make % ("disk", "physical-disk", f"Device=naa.{lab.storage.luns[1].naa.removeprefix('naa.')} PossibleOwners=node1,node2"))
    first.check(make % ("files", "filesystem", "MountPoint=/srv/nas Dependencies=disk"))
    first.check(make % ("export", "nfs-export", f"Clients=10.77.0.0/16 ExportOptions={OPTIONS} Dependencies=files"))
    # Version 4 begins at the root of the server, which here can be exported by nobody: it is in memory.
    first.check(make % ("export4", "nfs-export", f"Clients=10.77.0.0/16 Directory=/srv/nas/four ExportOptions={OPTIONS},fsid=0 Dependencies=files"))
    first.check(make % ("address", "ip-address", f"Address={made.address} PrefixLength=24 Network=front Dependencies=export,export4"))
    for node in made.nodes[:2]:
        node.put(DROP_IN, SLOW_NFSDCLD)
    units = "nfs-server nfs-mountd nfs-idmapd nfsdcld rpcbind.service rpcbind.socket rpc-statd run-rpc_pipefs.mount"
    lab.each(lambda node: node.check(f"systemctl unmask --quiet {units}", timeout=60), made.nodes)  # the lab boots without them
    first.check(f"holdfast --wait 180 group online {GROUP}", timeout=210)
    client.put(PROGRAM, Path(__file__).with_name("acked_lines.py"), mode=0o755)
    for version, path in PATHS.items():
        client.check(f"mkdir -p /mnt/{version} && mount -t nfs -o vers={version},nolock,hard,timeo=20,retrans=2 {made.address}:{path} /mnt/{version}",
                     timeout=90)  # fmt: skip
        client.check(f"systemd-run --quiet --unit=writer{version} python3 {PROGRAM} /mnt/{version}/numbers /run/numbers{version}")
    return made


def goes_on(cluster, lines: int = 20) -> None:
    """The clients write again, to the files that they had open all the time."""
    client = cluster.nodes[2]
    cluster.wait_more_lines(client, [f"/run/numbers{version}" for version in PATHS], lines)
    for version in PATHS:
        client.check(f"systemctl is-active writer{version}")


def test_locks_of_version_4_survive_a_slow_nfsdcld(cluster):
    """Covers the first start of an export, a move to a node without a database of clients, and a move to a node with one."""
    client = cluster.nodes[2]
    for node in cluster.nodes:
        node.put("/root/lock.py", LOCK)
    client.check("systemd-run --quiet --unit=locker4 sh -c 'exec python3 /root/lock.py /mnt/4/locked 10000 >/run/locked'")
    client.wait("the lock", "grep -q locked /run/locked", 120)
    for prepare in "rm -f", "test -f":
        owner, other = cluster.owner_and_other(GROUP)
        owner.wait("the client is on record", "test -z \"$(grep -L ^v4-client /srv/nas/.holdfast-nfs-locks-* 2>&1)\"")
        owner.check("grep -q 'type: lock, superblock' /proc/fs/nfsd/clients/*/states")
        other.check(f"{prepare} /var/lib/nfs/nfsdcld/main.sqlite && holdfast --wait 120 group move --no-hold {GROUP} {other.name}", timeout=150)
        # From Linux 6.9, a remaining lock crashes the kernel 90 s later.
        assert "type: lock" not in owner.run("cat /proc/fs/nfsd/clients/*/states").out
        goes_on(cluster)
        assert "BlockingIOError" in other.run("python3 /root/lock.py /srv/nas/four/locked 0").err, "the client has lost its lock"
        other.check(f"rm {DROP_IN} && systemctl daemon-reload", timeout=90)
    client.check("systemctl stop locker4", timeout=60)


def test_it_moves_under_a_writer(cluster):
    goes_on(cluster)
    for _ in range(2):
        _, other = cluster.owner_and_other(GROUP)
        other.check(f"holdfast --wait 90 group move --no-hold {GROUP} {other.name}", timeout=120)
        goes_on(cluster)


def mount_with_locks(cluster, node) -> None:
    """Version 3, where the lock manager of the client talks to that of the server."""
    node.check("systemctl start rpcbind rpc-statd; mkdir -p /mnt/locks; "
               f"mount -t nfs -o vers=3,hard,timeo=20,retrans=2 {cluster.address}:/srv/nas /mnt/locks", timeout=90)  # fmt: skip
    node.put("/root/lock.py", LOCK)


def is_refused(cluster, node) -> bool:
    """Another client asks for the lock; while the server is in grace it waits for an answer."""
    mount_with_locks(cluster, node)
    asked = node.run("python3 /root/lock.py /mnt/locks/locked 0", timeout=90)
    node.check("umount /mnt/locks", timeout=60)
    assert asked.rc == 0 or "BlockingIOError" in asked.err, asked
    return asked.rc != 0


def hold_the_lock(cluster) -> None:
    client = cluster.nodes[2]
    mount_with_locks(cluster, client)
    client.check("rm -f /run/locked; systemd-run --quiet --unit=locker sh -c 'exec python3 /root/lock.py /mnt/locks/locked 10000 >/run/locked'")
    client.wait("the lock", "grep -q locked /run/locked", 120)


def test_locks_of_version_3_move_too(cluster):
    """To a server that starts anew, since it serves nobody, and with the kernel module to one that serves others, too."""
    hold_the_lock(cluster)
    owner, other = cluster.owner_and_other(GROUP)
    assert is_refused(cluster, other)
    other.check(f"holdfast --wait 90 group move --no-hold {GROUP} {other.name}", timeout=120)
    assert is_refused(cluster, owner), "two clients have the same lock"
    kernel_module.load(owner)
    owner.check("mkdir -p /run/own; exportfs -o fsid=7 10.77.0.0/16:/run/own", timeout=60)
    owner.check(f"holdfast --wait 90 group move --no-hold {GROUP} {owner.name}", timeout=120)
    assert is_refused(cluster, other), "two clients have the same lock"
    cluster.nodes[2].check("systemctl stop locker; umount /mnt/locks", timeout=60)


def test_stopping_one_export_keeps_the_locks_of_the_others(cluster):
    owner, other = cluster.owner_and_other(GROUP)
    owner.check(f"mkdir -p /srv/nas/extra && holdfast resource create extra --group {GROUP} --type nfs-export Clients=10.77.0.0/16 "
                "Directory=/srv/nas/extra Dependencies=files && holdfast --wait 90 resource online extra", timeout=120)
    hold_the_lock(cluster)
    owner.check("holdfast --wait 90 resource offline extra && holdfast --yes resource delete extra", timeout=120)
    assert is_refused(cluster, other), "two clients have the same lock"
    owner.check("echo /srv/nas/extra >/proc/fs/nfsd/unlock_filesystem")
    assert not is_refused(cluster, other), "the kernel unlocks a whole file system, so Holdfast must not ask for that"
    cluster.nodes[2].check("systemctl stop locker; umount /mnt/locks", timeout=60)


def test_a_client_that_statd_knows_from_before_is_put_on_record(cluster):
    """As when the group comes back from a node where nobody had a lock: statd notes nothing anew then."""
    owner, other = cluster.owner_and_other(GROUP)
    hold_the_lock(cluster)
    cluster.nodes[2].check("systemctl stop locker; umount /mnt/locks", timeout=60)
    owner.check("for r in export export4; do holdfast --wait 90 resource offline $r || exit; done; rm /srv/nas/.holdfast-nfs-locks-*", timeout=200)
    owner.wait("no client is connected", "ss -K sport = :2049; ! ss -Ht state established sport = :2049 | grep .")
    owner.check(f"holdfast --wait 90 group online {GROUP}", timeout=120)
    hold_the_lock(cluster)
    owner.wait("the client is on record", "grep -q ^server /srv/nas/.holdfast-nfs-locks-*")
    other.check(f"holdfast --wait 90 group move --no-hold {GROUP} {other.name}", timeout=120)
    assert is_refused(cluster, owner), "two clients have the same lock"
    cluster.nodes[2].check("systemctl stop locker; umount /mnt/locks", timeout=60)


def test_somebody_changes_other_exports(cluster):
    """Nothing that an administrator does to exports of his own ends those of the cluster, not even for a moment."""
    owner, other = cluster.owner_and_other(GROUP)
    for node in (owner, other):
        node.check("mkdir -p /srv/own; echo '/srv/own 10.77.0.0/16(rw,no_subtree_check) 10.77.0.1(ro,nonsense)' >/etc/exports")
    before = cluster.status(owner)["groups"]
    for command in ("exportfs -ra", "systemctl reload nfs-server", "systemctl restart nfs-server"):
        owner.run(command, timeout=90)
        assert "/srv/nas" in owner.check("cat /var/lib/nfs/etab"), command
        goes_on(cluster)
    assert cluster.status(owner)["groups"] == before
    other.check(f"holdfast --wait 90 group move --no-hold {GROUP} {other.name}", timeout=120)  # a slip in /etc/exports keeps nobody
    assert "/srv/nas" not in owner.check("exportfs -ra 2>/dev/null; cat /var/lib/nfs/etab")
    goes_on(cluster)


def test_a_client_is_a_name_that_nobody_knows_any_more(cluster):
    owner, other = cluster.owner_and_other(GROUP)
    for node in (owner, other):
        node.check("echo '10.77.9.9 away.example away' >>/etc/hosts")
    owner.check("holdfast --wait 90 resource offline export && holdfast resource set export Clients=10.77.0.0/16,away && "
                f"holdfast --wait 90 group online {GROUP}", timeout=200)  # fmt: skip
    assert "away.example(" in owner.check("cat /var/lib/nfs/etab")
    for node in (owner, other):
        node.check("sed -i /away/d /etc/hosts; printf 'nameserver 10.77.250.250\n' >/etc/resolv.conf")
    begun = time.monotonic()
    owner.check("holdfast --wait 90 group offline nas", timeout=100)
    assert time.monotonic() - begun < 15, "no name server is asked for that"
    other.check("rm /etc/resolv.conf")
    owner.check(f"rm /etc/resolv.conf; holdfast resource set export Clients=10.77.0.0/16; holdfast --wait 90 group online {GROUP}", timeout=200)
    goes_on(cluster)


def test_the_service_of_the_owner_is_killed(cluster):
    owner, _ = cluster.owner_and_other(GROUP)
    owner.check("kill -KILL $(pidof holdfastd)")
    goes_on(cluster)
    cluster.wait_all()


def test_the_owner_loses_its_power(cluster, figures):
    owner, other = cluster.owner_and_other(GROUP)
    kernel_module.load(other)  # its server has exports of its own
    hold_the_lock(cluster)
    owner.wait("the client is on record", "grep -q ^server /srv/nas/.holdfast-nfs-locks-*")
    begun = time.monotonic()
    owner.power_cut()
    cluster.wait_owner(other, GROUP, other_than=owner)
    goes_on(cluster, 1)
    figures(f"an NFS client writes again {time.monotonic() - begun:.1f} s after the power cut of its server")
    other.wait("the client has its lock again", "grep POSIX /proc/locks | grep -q :$(stat -c %i /srv/nas/locked)", 60)
    cluster.nodes[2].check("systemctl stop locker; umount /mnt/locks", timeout=60)


def test_nothing_that_was_acknowledged_is_missing(cluster):
    client = cluster.nodes[2]
    for version in PATHS:
        client.check(f"systemctl stop writer{version}", timeout=60)
        acknowledged = client.check(f"cat /run/numbers{version}", timeout=60).split()
        # The client's page cache could still have lines that the server has lost.
        there = set(client.check(f"dd if=/mnt/{version}/numbers iflag=direct bs=1M status=none", timeout=60).split())
        missing = [n for n in acknowledged if n not in there]
        assert len(acknowledged) > 50 and not missing, missing[:10]
        client.check(f"umount /mnt/{version}", timeout=60)
