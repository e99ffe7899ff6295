"""The write gate of holdfast.ko on a real kernel: writes pass, wait, and fail when they must, and never otherwise.

HOLDFAST_LAB_REPEAT=N: the module and gates come and go N times ten times.
"""

from __future__ import annotations

import json
import os

import pytest
from holdfast_lab import config, kernel_module
from holdfast_lab.config import wait_for
from holdfast_lab.lab import lost_memory

LAB = {"nodes": 1, "nets": ("san",), "luns": (64, 384, 64)}
TIMES = 10 * int(os.environ.get("HOLDFAST_LAB_REPEAT", "1").split(",")[0])


@pytest.fixture(scope="module")
def node(lab):
    node = lab.nodes[0]
    kernel_module.load(node)
    node.put("/root/grant.py", config.LAB_DIR / "grant.py", mode=0o755)
    return node


class Grant:
    """A process in the guest that holds a descriptor, and gates that follow it."""

    count = 0

    def __init__(self, node, disk: str) -> None:
        Grant.count += 1
        self.node, self.disk, self.number = node, disk, Grant.count
        self.socket = f"/run/grant{self.number}"
        node.check(f"systemd-run --unit grant{self.number} /root/grant.py serve {self.socket}")
        wait_for("the grant", lambda: node.run(f"test -S {self.socket}").rc == 0, 20)
        self.token = self.ask("token")

    def ask(self, words: str) -> str:
        return self.node.check(f"/root/grant.py ask {self.socket} {words}").strip()

    def status(self) -> dict:
        return json.loads(self.ask("status"))

    def gate(self, name: str = "") -> str:
        name = name or f"gate{self.number}"
        sectors = self.node.check(f"blockdev --getsz {self.disk}").strip()
        line = f"0 {sectors} holdfast-gate {self.disk} 0 {self.token} {self.number}"
        self.node.check(f"dmsetup create {name} --table '{line}'")
        return f"/dev/mapper/{name}"

    def die(self) -> None:
        self.node.check(f"systemctl kill -s KILL grant{self.number}")


@pytest.fixture
def grant(lab, node):
    # A storage machine that gets no processor for some seconds is not what is tested here.
    disk = lab.attach_data(replacement_timeout=120)["node1"][1]
    made = Grant(node, disk)
    yield made
    node.run("systemctl kill -s KILL 'holder-*'; umount -l /mnt; dmsetup ls --target holdfast-gate | cut -f1 | xargs -r -n1 dmsetup remove -f --retry; "
             "systemctl stop 'grant*'", timeout=60)


WRITE = "dd if=/dev/zero of={gate} bs=4096 count=1 seek={at} oflag=direct status=none"


def test_builds_for_the_newer_kernel():
    assert kernel_module.build(kernel_module.newest(kernel_module.NEWER_KERNEL))


@pytest.mark.parametrize("suite", kernel_module.SUITES)
def test_builds_for_the_newest_kernel_of(suite, figures):
    figures(f"the newest kernel of {suite} is {kernel_module.build_for_suite(suite)}")


def test_writes_pass_wait_and_go_on(node, grant):
    assert grant.status()["state"] == "held"  # until somebody says otherwise
    assert grant.ask("renew 60000 90000") == "ok"
    gate = grant.gate()
    node.check(WRITE.format(gate=gate, at=1))
    assert grant.ask("renew 0 60000") == "ok"
    node.check(f"systemd-run --unit writer{grant.number} sh -c '{WRITE.format(gate=gate, at=2)} && touch /run/written'")
    wait_for("the write waits", lambda: grant.status()["waiting"] >= 1, 20)
    node.check(f"dd if={gate} of=/dev/null bs=4096 count=1 iflag=direct status=none")  # reading goes on
    assert "held" in node.check(f"dmsetup status {gate}")
    assert node.run("test -e /run/written").rc != 0
    assert grant.ask("renew 60000 90000") == "ok"
    node.wait("the write goes on", "test -e /run/written", 20)
    assert grant.status() | {"open_until": 0, "close_at": 0} == {
        "state": "open", "gates": 1, "open_until": 0, "close_at": 0, "held": 1, "refused": 0, "waiting": 0}  # fmt: skip
    node.check(f"dmsetup message {gate} 0 drain 1000")


