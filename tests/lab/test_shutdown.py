"""A node is shut down while it runs all kinds of units: each has moved before anything ends that it needs, whatever it is ordered after.

HOLDFAST_LAB_REPEAT=N: so many shutdowns, of either node in turn.
"""

from __future__ import annotations

import os
import re
import time
from pathlib import Path

import pytest
from holdfast_lab.cluster import LabCluster
from test_containers import PODMAN

LAB = {"nodes": 2, "product": True, "node_memory": 768}
SHUTDOWNS = int(os.environ.get("HOLDFAST_LAB_REPEAT", "2"))
SLEEP = "/bin/sleep infinity"
#: Says at the end of a unit whether what it needs is there.
STILL = """#!/bin/sh
for unit; do echo "at the end $unit is $(systemctl is-active "$unit")"; done
"""
#: An iSCSI target of the kernel's, without a LUN.
TARGET = """#!/bin/sh
set -e
base=/sys/kernel/config/target/iscsi iqn=$base/iqn.2026-01.lab:of-the-cluster
case $1 in
  start)
    modprobe -a target_core_mod iscsi_target_mod
    mountpoint -q /sys/kernel/config || mount -t configfs none /sys/kernel/config
    mkdir -p $iqn/tpgt_1/np/0.0.0.0:3261
    echo 1 >$iqn/tpgt_1/enable ;;
  stop)
    echo 0 >$iqn/tpgt_1/enable
    rmdir $iqn/tpgt_1/np/0.0.0.0:3261 $iqn/tpgt_1 $iqn ;;
esac
"""
TINY = "/srv/tiny"
#: What the resource's unit is called, and its files.
KINDS = {
    "late": ("late", {"late.service": f"[Unit]\nAfter=multi-user.target\n[Service]\nExecStart={SLEEP}\n"}),
    "early": ("early", {"early.service": f"[Unit]\nBefore=nfs-server.service\n[Service]\nExecStart={SLEEP}\n"}),
    "once": ("once", {"once.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/touch /run/once\nExecStop=/bin/rm /run/once\n"}),
    "forks": ("forks", {"forks.service": "[Service]\nType=forking\nExecStart=/bin/sh -c '/bin/sleep 1000000 & :'\n"}),
    "alias": ("nickname", {"proper.service": f"[Service]\nExecStart={SLEEP}\n[Install]\nAlias=nickname.service\n"}),
    "template": ("pair@one", {"pair@.service": f"[Unit]\nDescription=%i\n[Service]\nExecStart={SLEEP}\n"}),
    "socket": ("heard", {"heard.socket": "[Socket]\nListenStream=/run/heard\n", "heard.service":
                         f"[Unit]\nRequires=heard.socket\nAfter=heard.socket\n[Service]\nExecStart={SLEEP}\nExecStop=/usr/local/bin/still heard.socket\n"}),
    "mount": ("mounted", {"srv-own.mount": "[Mount]\nWhat=none\nWhere=/srv/own\nType=tmpfs\n", "mounted.service":
                          f"[Unit]\nRequiresMountsFor=/srv/own\n[Service]\nExecStart={SLEEP}\nExecStop=/usr/local/bin/still srv-own.mount\n"}),
    "container": ("boxed", {"boxed.service": "[Service]\nExecStart=/usr/bin/podman run --rm --network none --name boxed "
                            f"--rootfs {TINY} /bin/busybox sleep 1000000\nExecStop=/usr/bin/podman stop -t 1 boxed\n"}),
    "nfs": ("served", {"served.service": f"[Unit]\nAfter=nfs-server.service\n[Service]\nExecStart={SLEEP}\n"
                       "ExecStop=/usr/local/bin/still nfs-server.service\n"}),
    "agent": ("leaning", {"leaning.service": f"[Service]\nExecStart={SLEEP}\nExecStop=/usr/local/bin/still leaned-on.service\n",
                          "leaned-on.service": f"[Unit]\nBefore=resource-agents-deps.target\n[Service]\nExecStart={SLEEP}\n"}),
    "target": ("target-of-ours", {"target-of-ours.service": "[Service]\nType=oneshot\nRemainAfterExit=yes\n"
                                  "ExecStart=/usr/local/bin/iscsi-target start\nExecStop=/usr/local/bin/iscsi-target stop\n"}),
}  # fmt: skip
NFS = ("nfs-server.service", "nfs-mountd.service", "nfs-idmapd.service", "nfsdcld.service", "rpcbind.service", "rpcbind.socket",
       "rpc-statd.service", "run-rpc_pipefs.mount")  # fmt: skip
