"""A LUN is enlarged while its group is online behind the write gate: one command enlarges all that lies on it, under load."""

from __future__ import annotations

import time

from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 256)}
WRITER = "while dd if=/dev/zero of=/srv/db/written bs=4096 count=1 conv=fsync status=none; do echo; done >/run/written; touch /run/refused"


def test_a_disk_grows_under_load(lab, figures):
    LabCluster.formed(lab, module=True)
    n1, n2 = lab.nodes
    disk = {name: found[1] for name, found in lab.attach_data().items()}
    n1.check(f"mkfs.ext4 -q {disk['node1']} && sync", timeout=60)
    n1.check(f"holdfast group create db && holdfast resource create disk --group db --type physical-disk Device=naa.{lab.storage.luns[1].naa} && "
             "holdfast resource create files --group db --type filesystem MountPoint=/srv/db Dependencies=disk")
    n1.check("holdfast --wait 100 group online db --node node1", timeout=130)
    n1.check(f"systemd-run --quiet --unit=writer sh -c '{WRITER}'")
    lab.storage.enlarge(1, 512)
    refused = n2.run("holdfast disk grow disk", timeout=60)
    assert refused.rc != 0 and "online on node1" in refused.err, "the kernel of that node does not have it"
    begun = time.monotonic()
    said = n1.check("holdfast disk grow disk", timeout=90)
    figures(f"a LUN of 256 MiB became 512 MiB large: its file system was as large {time.monotonic() - begun:.1f} s later")
    assert "the file system on /srv/db has grown" in said, said
    assert int(n1.check("df -m --output=size /srv/db | tail -1")) > 400
    written = int(n1.check("wc -l </run/written"))
    n1.wait("writes go on", f"test $(wc -l </run/written) -gt {written + 5}")
    assert n1.run("test -e /run/refused").rc != 0, "a write was refused"
    n1.check("systemctl kill writer; holdfast --wait 60 group move --no-hold db node2", timeout=90)
    assert int(n2.check("df -m --output=size /srv/db | tail -1")) > 400
