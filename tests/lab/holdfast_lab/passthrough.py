"""Disks that QEMU logs in to and passes through to a node, behind an emulated host adapter."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from .machine import Node

#: The device of QEMU for each driver of Linux. Only the platform `generic` has mptsas and megaraid_sas.
ADAPTERS = {"virtio_scsi": "virtio-scsi-pci", "mptsas": "mptsas1068", "megaraid_sas": "megasas-gen2", "vmw_pvscsi": "pvscsi"}


@dataclass(frozen=True)
class Adapter:
    """One adapter with LUNs of one iSCSI target. `portal` is ADDRESS:PORT."""

    driver: str
    portal: str
    iqn: str
    luns: Sequence[int]

    def plug(self, node: Node) -> None:
        """Adds the adapter from the next power-on. The target must run at that time, because QEMU logs in when it starts."""
        node.spec.devices += ["-device", f"{ADAPTERS[self.driver]},id={self.driver}"]
        for lun in self.luns:
            name = f"{self.driver}-{lun}"
            node.spec.devices += [
                "-blockdev", f"driver=iscsi,node-name={name},transport=tcp,portal={self.portal},target={self.iqn},lun={lun},"
                             f"initiator-name={node.spec.iqn}-host",
                "-device", f"scsi-block,drive={name},bus={self.driver}.0,scsi-id={lun},share-rw=on",
            ]  # fmt: skip

    def load_driver(self, node: Node) -> None:
        """Loads the driver now and at every boot. The lab's udev does not load drivers."""
        unit = f"load-{self.driver}.service"
        node.put(f"/lib/systemd/system/{unit}", f"[Service]\nType=oneshot\nExecStart=/sbin/modprobe {self.driver}\n", persist=True)
        node.enable(unit, now=True)

    def disk(self, node: Node, lun: int) -> str:
        """Waits for all disks, and returns the /dev/sdX of one. mptsas renumbers its targets, but keeps their order."""
        host = f"$(grep -lx {self.driver} /sys/class/scsi_host/*/proc_name | tr -dc 0-9)"
        disks = f"ls -dv /sys/class/scsi_device/{host}:*/device/block/*"
        node.wait(f"all disks are behind {self.driver}", f"test $({disks} | wc -l) = {len(self.luns)}", 120)
        return "/dev/" + node.check(disks).split()[sorted(self.luns).index(lun)].rpartition("/")[2]
