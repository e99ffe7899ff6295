"""Fibre Channel between the guests: FCoE without a switch (VN2VN), with the kernel's initiator and LIO's tcm_fc.

Each storage network of the lab is one fabric. The lab needs `platform="generic"`, because the cloud kernel has no FCoE.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator, Sequence

from . import config
from .lab import Lab
from .machine import Machine, Node

TARGET = "/sys/kernel/config/target"
#: Matches an FCoE frame whose R_CTL, the byte after the Ethernet and FCoE headers, marks a SCSI command.
COMMAND_FRAME = "ether type 0x8906 @ll,224,8 0x06"


def port_name(machine: Machine, fabric: str) -> str:
    """The WWPN that the fcoe driver derives from the MAC address."""
    return f"20:00:{machine.nics[fabric].mac}"


class FibreChannel:
    """Offers all LUNs of a booted lab on one target port for each fabric."""

    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.fabrics = lab.storage.portal_nets

    def serve(self) -> None:
        """Starts the target ports. They last until the storage machine stops."""
        storage = self.lab.storage
        commands = ["modprobe tcm_fc"]
        for fabric in self.fabrics:
            group = f"{TARGET}/fc/{port_name(storage, fabric)}/tpgt_1"
            for number in (lun.number for lun in storage.luns):
                exported = f"{group}/lun/lun_{number}"
                commands += [f"mkdir -p {exported}", f"ln -s {self._backstore(number)} {exported}/disk"]
                for node in self.lab.nodes:
                    mapped = f"{group}/acls/{port_name(node, fabric)}/lun_{number}"
                    commands += [f"mkdir -p {mapped}", f"ln -s {exported} {mapped}/disk"]
        storage.check(" && ".join(commands), timeout=90)
        self._create_ports(storage)

    def attach(self, node: Node) -> None:
        """Logs in on each fabric, and waits for a multipath map of each LUN. Repeat the call after a boot."""
        node.put("/etc/multipath/wwids", "".join(f"/3{lun.naa}/\n" for lun in self.lab.storage.luns))
        node.check("modprobe dm-multipath && systemctl unmask --quiet multipathd.service multipathd.socket && systemctl start multipathd", timeout=90)
        self._create_ports(node)
        self.wait_paths(node, len(self.fabrics))

    def wait_paths(self, node: Machine, count: int) -> None:
        """Waits until the map of each LUN has exactly `count` working paths."""
        paths = "multipathd show paths raw format '%w %t %o %m' | grep -v orphan"
        node.wait(f"each map has {count} working paths",
                  " && ".join(f"test $({paths} | grep -c '^3{lun.naa} active running') = {count}" for lun in self.lab.storage.luns), 120, interval=1)

    def remote_port(self, node: Machine, fabric: str) -> str:
        """The node's sysfs directory for the target port on a fabric."""
        name = port_name(self.lab.storage, fabric).replace(":", "")
        return node.check(f"grep -lx 0x{name} /sys/class/fc_remote_ports/*/port_name").strip().removesuffix("/port_name")

    def disk(self, node: Machine, fabric: str, lun: int) -> str:
        """The node's path to a LUN over a fabric, such as /dev/sdb."""
        return "/dev/" + node.check(f"ls {self.remote_port(node, fabric)}/device/target*/*:{lun}/block").strip()

    def resets(self, lun: int) -> int:
        """The number of LUN resets that the target has executed."""
        return int(self.lab.storage.check(f"cat {self._backstore(lun)}/statistics/scsi_tgt_dev/resets"))

    def cut_port(self, node: Machine, fabric: str) -> None:
        """Pulls the node's cable. `node.link_up(fabric)` restores it."""
        with self._commands_dropped(node, [fabric]):
            node.link_down(fabric)

    def restore_port_in_order(self, node: Machine, fabric: str, luns: Sequence[int]) -> None:
        """Restores a port whose disks the kernel has removed. The order of `luns` decides their new names."""
        mode = "/sys/module/scsi_mod/parameters/scan"
        before = node.check(f"cat {mode} && printf manual >{mode}").strip()
        try:
            node.link_up(fabric)
            port = config.wait_for(f"{node.name} logs in on {fabric}", lambda: self.remote_port(node, fabric), 60)
            node.wait("the port is a target", f"grep -qx Online {port}/port_state && grep -q 'FCP Target' {port}/roles")
            host = port.rpartition("rport-")[2].partition(":")[0]
            for lun in luns:
                node.check(f"echo '- - {lun}' >/sys/class/scsi_host/host{host}/scan")
                node.wait(f"LUN {lun} has a disk", f"ls {port}/device/target*/*:{lun}/block/*")
        finally:
            node.check(f"printf {before} >{mode}")

    def cut_power(self, node: Machine) -> None:
        with self._commands_dropped(node, self.fabrics):
            node.power_cut()

    @contextlib.contextmanager
    def _commands_dropped(self, node: Machine, fabrics: Sequence[str]) -> Iterator[None]:
        """Drops the node's new commands, and lets the earlier commands deliver their data.

        tcm_fc never frees a write whose data is missing, and every later reset of that LUN then hangs.
        """
        rules = "".join(f'iifname "{node.nics[fabric].tap}" {COMMAND_FRAME} drop; ' for fabric in fabrics)
        self.lab.network.run(["nft", f"table bridge fcoe {{ chain forward {{ type filter hook forward priority 0; {rules}}}; }}"])
        try:
            # The pings queue behind the last command, the target's request for its data, and the data.
            node.check(" && ".join(f"ping -q -A -c 5 {self.lab.storage.ip(fabric)}" for fabric in fabrics))
            yield
        finally:
            self.lab.network.run(["nft", "delete table bridge fcoe"])

    def _backstore(self, lun: int) -> str:
        return f"{TARGET}/core/{self.lab.storage.backend}_{lun}/lun{lun}"

    def _create_ports(self, machine: Machine) -> None:
        """Unplugs the cables meanwhile, because Linux 6.1 crashes if a frame reaches a port that it is still creating."""
        for fabric in self.fabrics:
            machine.link_down(fabric)
        creates = (f"echo {fabric} >/sys/module/libfcoe/parameters/create_vn2vn" for fabric in self.fabrics)
        machine.check(" && ".join(["modprobe fcoe", *creates]), timeout=90)
        for fabric in self.fabrics:
            machine.link_up(fabric)
