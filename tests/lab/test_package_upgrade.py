"""Upgrades a cluster from each released package, with the commands of docs/guides/upgrade.md, while a client writes to a group.

HOLDFAST_RELEASED is the directory of the released packages. DKMS takes minutes under emulation, so the host builds
the kernel module from the sources in each package.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest
from holdfast_lab import config, kernel_module
from holdfast_lab.cluster import Client, LabCluster
from manual import Reader, inline_commands

STEPS = inline_commands("upgrade.md", "Upgrade Holdfast")
#: Release 0.1.0 has only the first unit.
HELPER_UNITS = ("holdfast-dbus.service", "holdfast-metrics.service", "holdfast-alert.service")
#: In seconds. An emulated machine needs most of this time to start the Python service of the group.
MOVE_OUTAGE_MAX = 20
#: In seconds. A shorter gap is a slow emulated machine. A failover takes longer, because the heartbeat timeout is 4 s.
GAP_MAX = 4


@pytest.fixture(scope="module", params=["0.1.0", "0.2.0", "0.3.0", "0.4.0"])
def released(request) -> Path:
    if not os.environ.get("HOLDFAST_RELEASED"):
        pytest.skip("HOLDFAST_RELEASED is not set")
    (package,) = Path(os.environ["HOLDFAST_RELEASED"]).glob(f"holdfast_{request.param}*.deb")
    return package


@pytest.fixture(scope="module")
def lab_options(released):
    """Depends on the release, so each release gets new machines."""
    return {"nodes": 2}


def module_of(node, package: Path) -> bytes:
    return kernel_module.build_packaged(node.images.kernel_version, package)


def put_module(node, package: Path) -> None:
    node.put(f"/usr/lib/modules/{node.images.kernel_version}/updates/holdfast.ko", module_of(node, package))


def runs_module_of(node, package: Path) -> bool:
    """The module has no version, so this compares its build id."""
    return bytes.fromhex(node.check("od -An -v -tx1 /sys/module/holdfast/notes/.note.gnu.build-id")) in module_of(node, package)


def has_open_gate(node) -> bool:
    return " open " in node.check("dmsetup status --target holdfast-gate")


def install_release(node, package: Path) -> None:
    node.put("/root/holdfast.deb", package)
    node.check("DEBIAN_FRONTEND=noninteractive dpkg -i /root/holdfast.deb && rm /root/holdfast.deb", timeout=300)
    put_module(node, package)
    node.check("depmod", timeout=600)
    node.put("/etc/dpkg/dpkg.cfg.d/news", "path-include=/usr/share/doc/*/NEWS.gz\n")  # The image excludes all documentation.


def install_upgrade(cluster, node, package: Path) -> None:
    """Follows steps 1 to 3."""
    node.check(STEPS[1], timeout=60)
    assert {listed["state_text"] for listed in cluster.status(node)["nodes"]} == {"Up"}
    node.put(f"/root/{package.name}", package)
    # Until the next release gets its number, the new package has the version of the latest release.
    is_same_version = node.check("dpkg-query -W -f '${Version}' holdfast").strip() == config.tool("dpkg-deb", "-f", package, "Version").strip()
    Reader(cluster.lab).apt(node, re.sub(r"[^/ ]+\.deb", package.name, STEPS[2]) + " --reinstall" * is_same_version)
    put_module(node, package)
    # The new module may have new dependencies. Loading them is much cheaper than another depmod.
    node.check(f"rm /root/{package.name} && modprobe -a $(modinfo -F depends holdfast | tr , ' ')", timeout=60)
    node.check("test -e /var/lib/holdfast/uses-kernel-module")  # The status needs this record if the next boot lacks the module.
    assert "Upgrade notes" in node.check(STEPS[3].replace("zless", "zcat"))  # The guests have no pager.


def activate_upgrade(cluster, node, package: Path) -> None:
    """Follows steps 4 to 8. Steps 7 and 9 do not apply, because this cluster has no file witnesses."""
    version = config.tool("dpkg-deb", "-f", package, "Version").strip()
    for number in (4, 5, 6):
        node.check(STEPS[number], timeout=180)
    cluster.wait_all()
    Reader(cluster.lab).step(node, STEPS[8].replace("NODE", node.name), ["...Up...", f"...{version}..."])
    assert cluster.status(node)["software"].split()[0] == version
    assert node.check("readlink /proc/$(systemctl show -P MainPID holdfastd)/exe").strip() == "/usr/sbin/holdfastd"
    assert runs_module_of(node, package)


def test_the_guide_has_the_steps_that_this_file_follows():
    programs = ["holdfast", "apt", "zless", "systemctl", "rmmod", "systemctl", "systemctl", "holdfast", None, "holdfast"]
    assert [command and command.split()[0] for command in STEPS.values()] == programs


def test_node_by_node_with_a_running_group(deb, released, lab, tmp_path, figures):
    for package in (released, deb):  # Later, the compiler would delay the heartbeats.
        module_of(lab.nodes[0], package)
    lab.each(lambda node: install_release(node, released))
    cluster = LabCluster.ready(lab)
    owner, standby = cluster.owner_and_other("records")
    for unit in HELPER_UNITS[:1 if "0.1.0" in released.name else 2]:
        lab.each(lambda node: node.check(f"systemctl enable --now {unit}", timeout=60))
    if released.name.startswith(("holdfast_0.1.0", "holdfast_0.2.0")):
        assert "/usr/lib/holdfast/holdfast-monitor" in owner.check("cat /etc/holdfast/holdfast.toml")

    def service_pid(node) -> str:
        return node.check("pgrep -f '^/usr/bin/python3 .*record_service'")

    # Until the owner restarts, the service must keep its process.
    before = service_pid(owner)
    with Client(cluster, tmp_path / "quiet", figures, f"{released.name}: upgrade of the standby, installation on the owner") as client:
        install_upgrade(cluster, standby, deb)
        activate_upgrade(cluster, standby, deb)
        install_upgrade(cluster, owner, deb)
        client.progress()
    assert service_pid(owner) == before
    assert runs_module_of(owner, released) and has_open_gate(owner)
    old_level = cluster.status(standby)["functional_level"]
    assert client.report["longest_outage"] < config.patient(GAP_MAX), client.report

    with Client(cluster, tmp_path / "move", figures, f"{released.name}: restart of the owner, cluster upgrade") as client:
        activate_upgrade(cluster, owner, deb)
        assert cluster.wait_owner(owner) is standby
        client.progress()
        before = service_pid(standby)
        assert cluster.status(owner)["functional_level"] == old_level
        owner.check(f"{STEPS[10]} --yes", timeout=90)
        client.progress()
    assert service_pid(standby) == before and has_open_gate(standby)
    assert cluster.status(standby)["functional_level"] > old_level
    assert client.report["longest_outage"] < config.patient(MOVE_OUTAGE_MAX), client.report
    assert len([gap for _, gap in client.report["outages"] if gap >= config.patient(GAP_MAX)]) <= 1, client.report
    assert "recovery" not in standby.check("dmesg | grep EXT4-fs"), "the old owner had not unmounted"

    for node in cluster.nodes:
        if "0.1.0" in released.name:
            node.check("systemctl enable --now holdfast-metrics.service", timeout=60)
        for unit in HELPER_UNITS:
            node.wait(f"{unit} runs from libexec", f"readlink /proc/$(systemctl show -P MainPID {unit})/exe | grep ^/usr/libexec/holdfast/")
    standby.check(f"holdfast --wait 90 group move --no-hold records {owner.name}", timeout=120)
    assert cluster.wait_owner(standby) is owner and has_open_gate(owner)

    standby.check("dpkg --remove holdfast", timeout=180)
    running = standby.check("systemctl list-units --plain --no-legend --state=active,activating 'holdfast*.service' 'holdfast*.timer'")
    assert [line for line in running.splitlines() if not line.startswith("holdfast-lab")] == []
    assert standby.check("find /etc/systemd/system -name 'holdfast-metrics*' -o -name 'holdfast-dbus*'") == ""
