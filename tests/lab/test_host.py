"""Under the real systemd and kernel: what programs inherit of the service, and what the status knows of a standby before it is needed."""

from __future__ import annotations

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True}
pytestmark = pytest.mark.services
#: What is done to the standby, what the status says of it, and what mends it. $disk: the kernel's name of the group's.
FAULTS = {
    "mount-point": ("echo 'none /mnt/records tmpfs defaults' >/etc/fstab", "line 1 of /etc/fstab mounts something", ": >/etc/fstab"),
    "disk-in-fstab": ("echo $(ls /dev/disk/by-id/wwn-*) /mnt/old ext4 defaults >/etc/fstab", "line 1 of /etc/fstab mounts disk", ": >/etc/fstab"),
    "path": ("echo offline >/sys/block/$disk/device/state", "no path leads to the disk", "echo running >/sys/block/$disk/device/state"),
    "read-only": ("mount -o bind,ro /var/lib/holdfast /var/lib/holdfast", "file system that is read-only", "umount -l /var/lib/holdfast"),
    "clock": ("date -s '3 hours' && holdfast db set apps/lab Clock=wrong", "more than a minute apart",
              "date -s '3 hours ago' && holdfast db set apps/lab Clock=right"),
}


@pytest.fixture(scope="module")
def cluster(lab):
    return LabCluster.ready(lab)


def warnings(cluster) -> str:
    return " ".join(cluster.status(cluster.nodes[0])["warnings"])


@pytest.mark.parametrize("fault", FAULTS)
def test_the_status_warns_of(cluster, fault):
    plant, said, mend = FAULTS[fault]
    _, standby = cluster.owner_and_other("records")
    disk = standby.data_disks([1])[1].removeprefix("/dev/")
    assert said not in warnings(cluster)
    standby.check(f"disk={disk}; {plant}")
    try:
        standby.run("holdfast group drill records", timeout=90)  # or it would look within five minutes
        cluster.wait(said, lambda: said in warnings(cluster), 60)
    finally:
        standby.check(f"disk={disk}; {mend}")


def test_a_program_gets_nothing_that_is_for_the_service(cluster):
    node = cluster.nodes[0]
    node.put("/usr/local/bin/look", "#!/bin/sh\n(env; prlimit --raw -o RESOURCE,HARD; setarch -R echo unfiltered; echo end) >/tmp/seen\nexec sleep 1000\n",
             mode=0o755)
    node.check("holdfast group create look PersistentState=0 && holdfast resource create look --group look --type generic-program User=nobody "
               "CommandLine=/usr/local/bin/look && holdfast --wait 60 group online look --node node1", timeout=90)
    node.wait("it has looked", "grep -qx end /tmp/seen")
    seen = node.check("cat /tmp/seen")
    assert {"HOME=/nonexistent", "USER=nobody", "RTPRIO 0", f"MEMLOCK {8 << 20}", "unfiltered"} <= set(seen.splitlines()), seen
    assert "_DIRECTORY=" not in seen and "NOTIFY_SOCKET" not in seen


def test_errors_that_ext4_goes_on_with_are_told(cluster):
    owner, _ = cluster.owner_and_other("records")
    owner.check("echo test >/sys/fs/ext4/$(basename $(findmnt -no SOURCE /mnt/records))/trigger_fs_error")
    cluster.wait("the journal tells", lambda: "has found errors in the file system" in owner.journal("-b -u holdfastd"), 90)


def test_what_others_write_to_the_journal_is_no_history(cluster):
    owner, other = cluster.owner_and_other("records")
    node = cluster.nodes[0]
    node.check(f"holdfast --wait 90 group move records {other.name}", timeout=120)
    # The same entries once more, of another group.
    node.check("journalctl -b -t holdfastd HOLDFAST_KIND=GROUP_OWNER -n 1 -o export | grep -aE '^(MESSAGE|SYSLOG_I|HOLDFAST)[A-Z_]*=' | "
               "sed s/records/forged/g | runuser -u nobody -- logger --journald && journalctl --sync && journalctl -q HOLDFAST_OBJECT=forged | grep .")
    told = node.check("holdfast postmortem --json", timeout=60)
    assert "records" in told and "forged" not in told


def test_a_watchdog_that_cannot_be_disarmed_is_named(cluster):
    node = cluster.nodes[1]
    node.check("""modprobe softdog nowayout=1 && sed -i 's,^device = ""$,device = "/dev/watchdog",' /etc/holdfast/holdfast.toml && """
               "systemctl restart holdfastd", timeout=120)
    cluster.wait("the status says so", lambda: "disarmed" in warnings(cluster), 60)