def start(node, name, command):
    """Runs a command in the background. /run/NAME.status gets its exit status."""
    node.put(f"/run/{name}.sh", f"{command}\necho $? >/run/{name}.status\n")
    node.check(f"rm -f /run/{name}.status; systemd-run --quiet --collect --unit holder-{name} sh /run/{name}.sh")


def exit_status(node, name):
    return int(node.wait(f"{name} has finished", f"grep . /run/{name}.status", 60))


FIO = "fio --name=load --direct=1 --rw=write --invalidate=0 --thread"


def test_a_held_gate_only_delays_io_uring_and_sg_io(lab, node, grant):
    assert grant.ask("renew 0 900000") == "ok"
    gate = grant.gate()
    node.check(f"echo 64 >/sys/block/{grant.disk[5:]}/queue/max_sectors_kb; yes marker | head -c 512 >/run/sector")  # the disk must split writes
    start(node, "scsi", f"sg_raw -s 512 -i /run/sector {gate} 2a 00 00 00 00 00 00 00 01 00")  # WRITE(10) of sector 0
    start(node, "ring", f"{FIO} --filename={gate} --ioengine=io_uring --bs=256k --iodepth=8 --offset=100m --size=2m")
    node.wait("the SCSI command waits", "grep -q dm_blk_ioctl /proc/$(pidof sg_raw)/stack", 60)
    wait_for("the writes wait", lambda: grant.status()["waiting"] >= 8, 60)
    assert node.run(f"blkid -p {gate}", timeout=20).rc in (0, 2), "a reader must not wait"
    with open(lab.storage.lun_image(1), "rb") as lun:
        assert os.pread(lun.fileno(), 6, 0) != b"marker"
        assert grant.ask("renew 600000 900000") == "ok"
        assert (exit_status(node, "scsi"), exit_status(node, "ring")) == (0, 0)
        assert os.pread(lun.fileno(), 6, 0) == b"marker"


def test_a_stalled_disk_does_not_delay_another_gate(lab, node, grant):
    assert grant.ask("renew 0 900000") == "ok"
    healthy = grant.gate()
    grant.disk = lab.attach_data(replacement_timeout=120)["node1"][2]
    stalled = grant.gate("stalled")
    node.check(f"udevadm settle; cd /sys/block/{grant.disk[5:]}/queue && echo mq-deadline >scheduler && echo 4 >nr_requests && echo 2 >nomerges")
    start(node, "burst", f"{FIO} --filename={stalled} --ioengine=libaio --bs=4k --iodepth=512 --size=2m")
    wait_for("the burst waits", lambda: grant.status()["waiting"] >= 512, 60)
    start(node, "single", WRITE.format(gate=healthy, at=1))
    wait_for("the single write waits behind the burst", lambda: grant.status()["waiting"] >= 513, 60)
    lab.storage.throttle(2, 1)
    try:
        assert grant.ask("renew 600000 900000") == "ok"
        assert exit_status(node, "single") == 0
        assert grant.status()["waiting"] > 0
        node.check("dmsetup message stalled 0 close")
        wait_for("the rest of the burst fails", lambda: grant.status()["waiting"] == 0, 20)
    finally:
        lab.storage.throttle(2, 0)
    assert exit_status(node, "burst") != 0