#: The alias, and links in place of the masks of the lab.
LINKS = {"usr/lib/systemd/system/nickname.service": "proper.service"} | {f"etc/systemd/system/{unit}": f"/lib/systemd/system/{unit}" for unit in NFS}
NEEDED = "nfs-server leaned-on"


@pytest.fixture(scope="module")
def cluster(lab):
    def put(node) -> None:
        node.put("/usr/local/bin/still", STILL, mode=0o755, persist=True)
        node.put("/usr/local/bin/iscsi-target", TARGET, mode=0o755, persist=True)
        node.put("/etc/containers/storage.conf", PODMAN, persist=True)
        node.put(f"{TINY}/bin/busybox", Path("/bin/busybox"), mode=0o755, persist=True)
        for _, files in KINDS.values():
            for name, text in files.items():
                node.put(f"/lib/systemd/system/{name}", text, persist=True)
        # The lab's 20 s are too few for all of them at once on an emulated processor.
        node.put("/etc/systemd/system/service.d/patience.conf", "[Service]\nTimeoutStopSec=120\n", persist=True)
        # Persistent as well: a daemon-reload after each boot would take longer than the shutdown.
        node.check(" && ".join(f"ln -sf {to} {root}/{link}" for link, to in LINKS.items() for root in ("", "/persist/overlay")), timeout=60)
        node.check(f"sync -f /persist && systemctl daemon-reload && systemctl start {NEEDED}", timeout=120)

    lab.each(put)
    made = LabCluster.formed(lab)
    first = made.nodes[0]
    for kind, (unit, _) in KINDS.items():
        first.check(f"holdfast group create {kind} PersistentState=0 && "
                    f"holdfast resource create {kind} --group {kind} --type systemd-unit Unit={unit}", timeout=120)
    first.check(f"for group in {' '.join(KINDS)}; do holdfast --wait 180 group online $group --node {first.name} || exit 1; done", timeout=400)
    return made


def test_each_has_moved_before_what_it_needs_ends(cluster, figures):
    owner, other = cluster.nodes

    def moved() -> bool:
        return {(group["owner"], group["state_text"]) for group in cluster.status(other)["groups"]} == {(other.name, "Online")}

    for number in range(SHUTDOWNS):
        assert {group["owner"] for group in cluster.status(other)["groups"]} == {owner.name}, "they failed over before the shutdown"
        boot = owner.boot_id()
        begun = time.monotonic()
        owner.quietly("systemctl reboot")
        cluster.wait("the other node has them all", moved, 300)
        took = time.monotonic() - begun
        owner.wait_reboot(boot)
        _, asked, end = owner.journal("-b -1").rpartition("stopping: holdfastd was asked to stop")
        assert "by force" not in end, end
        assert asked, "the service was not stopped in an orderly way"
        for kind in KINDS:
            assert re.findall(rf"RESOURCE_STATE {kind}: (\w+)", end) == ["Offline"], (kind, end)
        while_it_ran = end.rpartition("left the cluster")[0]
        assert while_it_ran and not re.search(r"Stopp\w+ (dbus|nfs-server|target network)", while_it_ran), end
        needed = dict(re.findall(r"at the end (\S+) is (\w+)", end))
        units = ("heard.socket", "srv-own.mount", "nfs-server.service", "leaned-on.service")
        assert needed == dict.fromkeys(units, "active"), needed
        figures(f"shutdown {number + 1}/{SHUTDOWNS}: {len(KINDS)} groups have moved after {took:.0f} s")
        owner.check(f"systemctl start {NEEDED}", timeout=120)
        cluster.wait_all()
        owner, other = other, owner


def test_no_unit_fails_when_the_service_has_ended_before(cluster):
    owner = cluster.lab.machine(cluster.status(cluster.nodes[0])["groups"][0]["owner"])
    owner.check("systemctl is-active holdfast-shutdown.service && systemctl stop holdfastd", timeout=300)
    owner.reboot()
    said = owner.journal("-b -1 -u holdfast-shutdown.service")
    assert "holdfast-shutdown.service: Deactivated successfully" in said, said
