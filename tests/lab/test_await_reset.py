"""A group with AwaitReset waits until the kernel's software watchdog has reset its old owner."""

from __future__ import annotations

import json
import time

from holdfast_lab.cluster import LabCluster
from test_node_end import STUBBORN, arm_watchdog

LAB = {"nodes": 2, "product": True}
RESET = "Initiating system reboot"  # softdog prints this on the console


def test_a_service_that_cannot_stop_starts_elsewhere_only_after_the_reset(lab, figures):
    cluster = LabCluster.formed(lab, 8000)
    survivor, owner = cluster.nodes
    script = "/usr/local/bin/stubborn"
    for node in cluster.nodes:
        node.put(script, STUBBORN, mode=0o755, persist=True)
        arm_watchdog(cluster, node)
    survivor.check("holdfast cluster upgrade")
    for number in (1, 2):
        survivor.wait("the timeout is published", f'[ "$(holdfast db get nodes/{number} WatchdogTimeout)" = 10 ]', 60)
    survivor.check(f"holdfast group create app AwaitReset=1 PreferredOwners={owner.name}")
    survivor.check(f"holdfast resource create app --group app --type script Script={script} && holdfast --wait 60 group online app", timeout=90)
    owner.check("test -e /run/stubborn && touch /run/stuck")
    assert "waits about" in survivor.check(f"holdfast whatif --fail {owner.name}")
    survivor.check(f"holdfast quorum move {survivor.name}", timeout=90)

    boot, survivor_boot = owner.boot_id(), survivor.boot_id()
    lab.partition([owner], [survivor, lab.storage])
    begun = time.monotonic()
    survivor.wait("the wait is explained", "holdfast why group app | grep -q 'for the watchdog to reset'", 60)
    survivor.wait("the service starts", "test -e /run/stubborn", 120)
    assert RESET in owner.console_path.read_text(errors="replace")
    figures(f"AwaitReset with a watchdog of 10 s: the group started elsewhere after {time.monotonic() - begun:.0f} s")
    assert survivor.boot_id() == survivor_boot

    owner.wait_agent(other_than=boot)
    lab.heal()
    owner.wait_ready()
    cluster.wait_all()
    assert owner.run("test -e /run/stubborn").rc != 0
    assert json.loads(survivor.check("holdfast group show app --json"))["owner"] == survivor.name
