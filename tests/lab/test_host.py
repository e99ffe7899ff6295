"""Under the real systemd and kernel: what programs inherit of the service, and what the status knows of a standby before it is needed."""

from __future__ import annotations

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True}
#: What is done to the standby, what the status says of it, and what mends it. $disk: the kernel's name of the group's.
FAULTS = {
    "mount-point": ("echo 'none /mnt/records tmpfs defaults' >/etc/fstab", "line 1 of /etc/fstab mounts", ": >/etc/fstab"),
    "disk-in-fstab": ("echo $(ls /dev/disk/by-id/wwn-*) /mnt/old ext4 defaults >/etc/fstab", "line 1 of /etc/fstab mounts disk", ": >/etc/fstab"),
    "path": ("echo offline >/sys/block/$disk/device/state", "no path to the disk", "echo running >/sys/block/$disk/device/state"),
    "read-only": ("mount -o bind,ro /var/lib/holdfast /var/lib/holdfast", "read-only file system", "umount -l /var/lib/holdfast"),
    "clock": ("date -s '3 hours' && holdfast db set apps/lab Clock=wrong", "more than a minute apart",
              "date -s '3 hours ago' && holdfast db set apps/lab Clock=right"),
}

UNIT = """[Unit]
Requires=helper.service
[Service]
User=games
Group=audio
EnvironmentFile=/etc/default/shop
EnvironmentFile=-/etc/default/optional
EnvironmentFile=/etc/shop/secret
WorkingDirectory=/opt/shop
ExecStartPre=-/usr/bin/optional
ExecStart=/opt/shop-server 10000
[Install]
WantedBy=multi-user.target
"""
#: The same for that unit, in /etc/systemd/system.
UNIT_FAULTS = {
    "missing": ("mv shop.service /tmp", "does not exist on this node", "mv /tmp/shop.service ."),
    "masked": ("mv shop.service /tmp; ln -s /dev/null shop.service", "is masked", "mv /tmp/shop.service ."),
    "changed": ("sed -i s/10000/20000/ shop.service", "shop.service differs from the owner's", "sed -i s/20000/10000/ shop.service"),
    "drop-in": ("mkdir shop.service.d; echo '[Unit]' >shop.service.d/old.conf", "old.conf, and the owner does not", "rm -r shop.service.d"),
    "environment": ("echo PORT=81 >/etc/default/shop", "/etc/default/shop differs", "echo PORT=80 >/etc/default/shop"),
    "no-environment": ("mv /etc/default/shop /tmp", "/etc/default/shop is missing", "mv /tmp/shop /etc/default"),
    "program": ("mv /opt/shop-server /tmp", "shop-server is not installed", "mv /tmp/shop-server /opt"),
    "directory": ("rmdir /opt/shop", "/opt/shop is missing", "mkdir /opt/shop"),
    "user": ("sed -i s/^games:/other:/ /etc/passwd", "no user 'games'", "sed -i s/^other:/games:/ /etc/passwd"),
    "group": ("sed -i s/^audio:/other:/ /etc/group", "no user group 'audio'", "sed -i s/^other:/audio:/ /etc/group"),
    "required": ("mv helper.service /tmp", "requires helper.service", "mv /tmp/helper.service ."),
    "runs": ("systemctl start shop", "already running", "systemctl stop shop"),
    "enabled": ("systemctl enable shop", "is enabled", "systemctl disable shop"),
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
        drill = standby.run("holdfast group drill records", timeout=90).out
        assert said in drill or fault == "clock", "of two clocks that differ either may be named"
        cluster.wait(said, lambda: said in warnings(cluster), 60)
    finally:
        standby.check(f"disk={disk}; {mend}")


@pytest.fixture(scope="module")
def standby(cluster):
    """Of a group with that unit."""
    for node in cluster.nodes:
        node.put("/etc/systemd/system/shop.service", UNIT)
        node.put("/etc/systemd/system/helper.service", "[Service]\nType=oneshot\nExecStart=/bin/true\n")
        node.check("mkdir -p /opt/shop && cp /bin/sleep /opt/shop-server && echo PORT=80 >/etc/default/shop")
        node.check("mkdir -m 700 /etc/shop && echo PIN=1234 >/etc/shop/secret && chmod 644 /etc/shop/secret")
    owner, other = cluster.nodes
    owner.check("holdfast group create shop PersistentState=0 && holdfast resource create shop --group shop --type systemd-unit Unit=shop && "
                "holdfast --wait 60 group online shop --node node1", timeout=90)
    owner.wait("it tells of its files", "holdfast resource show shop | grep -q /etc/default/shop", 60)
    return other


@pytest.mark.parametrize("fault", UNIT_FAULTS)
def test_the_drill_names_of_a_unit(standby, fault):
    plant, said, mend = UNIT_FAULTS[fault]
    try:
        assert said in standby.run(f"cd /etc/systemd/system; {plant}; holdfast group drill shop", timeout=90).out
    finally:
        standby.check(f"cd /etc/systemd/system; {mend}")


def test_no_checksum_tells_of_a_secret(standby):
    assert "private:/etc/shop/secret" in standby.check("holdfast resource show shop")


def test_files_of_a_unit_may_differ_on_purpose(standby):
    standby.check("holdfast group drill shop", timeout=90)
    standby.check("echo PORT=81 >/etc/default/shop; holdfast resource set shop CompareFiles=0 && holdfast group drill shop", timeout=90)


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
    cluster.wait("the journal tells", lambda: "has found errors in the file system" in owner.journal("-b -u holdfastd -p warning"), 90)


def test_what_others_write_to_the_journal_is_no_history(cluster):
    owner, other = cluster.owner_and_other("records")
    node = cluster.nodes[0]
    node.check(f"holdfast --wait 90 group move --no-hold records {other.name}", timeout=120)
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
