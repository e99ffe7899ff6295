"""Upgrades a cluster from each released package, as docs/guides/upgrade.md describes, while a client writes to a group.

HOLDFAST_RELEASED is the directory of the released packages. The guests have no DKMS, so they run without the kernel module.
"""

from __future__ import annotations

import os
from pathlib import Path

import pytest
from holdfast_lab import config
from holdfast_lab.cluster import Client, LabCluster

#: Release 0.1.0 has only the first unit.
HELPER_UNITS = ("holdfast-dbus.service", "holdfast-metrics.service", "holdfast-alert.service")
#: In seconds. An emulated machine needs most of this time to start the Python service of the group.
MOVE_OUTAGE_MAX = 20
#: In seconds. A shorter gap is a slow emulated machine. A failover takes longer, because the heartbeat timeout is 4 s.
GAP_MAX = 4


@pytest.fixture(scope="module", params=["0.1.0", "0.2.0", "0.3.0"])
def released(request) -> Path:
    if not os.environ.get("HOLDFAST_RELEASED"):
        pytest.skip("HOLDFAST_RELEASED is not set")
    (package,) = Path(os.environ["HOLDFAST_RELEASED"]).glob(f"holdfast_{request.param}*.deb")
    return package


@pytest.fixture(scope="module")
def lab_options(released):
    """Depends on the release, so each release gets new machines."""
    return {"nodes": 2}


def install(node, package: Path) -> None:
    node.put("/root/holdfast.deb", package)
    node.check("DEBIAN_FRONTEND=noninteractive dpkg -i /root/holdfast.deb && rm /root/holdfast.deb", timeout=300)


def test_node_by_node_with_a_running_group(deb, released, lab, tmp_path, figures):
    lab.each(lambda node: install(node, released))
    cluster = LabCluster.ready(lab)
    owner, standby = cluster.owner_and_other("records")
    for unit in HELPER_UNITS[:1 if "0.1.0" in released.name else 2]:
        lab.each(lambda node: node.check(f"systemctl enable --now {unit}", timeout=60))
    if released.name.startswith(("holdfast_0.1.0", "holdfast_0.2.0")):
        assert "/usr/lib/holdfast/holdfast-monitor" in owner.check("cat /etc/holdfast/holdfast.toml")

    def restart(node) -> None:
        node.check("systemctl restart holdfastd", timeout=180)
        cluster.wait_all()
        assert node.check("readlink /proc/$(systemctl show -P MainPID holdfastd)/exe").strip() == "/usr/sbin/holdfastd"

    def service_pid(node) -> str:
        return node.check("pgrep -f '^/usr/bin/python3 .*record_service'")

    # Until the owner restarts, the service must keep its process.
    before = service_pid(owner)
    with Client(cluster, tmp_path / "quiet", figures, f"{released.name}: upgrade of the standby, installation on the owner") as client:
        install(standby, deb)
        restart(standby)
        install(owner, deb)
        client.progress()
    assert service_pid(owner) == before
    assert client.report["longest_outage"] < config.patient(GAP_MAX), client.report

    with Client(cluster, tmp_path / "move", figures, f"{released.name}: restart of the owner, cluster upgrade") as client:
        restart(owner)
        assert cluster.wait_owner(owner) is standby
        client.progress()
        before = service_pid(standby)
        owner.check("holdfast --yes cluster upgrade", timeout=90)
        client.progress()
    assert service_pid(standby) == before
    assert client.report["longest_outage"] < config.patient(MOVE_OUTAGE_MAX), client.report
    assert len([gap for _, gap in client.report["outages"] if gap >= config.patient(GAP_MAX)]) <= 1, client.report
    assert "recovery" not in standby.check("dmesg | grep EXT4-fs"), "the old owner had not unmounted"

    for node in cluster.nodes:
        if "0.1.0" in released.name:
            node.check("systemctl enable --now holdfast-metrics.service", timeout=60)
        for unit in HELPER_UNITS:
            node.wait(f"{unit} runs from libexec", f"readlink /proc/$(systemctl show -P MainPID {unit})/exe | grep ^/usr/libexec/holdfast/")
    standby.check(f"holdfast --wait 90 group move records {owner.name}", timeout=120)
    assert cluster.wait_owner(standby) is owner

    standby.check("dpkg --remove holdfast", timeout=180)
    running = standby.check("systemctl list-units --plain --no-legend --state=active,activating 'holdfast*.service' 'holdfast*.timer'")
    assert [line for line in running.splitlines() if not line.startswith("holdfast-lab")] == []
    assert standby.check("find /etc/systemd/system -name 'holdfast-metrics*' -o -name 'holdfast-dbus*'") == ""
