"""A node that can boot as a server with Secure Boot does: OVMF with Microsoft's keys, then Debian's shim and GRUB."""

from __future__ import annotations

import re
import shutil
import tempfile
from pathlib import Path

from . import config, servers
from .config import wait_for
from .lab import Lab
from .machine import Node, make_disk

OVMF = Path("/usr/share/OVMF")
#: The programs on the EFI disk, with their packages and their files. Only shim passes a machine owner key to the kernel.
_LOADERS = {
    "bootx64.efi": ("shim-signed", "usr/lib/shim/shimx64.efi.signed"),
    "mmx64.efi": ("shim-helpers-amd64-signed", "usr/lib/shim/mmx64.efi.signed"),
    "grubx64.efi": ("grub-efi-amd64-signed", "usr/lib/grub/x86_64-efi-signed/grubx64.efi.signed"),
}
_ESCAPE = re.compile(r"\x1b\[[0-9;=?]*[A-Za-z]")


class SecureBootNode(Node):
    """Boots like any node until `enable_secure_boot`."""

    def __init__(self, node: Node, lab: Lab) -> None:
        """Replaces `node`, which must be off."""
        super().__init__(node.spec, node.network, node.images, node.accel, lab.run_dir, lab.state_dir)
        self._efi_disk = lab.state_dir / f"{self.name}.efi"
        self._variables = lab.state_dir / f"{self.name}.vars"
        self._console_read = 0

    def enable_secure_boot(self) -> None:
        """Applies from the next power-on, and fixes the present `images`. Their kernel must be signed by Debian."""
        make_disk(self._efi_disk, 64)
        config.tool("mformat", "-i", self._efi_disk, "-F", "::")
        with tempfile.TemporaryDirectory(dir=self._efi_disk.parent) as name:
            work = Path(name)
            boot = work / "disk/EFI/BOOT"
            boot.mkdir(parents=True)
            for loader, (package, path) in _LOADERS.items():
                shutil.copy(servers.unpack_package(package, work) / path, boot / loader)
            shutil.copy(self.images.kernel, boot / "vmlinuz")
            shutil.copy(self.images.initramfs, boot / "initramfs")
            argv = super()._argv()
            words = argv[argv.index("-append") + 1].replace("|", r"\|")
            (work / "disk/EFI/debian").mkdir()
            (work / "disk/EFI/debian/grub.cfg").write_text(f"linux /EFI/BOOT/vmlinuz {words}\ninitrd /EFI/BOOT/initramfs\nboot\n")
            config.tool("mcopy", "-s", "-i", self._efi_disk, work / "disk/EFI", "::")
        shutil.copy(OVMF / "OVMF_VARS_4M.ms.fd", self._variables)

    def _argv(self) -> list[str]:
        argv = super()._argv()
        if not self._variables.exists():
            return argv
        for option in ("-kernel", "-initrd", "-append"):
            at = argv.index(option)
            del argv[at : at + 2]
        return argv + [
            "-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on",
            "-drive", f"if=pflash,format=raw,readonly=on,file={OVMF}/OVMF_CODE_4M.secboot.fd",
            "-drive", f"if=pflash,format=raw,file={self._variables}",
            "-drive", f"if=none,id=efi,format=raw,readonly=on,file={self._efi_disk}", "-device", "virtio-blk-pci,drive=efi,bootindex=0",
        ]  # fmt: skip

    def reboot_and_enroll_key(self, password: str) -> None:
        """Confirms the request of `mokutil --import` in shim's MokManager. The password consists of small letters and digits."""
        before = self.boot_id()
        self._console_read = len(self.console())
        self.quietly("systemctl reboot")
        self._answer("Press any key to perform MOK management", "spc")
        self._answer("Enroll MOK", "down", "ret")
        self._answer("View key 0", "down", "ret")  # Continue
        self._answer("Enroll the key(s)?", "down", "ret")  # Yes
        self._answer("Password:", *password, "ret")
        self._answer("Reboot", "ret")
        self.wait_reboot(before)

    def _answer(self, prompt: str, *keys: str) -> None:
        wait_for(f"{self.name} shows {prompt!r}", lambda: prompt in _ESCAPE.sub("", self.console()[self._console_read :]), self.boot_limit)
        self._console_read = len(self.console())
        for key in keys:
            self._qmp.command("send-key", keys=[{"type": "qcode", "data": key}])