def test_a_failed_read_ahead_drops_no_half(lab, node, grant):
    """A suspended device, such as a multipath map that gets a new path, fails every read-ahead. MD passes them on since Linux 6.12."""
    assert grant.ask("renew 600000 900000") == "ok"
    disk, halves = grant.disk, []
    for number, name in enumerate("ab"):
        node.check(f"dmsetup create path-{name} --table '0 65536 linear {disk} {65536 * number}'")
        grant.disk = f"/dev/mapper/path-{name}"
        halves.append(grant.gate(name))
    node.check(f"yes | mdadm --create /dev/md0 --run --level=1 --raid-devices=2 --bitmap=none --assume-clean {' '.join(halves)}", timeout=60)
    node.check("dmsetup create mirror --table '0 32768 holdfast-mirror /dev/md0 60000' && udevadm settle", timeout=60)
    try:
        numbers = [node.check(f"dmsetup info -c --noheadings -o major,minor {half}").strip() for half in halves]
        node.check(f"dmsetup message mirror 0 watch {numbers[0]} 0 {numbers[1]} 0")
        read_ahead = ("import os, sys; os.posix_fadvise(os.open(sys.argv[1], os.O_RDONLY), 1 << 20, 1 << 20, os.POSIX_FADV_WILLNEED); "
                      "os.system('dmsetup resume --noudevsync path-a path-b')")
        for device in "/dev/mapper/mirror", *halves:
            node.check("dmsetup suspend --noflush --nolockfs path-a path-b")
            node.check(["python3", "-c", read_ahead, device])
            assert node.check("dmsetup status mirror").split()[3] == "open", device
        node.check(WRITE.format(gate="/dev/mapper/mirror", at=1))
        node.check(f"dmsetup message a 0 close; ! dd if={halves[0]} of=/dev/null bs=4096 count=1 iflag=direct")
        assert node.check("dmsetup status mirror").split()[3] == "held", "an ordinary read must still count"
    finally:
        node.check("dmsetup resume path-a path-b; dmsetup message mirror 0 close; dmsetup remove --retry mirror; mdadm --stop /dev/md0; "
                   f"dmsetup remove --retry a b path-a path-b; dd if=/dev/zero of={disk} bs=4k count=2 oflag=direct", timeout=60)


def test_a_bridge_gets_no_panic_notification(node, grant):
    if node.run("modprobe -a bridge 8021q").rc != 0:
        pytest.skip("this kernel has no bridges or VLANs")
    node.check("ip link add bridge0 up type bridge && ip link add vlan0 link bridge0 up type vlan id 5")
    assert [grant.ask(f"gasp {name}") for name in ("bridge0", "vlan0", "san")] == ["Operation not supported"] * 2 + ["ok"]
    node.check("ip link del bridge0")


def test_closed_is_for_good(node, grant):
    assert grant.ask("renew 60000 90000") == "ok"
    gate = grant.gate()
    node.check(f"mkfs.ext4 -q -F {gate} && mount {gate} /mnt && echo before >/mnt/file && sync -f /mnt")
    assert grant.ask("renew 0 300") == "ok"
    wait_for("the end", lambda: grant.status()["state"] == "closed", 20)
    assert node.run(WRITE.format(gate=gate, at=9)).rc != 0
    assert grant.ask("renew 60000 90000") == "Stale file handle"
    assert node.run("echo after >/mnt/file && sync -f /mnt").rc != 0
    assert node.run(f"dd if={gate} of=/dev/null bs=4096 count=1 iflag=direct status=none").rc != 0
    assert grant.status()["refused"] >= 3
    # The same disk under a new grant: what was written before is there, what came after is not.
    node.check("umount -l /mnt")
    after = Grant(node, grant.disk)
    assert after.ask("renew 60000 90000") == "ok"
    node.check(f"mount {after.gate()} /mnt")
    assert node.check("cat /mnt/file").strip() == "before"


def test_death_of_the_holder_holds_then_closes(node, grant):
    assert grant.ask("renew 60000 3000") != "ok"  # it would close before it is held
    slow = int(config.patient(1))  # a kernel that watches itself needs longer for the steps in between
    assert grant.ask(f"renew {10000 * slow} {12000 * slow}") == "ok"
    gate = grant.gate()
    node.check(WRITE.format(gate=gate, at=1))
    grant.die()
    assert node.run(WRITE.format(gate=gate, at=2), timeout=30 * slow).rc != 0  # waits, then fails
    assert "closed" in node.check(f"dmsetup status {gate}")


HOLDERS = {  # what each says when its files are gone
    "write": "OSError 5", "direct": "OSError 5", "threads": "OSError 5", "directory": "OSError 5", "lock": "OSError 5",
    "fifo": "OSError 5", "mapping": None,
}  # fmt: skip


