"""`holdfast disk list` and WWN suffixes, on disks that the kernel has attached."""
from __future__ import annotations

import json
from typing import Any

from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 96, 128)}
SPARE, USED = 1, 2


def disks_by_mib(node, options: str = "") -> dict[int, dict[str, Any]]:
    return {it["size_bytes"] >> 20: it for it in json.loads(node.check(f"holdfast disk list --json {options}", timeout=120))["disks"]}


def test_disks_are_listed_and_chosen_by_suffix(lab):
    n1, n2 = lab.nodes
    names = lab.attach_data(lab.nodes, [SPARE, USED])[n2.name]
    n2.check(f"mkfs.ext4 -q {names[USED]} && mkdir -p /mnt/used && mount {names[USED]} /mnt/used", timeout=120)
    local = disks_by_mib(n1, "--local")
    assert local[96]["empty"] and not local[128]["empty"] and "ext4" in local[128]["contents"], local
    device = local[128]["nodes"][0]["device"]
    for announced, seen in (local[128]["identity"], "holdfast_served"), ("", "ext4"):  # As `holdfast setup` does on a new node.
        n1.check(f"echo {announced} >/run/holdfast-announced-disks && udevadm trigger --settle {device} && "
                 f"udevadm info {device} | grep ID_FS_TYPE={seen}", timeout=120)
    n2.check(f"sg_persist --out --register --param-sark=7 {names[SPARE]}")
    registered = disks_by_mib(n1, "--local")[96]
    assert not registered["empty"] and "registered" in registered["contents"], registered
    n2.check(f"sg_persist --out --register --param-rk=7 {names[SPARE]}")

    LabCluster(lab).form()
    disks = disks_by_mib(n1)
    assert (disks[96]["use"], disks[96]["empty"], len(disks[96]["nodes"]), disks[128]["use"]) == ("unused", True, 2, "host"), disks
    identity, suffix = disks[96]["identity"], disks[96]["suffix"]
    assert identity in n1.check(f"holdfast disk probe {suffix}", timeout=120)
    n1.check("holdfast group create db")
    create = "resource create data --group db --type physical-disk Device="
    for command in create, "disk release ", "disk reserve ", "disk probe --exercise ", "cluster check --disk ", "quorum set ", "quorum replace ":
        refused = n1.run(f"holdfast --yes {command}{suffix} 2>&1", timeout=120)
        assert refused.rc == 2 and identity in refused.out, refused

    n1.check("holdfast group offline db")
    warning = n1.check(f"holdfast {create}0x6{'0' * 31} 2>&1", timeout=120)
    assert "No node sees" in warning and f"{identity} (96 MiB, empty)" in warning
    for answer, use in ("n", "unused"), ("y", "resource"):
        asked = n1.run(f"echo {answer} | script -qec 'holdfast resource set data Device={suffix}' /dev/null", timeout=120).out
        assert f"{identity} (96 MiB; use: unused; contents: empty)" in asked and disks_by_mib(n2)[96]["use"] == use, asked
    n1.check("holdfast --wait 120 group online db", timeout=150)
    assert "resource data" in n2.check("holdfast disk list", timeout=120)
    n1.check(f"holdfast --wait 120 node stop --no-hold {n2.name}", timeout=150)
    assert f"node {n2.name} are unknown" in n1.run(f"holdfast disk probe {suffix} 2>&1", timeout=120).out
