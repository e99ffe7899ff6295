"""Further arrays on the storage machine: each is an iSCSI target with its own name and address, and serves one LUN."""

from __future__ import annotations

from .lab import Lab
from .machine import Node

ATTACH = """#!/bin/sh
set -e
systemctl start iscsid.service
node="iscsiadm -m node -T {iqn} -p {address}:3260"
$node -o new
for setting in session.timeo.replacement_timeout=5 'conn[0].timeo.noop_out_interval=2' 'conn[0].timeo.noop_out_timeout=3'; do
  $node -o update -n "node.${{setting%=*}}" -v "${{setting#*=}}"
done
until $node --login; do sleep 2; done
"""


class Array:
    """Nodes must not also attach the LUN through the main target."""

    def __init__(self, lab: Lab, lun: int):
        self.storage, self.lun = lab.storage, lun
        net = self.storage.portal_nets[0]
        # The name must not contain that of the main target, which the guests search for in their sessions.
        self.iqn, self.address = f"iqn.2026-11.example.holdfast:array{lun}", lab.free_ip(net, 50 + lun)
        self.identity = "naa." + self.storage.luns[lun].naa
        self.group = f"/sys/kernel/config/target/iscsi/{self.iqn}/tpgt_1"
        unit = f"/sys/kernel/config/target/core/{self.storage.backend}_{lun}/lun{lun}"
        self.storage.check(f"""set -e; [ ! -d {self.group} ] || exit 0; ip address add {self.address}/24 dev {net}
            mkdir -p {self.group}/lun/lun_{lun} {self.group}/np/{self.address}:3260; cd {self.group}; ln -s {unit} lun/lun_{lun}/lun{lun}
            echo 0 >attrib/authentication; echo 0 >attrib/demo_mode_write_protect
            echo 1 >attrib/generate_node_acls; echo 1 >attrib/cache_dynamic_acls; echo 1 >enable""")

    def attach(self, node: Node) -> None:
        """Logs in now and at every boot. A node that boots while the array is lost logs in when the array returns."""
        script, unit = f"/usr/local/lib/attach-array{self.lun}", f"attach-array{self.lun}.service"
        node.put(script, ATTACH.format(iqn=self.iqn, address=self.address), mode=0o755, persist=True)
        node.put(f"/lib/systemd/system/{unit}", f"[Service]\nExecStart={script}\nRestart=on-failure\nRestartSec=2\n", persist=True)
        node.enable(unit, now=True)
        node.data_disks([self.lun], 120)

    def lose(self) -> None:
        """Drops all sessions and refuses logins."""
        self.storage.check(f"echo 0 >{self.group}/enable", timeout=60)

    def restore(self) -> None:
        self.storage.check(f"echo 1 >{self.group}/enable", timeout=60)
