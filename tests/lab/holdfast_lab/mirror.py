"""Two nodes with a group `twin`, whose mirror is on two arrays."""

from __future__ import annotations

from typing import Any

from . import kernel_module
from .array import Array
from .cluster import HERE, PORT, RECORDS, LabCluster
from .lab import Lab
from .machine import Machine

LOAD_MODULE = """[Unit]
Before=holdfastd.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'modprobe dm_mod; test -d /sys/module/holdfast || insmod /root/holdfast.ko'
"""


class MirrorPair(LabCluster):
    def __init__(self, lab: Lab, lun_a: int, lun_b: int):
        super().__init__(lab, 6000)
        self.arrays = {"a": Array(lab, lun_a), "b": Array(lab, lun_b)}

    @property
    def nodes(self) -> list[Machine]:
        return list(self.lab.nodes[:2])

    @property
    def witness(self) -> Machine:
        return next(node for node in self.nodes if node.running)

    def prepare_nodes(self, boot_unit: str = LOAD_MODULE) -> None:
        module = kernel_module.build(self.lab.images.kernel_version)

        def prepare(node: Any) -> None:
            node.put("/root/holdfast.ko", module, persist=True)
            node.put("/lib/systemd/system/mirror-boot.service", boot_unit, persist=True)
            node.enable("mirror-boot.service", now=True)
            node.put(RECORDS, HERE / "record_service.py", mode=0o755, persist=True)

        self.lab.each(prepare, self.nodes)
        for array in self.arrays.values():
            self.lab.each(array.attach, self.nodes)

    def make_mirror(self) -> None:
        """Follows the guide, and adds a service that stores records."""
        self.holdfast(f"group create twin --template mirror DeviceA={self.arrays['a'].identity} DeviceB={self.arrays['b'].identity}")
        self.holdfast("group prepare twin")
        self.holdfast(f"resource create twin-ip --group twin --type ip-address Address={self.address}")
        self.holdfast("resource create twin-app --group twin --type generic-program Dependencies=twin-fs,twin-ip "
                      f"'CommandLine=/usr/bin/python3 {RECORDS} --listen {self.address}:{PORT} --file /srv/twin/records.log'")
        self.holdfast("group online twin")
        self.holdfast("resource wait twin-mirror")

    def holdfast(self, command: str) -> str:
        return self.witness.check(f"holdfast --wait 240 --yes {command}", timeout=300)

    def resource(self, name: str) -> dict[str, Any]:
        return next(r for r in self.status(self.witness)["resources"] if r["name"] == name)

    def record(self, mirror: str = "twin-mirror") -> dict[str, str]:
        """The committed record of a mirror. The values of a repeated field are joined by spaces."""
        text = self.holdfast(f"db get resources/{mirror} Chosen")
        fields = {"current": ""}
        for field in text[text.index("survivor="):].strip().split("|"):
            name, value = field.split("=")
            fields[name] = f"{fields.get(name, '')} {value}".strip()
        return fields

    def wait_survivor(self, half: str) -> None:
        self.wait(f"half {half} is the recorded survivor", lambda: self.record()["survivor"] == self.arrays[half].identity, 180)

    def wait_mirrored(self, group: str = "twin") -> None:
        self.wait("both halves are in sync", lambda: "[UU]" in self.wait_owner(self.witness, group).check("cat /proc/mdstat") and
                  "degraded" not in self.holdfast("cluster status") and not self.record(f"{group}-mirror")["survivor"], 400)

    def rejoin(self, node: Machine) -> None:
        node.boot()
        self.wait_all()

    def assert_halves_are_equal(self) -> None:
        owner = self.wait_owner(self.witness, "twin")
        offset = int(owner.check("cat /sys/block/md*/md/rd0/offset")) * 512
        self.holdfast("group offline twin")
        a, b = (self.lab.storage.lun_image(array.lun).read_bytes()[offset:] for array in self.arrays.values())
        self.holdfast("group online twin")
        assert len(a) > 1 << 20 and a == b, "the halves differ"
