"""An NVMe/TCP target (Linux nvmet) on the storage machine, and the nodes' connections to it."""

from __future__ import annotations

from .machine import Node
from .storage import Storage

NQN = "nqn.2026-12.example.holdfast:shared"
NVMET = "/sys/kernel/config/nvmet"
SUBSYSTEM = f"{NVMET}/subsystems/{NQN}"
CONNECT = "/usr/local/sbin/lab-nvme-connect"
CONNECT_UNIT = f"""[Unit]
Before=holdfastd.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart={CONNECT}
"""


def host_id(node: Node) -> str:
    return f"{int(node.name.removeprefix('node')):08}-1111-4111-8111-000000000000"


class NvmeStorage(Storage):
    """Offers LUN n also as namespace n + 1. The two protocols do not share reservations, so use each LUN through only one."""

    def identity(self, lun: int) -> str:
        return f"uuid.{self.luns[lun].unit_serial}"

    def start_target(self, restore: bool | None = None) -> None:
        super().start_target(restore)
        steps = ["modprobe nvmet-tcp", f"mkdir -p {SUBSYSTEM}", f"echo 1 >{SUBSYSTEM}/attr_allow_any_host"]
        for lun in self.luns:
            steps += [f"mkdir {SUBSYSTEM}/namespaces/{lun.number + 1}", f"cd {SUBSYSTEM}/namespaces/{lun.number + 1}",
                      f"printf /dev/%s $(grep -lx lun{lun.number} /sys/block/vd*/serial | cut -d/ -f4) >device_path",
                      f"echo {lun.unit_serial} >device_uuid", "echo 1 >resv_enable", "echo 1 >enable"]
        for number, net in enumerate(self.portal_nets, 1):
            steps += [f"mkdir {NVMET}/ports/{number}", f"cd {NVMET}/ports/{number}", "echo tcp >addr_trtype", "echo ipv4 >addr_adrfam",
                      f"echo {self.ip(net)} >addr_traddr", "echo 4420 >addr_trsvcid", f"ln -s {SUBSYSTEM} subsystems/"]
        self.check(" && ".join(steps), timeout=90)

    def offer(self, lun: int, offered: bool) -> None:
        """A namespace that is withdrawn loses its reservations, as in a restart of the target."""
        self.check(f"echo {int(offered)} >{SUBSYSTEM}/namespaces/{lun + 1}/enable")

    def connect(self, node: Node, host: str = "", keep_alive_s: int = 5) -> None:
        """Replaces the node's connections by one for each network of the target, now and at every boot."""
        host = host or host_id(node)
        options = (f"transport=tcp,trsvcid=4420,nqn={NQN},hostnqn=nqn.2014-08.org.nvmexpress:uuid:{host},hostid={host},nr_io_queues=1,"
                   f"keep_alive_tmo={keep_alive_s},reconnect_delay=1,ctrl_loss_tmo=-1,fast_io_fail_tmo=5")
        lines = ["#!/bin/sh -e", "modprobe -a nvme-tcp dm_mod",
                 "[ ! -e /root/holdfast.ko ] || [ -d /sys/module/holdfast ] || insmod /root/holdfast.ko",
                 "for file in /sys/class/nvme/*/delete_controller; do [ ! -e $file ] || echo 1 >$file; done",
                 *(f"echo {options},traddr={self.ip(net)} >/dev/nvme-fabrics" for net in self.portal_nets)]
        node.put(CONNECT, "\n".join(lines) + "\n", mode=0o755, persist=True)
        node.put("/lib/systemd/system/lab-nvme.service", CONNECT_UNIT, persist=True)
        node.enable("lab-nvme.service")
        node.check(CONNECT, timeout=90)
        node.wait("all namespaces", f"test $(ls /dev/disk/by-id | grep -c '^nvme-uuid.[-0-9a-f]*$') -ge {len(self.luns)} && udevadm settle")

    def device(self, node: Node, lun: int) -> str:
        """Returns the node's present name for the namespace, such as /dev/nvme0n1."""
        return "/dev/" + node.check(f"grep -lx {self.identity(lun)} /sys/block/nvme*/wwid | cut -d/ -f4 | grep -v c").strip()
