"""A dismount ends, whoever holds the file system: every kind of holder, on ext4 and XFS, by each way to get rid of it.

Plain runs try ext4 with the kernel module. HOLDFAST_LAB_HOLDERS=all tries everything;
HOLDFAST_LAB_REPEAT=N repeats the dismount under load.
"""

from __future__ import annotations

import json
import os
import time

import pytest
from holdfast_lab import config, kernel_module

LAB = {"nodes": 1, "product": True, "luns": (64, 384)}
ALL = os.environ.get("HOLDFAST_LAB_HOLDERS") == "all"
WITHIN_S = 5 if ALL else config.patient(20)  # the bound is for a quiet machine
TRIES = 1 if ALL else 3  # a machine that stands still for a second makes the ladder take its next rung

# What keeps it busy, and what becomes of that: by the module, from user space, and when processes are only killed.
LIVES, ENDS, DETACHED, TAKEN_DOWN = "goes on without it", "killed", "shut down and detached", "taken down"
PROCESSES = {
    "write": ("writes in a loop, with fsync", LIVES, LIVES, ENDS),
    "direct": ("writes past the page cache", LIVES, LIVES, ENDS),
    "threads": ("threads that share a descriptor", LIVES, LIVES, ENDS),
    "mapping": ("writes to a shared mapping", ENDS, ENDS, ENDS),
    "directory": ("its working directory is there", LIVES, ENDS, ENDS),
    "lock": ("waits for flock()", LIVES, LIVES, ENDS),
    "record-lock": ("waits for fcntl(F_SETLKW)", LIVES, LIVES, ENDS),
    "fifo": ("reads an empty FIFO", LIVES, LIVES, ENDS),
    "socket": ("a descriptor that was sent, and not received yet", LIVES, ENDS, ENDS),
    "program": ("runs a program from there", ENDS, ENDS, ENDS),
    "root": ("its root directory is there", ENDS, ENDS, ENDS),
    "debugger": ("stopped by a debugger", LIVES, ENDS, ENDS),
    "ring": ("a file registered with io_uring", DETACHED, DETACHED, DETACHED),
    "hung": ("hangs in the kernel", DETACHED, DETACHED, DETACHED),
}
THINGS = {  # how they are made, and what is left to remove
    "bind mount": ("mkdir -p /mnt/at /bound && mount --bind /mnt/at /bound", "umount /bound"),
    "container with its own mounts": (
        "systemd-run --quiet --collect --unit holder-space unshare --mount --propagation private sleep 100000; "
        "until [ $(cat /proc/$(systemctl show -P MainPID holder-space)/comm) = sleep ]; do sleep 0.1; done", ""),
    "file system on a loop device": (
        "modprobe loop; truncate -s 32M /mnt/disk; mkfs.ext4 -q /mnt/disk; mkdir -p /inner; mount -o loop /mnt/disk /inner; "
        "systemd-run --quiet --collect --unit holder-inner /root/holder.py write /inner /run/holder-inner; "
        "until grep -q holds /run/holder-inner; do sleep 0.1; done", "umount /inner"),
    "swap file": ("dd if=/dev/zero of=/mnt/swap bs=1M count=8 status=none; chmod 600 /mnt/swap; mkswap -q /mnt/swap; swapon /mnt/swap",
                  "swapoff -a"),
    "upper layer of an overlay": (
        "mkdir -p /mnt/upper /mnt/work /merged; mount -t overlay -o lowerdir=/usr/share,upperdir=/mnt/upper,workdir=/mnt/work none /merged; "
        "systemd-run --quiet --collect --unit holder-merged /root/holder.py write /merged /run/holder-merged; "
        "until grep -q holds /run/holder-merged; do sleep 0.1; done", "umount /merged"),
    "NFS export with an open file": (
        "exportfs -o rw,no_root_squash,insecure,fsid=0 127.0.0.1:/mnt; mkdir -p /client; mount -t nfs4 -o soft,timeo=20 127.0.0.1:/ /client; "
        "systemd-run --quiet --collect --unit holder-client /root/holder.py write /client /run/holder-client; "
        "until grep -q holds /run/holder-client; do sleep 0.1; done", "umount -f -l /client"),
}  # fmt: skip
FIO = ("fio --name=load --directory=/mnt --size=24m --rw=randrw --bs=4k --ioengine=psync --numjobs=2 --time_based --runtime=600 "
       "--verify=crc32c --fsync=8 --thread")  # fmt: skip