def test_a_file_system_is_taken_from_those_who_hold_it(node, grant):
    slow = int(config.patient(1))  # or the gate holds what the test waits for
    assert grant.ask(f"renew {600000 * slow} {900000 * slow}") == "ok"
    gate = grant.gate()
    node.put("/root/holder.py", config.LAB_DIR / "holder.py", mode=0o755)
    node.check(f"mkfs.xfs -f -q {gate} && mount {gate} /mnt", timeout=60)
    for name in HOLDERS:
        # Most holders never sleep. In one slice, they leave half of the processor to the commands below.
        run = f"systemd-run --quiet --collect --slice holders --unit holder-{name}"
        node.check(f"rm -f /run/holder-{name}; {run} /root/holder.py {name} /mnt /run/holder-{name}")
    for name in HOLDERS:
        node.wait(f"{name} holds", f"grep -q holds /run/holder-{name}", 30)
    assert node.run("umount /mnt").rc != 0
    for name in HOLDERS:
        pid = node.check(f"systemctl show -p MainPID --value holder-{name}").strip()
        taken = json.loads(grant.ask(f"take {pid} /mnt"))
        assert "error" not in taken and taken["left"] == 0, (name, taken)
        assert taken["descriptors"] + taken["mappings"] + taken["directories"] >= 1, (name, taken)
    node.check("umount /mnt")
    for name, said in HOLDERS.items():
        if said:
            node.wait(f"{name} says {said}", f"grep -qx '{said}' /run/holder-{name}", 20)
            node.check(f"systemctl is-active holder-{name}")
    node.check(f"xfs_repair -n {gate}", timeout=60)


def test_many_mappings_are_revoked_in_slices(node, grant):
    node.put("/root/holder.py", config.LAB_DIR / "holder.py", mode=0o755)
    node.check("mount -t tmpfs none /mnt && systemd-run --quiet --collect --unit holder-maps /root/holder.py many-mappings /mnt /run/maps")
    node.wait("the file is mapped", "grep -q holds /run/maps", 120)
    pid = node.check("systemctl show -P MainPID holder-maps").strip()
    node.check(f"kill -STOP {pid}")
    node.wait("the process has stopped", f"grep -q stopped /proc/{pid}/status", 20)
    first, rest = (json.loads(grant.ask(f"take {pid} /mnt {limit_ms}"))["mappings"] for limit_ms in (1, int(config.patient(25000))))
    assert rest > 0 and first + rest == 20000
    node.wait("the file system is free", "umount /mnt", 20)


LOAD = "while dd if=/dev/urandom of={gate} bs=64k count=500 oflag=direct status=none; do :; done"
# A kernel that watches itself keeps what was freed for a while, to catch a late use; it names what is lost instead.
GROWTH_MAX = 64 << 10 if config.KERNEL == "debug" else 1024
KILOBYTES = "sync; echo 3 >/proc/sys/vm/drop_caches; awk '/^(SUnreclaim|Percpu|VmallocUsed|KernelStack)/ {s += $2} END {print s}' /proc/meminfo"


def test_gates_come_and_go_under_load(node, grant, figures):
    assert grant.ask("renew 3600000 7200000") == "ok"
    gate = grant.gate()
    table = node.check(f"dmsetup table --showkeys {gate}").strip()
    node.check(f"systemd-run --quiet --collect --unit load sh -c '{LOAD.format(gate=gate)}'")
    again = f"dmsetup create --noudevsync again --table '{table}' && dmsetup remove --noudevsync --retry again"
    node.check(f"for i in $(seq 10); do {again} || exit 1; done", timeout=60)
    before = int(node.check(KILOBYTES))
    node.check(f"for i in $(seq {TIMES}); do {again} || exit 1; done", timeout=60 + TIMES)
    grown = int(node.check(KILOBYTES)) - before
    node.check("systemctl is-active load && systemctl stop load")
    assert not lost_memory(node)
    figures(f"{TIMES} gates made and removed beside one under load: the kernel needs {grown} kB more")
    assert grown < GROWTH_MAX


def test_loads_and_unloads_without_a_trace(node, figures):
    node.check("rmmod holdfast && insmod /root/holdfast.ko")
    before = int(node.check(KILOBYTES))
    node.check(f"for i in $(seq {TIMES}); do rmmod holdfast && insmod /root/holdfast.ko || exit 1; done", timeout=60 + TIMES)
    grown = int(node.check(KILOBYTES)) - before
    figures(f"loaded and unloaded {TIMES} times: the kernel needs {grown} kB more")
    assert grown < GROWTH_MAX
    assert not lost_memory(node)
    bad = node.run("dmesg | grep -E 'BUG|WARNING|Oops|possible recursive|refcount|leak' | grep -v 'leak detector initialized'").out
    assert bad == ""
