"""tgt on the outside host of a lab, behind tests/cluster/array_proxy.py: storage with PREEMPT AND ABORT and without a LUN reset."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from pathlib import Path

from . import config
from .lab import Lab
from .machine import make_disk
from .process import Process

TARGET_PORT, PROXY_PORT = 3260, 3270


class ProxiedTarget:
    """Runs until the lab is removed. `luns` maps each LUN number, from 1, to its size in MiB."""

    iqn = "iqn.2026-11.example.holdfast:proxied"

    def __init__(self, lab: Lab, luns: Mapping[int, int]):
        self.lab, self.luns = lab, luns
        self.address = lab.network.address(lab.network.nets[-1], 1)
        self.portal = f"{self.address}:{PROXY_PORT}"

    def image(self, lun: int) -> Path:
        return self.lab.state_dir / f"proxied{lun}.img"

    def start(self) -> None:
        private = ["env", f"TGT_IPC_SOCKET={self.lab.run_dir}/tgtd.socket"]

        def administer(arguments: str) -> str:
            return self.lab.network.run([*private, "tgtadm", "--lld", "iscsi", *arguments.split()])

        Path("/run/tgtd").mkdir(exist_ok=True)
        self._spawn("tgtd", [*private, "tgtd", "-f", "--iscsi", f"portal={self.address}:{TARGET_PORT}"])
        config.wait_for("tgtd answers", lambda: self.lab.outside_run([*private, "tgtadm", "--op", "show", "--mode", "system"]).returncode == 0, 30)
        administer(f"--op new --mode target --tid 1 -T {self.iqn}")
        for lun, megabytes in self.luns.items():
            make_disk(self.image(lun), megabytes)
            administer(f"--op new --mode logicalunit --tid 1 --lun {lun} -b {self.image(lun)}")
        administer("--op bind --mode target --tid 1 -I ALL")
        proxy = config.REPOSITORY / "tests" / "cluster" / "array_proxy.py"
        log = self._spawn("proxy", [sys.executable, str(proxy), self.address, str(PROXY_PORT), str(TARGET_PORT)])
        config.wait_for("the proxy listens", lambda: "listening" in log.read_text(), 30)

    def _spawn(self, name: str, argv: list[str]) -> Path:
        log = self.lab.state_dir / f"{name}.log"
        Process(self.lab.run_dir / f"{name}.pid").start(self.lab.outside(argv), log)
        return log