REPEAT = int(os.environ.get("HOLDFAST_LAB_REPEAT", "1").split(",")[0])
WAYS = {"module": "", "user space": "", "killing": "--kill"}


@pytest.fixture(scope="module")
def node(lab):
    node = lab.nodes[0]
    node.put("/root/holder.py", config.LAB_DIR / "holder.py", mode=0o755)
    node.put("/root/holdfast.ko", kernel_module.build(node.check("uname -r").strip()))
    node.check("modprobe dm_mod; dmsetup create hung --table '0 2048 zero'; dmsetup suspend hung")
    node.check("modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; mkdir -p /run/rpc_pipefs /var/lib/nfs/v4recovery; "
               "mount -t rpc_pipefs rpc_pipefs /run/rpc_pipefs; nfsdcld; rpc.mountd -N 2 -N 3; rpc.nfsd -N 3 -G 10 -L 10 1",
               timeout=60)  # fmt: skip
    node.wait("the grace period of NFS is over", "grep -qx Y /proc/fs/nfsd/v4_end_grace", 60)
    return node


@pytest.fixture(scope="module", params=[(kind, way) for way in WAYS for kind in ("ext4", "xfs")] if ALL else [("ext4", "module")],
                ids=lambda p: f"{p[0]}, {p[1]}")
def disk(lab, node, request):
    """A fresh file system on the data LUN, and the way that is tried now."""
    kind, way = request.param
    disk = lab.attach_data()["node1"][1]
    node.check("grep -q ^holdfast /proc/modules || insmod /root/holdfast.ko" if way == "module" else
               "! grep -q ^holdfast /proc/modules || rmmod holdfast")
    node.check(f"wipefs -qa {disk}; mkfs.{kind} {'-F -q' if kind == 'ext4' else '-f -q'} {disk}", timeout=90)
    return kind, way, disk


def _dismount(node, disk, way) -> tuple[dict, float]:
    begun = time.monotonic()
    done = node.run(f"holdfast --json disk dismount {disk} --yes {WAYS[way]}", timeout=60)
    took = time.monotonic() - begun
    return (json.loads(done.out) if done.rc == 0 else {"free": False, "text": done.out + done.err}), took


def _check(node, kind: str, disk: str, detached: bool) -> None:
    """Nobody has it any more, and nothing is wrong with it."""
    free = f"python3 -c \"import os; os.open('{disk}', os.O_RDWR | os.O_EXCL)\""
    node.wait("the disk is free", free, 30)
    if detached:  # its log has to be replayed
        node.check(f"mount {disk} /mnt && umount /mnt", timeout=60)
    node.check(f"fsck.ext4 -fn {disk}" if kind == "ext4" else f"xfs_repair -n {disk}", timeout=60)


def _note(kind: str, way: str, holder: str, outcome: str, took: float, figures) -> None:
    if ALL:
        figures(f"{kind}, {way}, {holder}: {outcome}, {took:.2f} s")


def _try_process(node, disk, holder: str) -> tuple[str, float]:
    """What became of it, and how long the dismount took."""
    kind, way, device = disk
    status = f"/run/holder-{holder}"
    node.check(f"mount {device} /mnt; rm -f {status}; systemd-run --quiet --collect --unit holder-{holder} /root/holder.py {holder} /mnt {status}")
    node.wait("it holds", f"grep -q holds {status}", 30)
    said, took = _dismount(node, device, way)
    lives = node.run(f"systemctl is-active holder-{holder}").rc == 0 and node.check(f"cat {status}") != "ended"
    if said["free"] and lives and holder != "debugger":
        node.wait("it notices", f"grep -q OSError {status}", 20)
    node.run(f"dmsetup resume hung; systemctl kill -s KILL holder-{holder}")
    _check(node, kind, device, not said["free"])
    node.run("dmsetup suspend hung")
    return DETACHED if not said["free"] else LIVES if lives else ENDS, took


@pytest.mark.parametrize("holder", PROCESSES)
def test_a_process_that_holds_it(node, disk, holder, figures):
    kind, way, _ = disk
    what, *outcomes = PROCESSES[holder]
    wanted = outcomes[list(WAYS).index(way)]
    if holder == "ring" and not node.check("uname -r").startswith("6.1."):
        wanted = ENDS  # newer kernels say which file it is
    if holder == "socket" and config.KERNEL == "backports":
        wanted = ENDS  # This kernel hides the files of a queued message from modules.
    for _ in range(TRIES):
        outcome, took = _try_process(node, disk, holder)
        if outcome == wanted:
            break
    _note(kind, way, what, outcome, took, figures)
    assert outcome == wanted
    assert took < WITHIN_S


@pytest.mark.parametrize("thing", THINGS)
def test_a_thing_that_lies_on_it(node, disk, thing, figures):
    kind, way, device = disk
    make, remove = THINGS[thing]
    for _ in range(TRIES):
        node.check(f"set -e; rm -f /run/holder-*; mount {device} /mnt; {make}", timeout=90)
        said, took = _dismount(node, device, way)
        node.run(f"{remove or 'true'}; systemctl kill -s KILL 'holder-*'", timeout=60)
        _check(node, kind, device, not said["free"])
        if said["free"]:
            break
    assert said["free"], said
    if "holder.py" in make and "nfs" not in make:
        assert "pid " in said["text"], f"nobody says which program was ended: {said}"
    _note(kind, way, thing, TAKEN_DOWN, took, figures)
    assert took < WITHIN_S


def test_the_shutdown_keeps_last_saves_and_spares_a_covering_file_system(node, disk):
    kind, way, device = disk
    node.check(f"mount {device} /mnt; rm -f /run/holder-*")
    for holder in "hung", "saver":
        node.check(f"systemd-run --quiet --collect --unit holder-{holder} /root/holder.py {holder} /mnt /run/holder-{holder}")
        node.wait("the file is open", f"grep -q holds /run/holder-{holder}", 30)
    node.check("mount --bind /persist /mnt && systemd-run --quiet --collect --unit holder-cover -p Type=exec -p WorkingDirectory=/mnt sleep 1000")
    said, _ = _dismount(node, device, way)
    node.run("dmsetup resume hung; systemctl kill -s KILL 'holder-*'")
    _check(node, kind, device, True)
    node.run("dmsetup suspend hung")
    assert "is shut down" in said["text"], said
    node.check("echo works >/persist/probe && sync /persist/probe")
    assert node.check(f"mount {device} /mnt && cat /mnt/saved && umount /mnt") == "last save"


def test_nothing_acknowledged_is_lost(node, disk, figures):
    kind, way, device = disk
    node.put("/root/acked.py", config.LAB_DIR / "acked.py", mode=0o755)
    blocks, slowest = 0, 0.0
    for _ in range(REPEAT):
        node.check(f"mount {device} /mnt; rm -rf /run/acked /mnt/*; mkdir /run/acked; systemd-run --quiet --collect --unit holder-fio {FIO}; "
                   "systemd-run --quiet --collect --unit holder-acked sh -c \"trap '' TERM; exec /root/acked.py write /mnt /run/acked\"",
                   timeout=60)  # fmt: skip
        node.wait("it writes", "[ $(cat /run/acked/* | wc -w) = 4 ] && ls /mnt/load*", 60)
        time.sleep(0.5)
        said, took = _dismount(node, device, way)
        assert said["free"], said
        node.run("systemctl kill -s KILL 'holder-*'")
        node.check(f"mount {device} /mnt", timeout=60)
        verified = node.run("/root/acked.py verify /mnt /run/acked", timeout=60)
        assert verified.rc == 0, verified
        blocks, slowest = blocks + int(verified.out.split()[0]), max(slowest, took)
        node.check("umount /mnt")
    _check(node, kind, device, False)
    figures(f"{kind}, {way}: {REPEAT} dismounts under load, {blocks} acknowledged blocks, none lost; the slowest took {slowest:.2f} s")
    assert blocks > 0
