"""A kernel that watches itself: Debian's source of 6.1 with KASAN, lockdep, kmemleak and checks of sleeping, lists and objects.

Built once, in a quarter of an hour on two cores, with only the modules that a lab needs; one that was interrupted goes on.
"""

from __future__ import annotations

import fcntl
import hashlib
import lzma
import os
import shutil
from pathlib import Path

from . import config

PACKAGES = ("flex", "bison", "bc", "libelf-dev", "libssl-dev")
RELEASE = "-holdfast-debug"

#: What guests load, and what those need; of everything else no module is built.
MODULES = """
autofs4 af_packet configfs dm_mod dummy ext4 fuse ipv6 iscsi_target_mod iscsi_tcp libiscsi loop netconsole nfs nfsd nfsv4 nf_tables nft_limit
overlay scsi_transport_iscsi sch_netem sd_mod sg softdog squashfs target_core_file target_core_iblock target_core_mod
virtio_blk virtio_console virtio_net virtio_pci virtio_rng xfs
""".split()  # fmt: skip

WATCH = """
DEBUG_KERNEL KASAN KASAN_GENERIC KASAN_OUTLINE KASAN_VMALLOC PROVE_LOCKING DEBUG_ATOMIC_SLEEP DEBUG_LIST DEBUG_OBJECTS
DEBUG_OBJECTS_FREE DEBUG_OBJECTS_TIMERS DEBUG_OBJECTS_WORK DEBUG_OBJECTS_RCU_HEAD DEBUG_KMEMLEAK DETECT_HUNG_TASK
""".split()  # fmt: skip

#: Large or slow to build, and never used by a guest.
WITHOUT = """
ACPI_APEI ACPI_HOTPLUG_MEMORY AMD_MEM_ENCRYPT AUDIT BLK_DEV_NVME BLK_SED_OPAL BPF_LSM CHECKPOINT_RESTORE CPU_FREQ CPU_MITIGATIONS CXL_BUS DCB
DEBUG_INFO_BTF DEBUG_INFO_DWARF_TOOLCHAIN_DEFAULT DEBUG_KMEMLEAK_AUTO_SCAN DRM EFI FB FS_ENCRYPTION FS_VERITY FUNCTION_TRACER GOOGLE_FIRMWARE
HIBERNATION HOTPLUG_PCI HYPERV IA32_EMULATION INFINIBAND INTEGRITY INTEL_IOMMU INTEL_TXT IOMMU_SUPPORT IPV6_MIP6 IPV6_MROUTE
IPV6_SEG6_HMAC IPV6_SEG6_LWTUNNEL IP_MROUTE KEXEC_SIG KSM KVM LIVEPATCH LRU_GEN LWTUNNEL MAXSMP MEMORY_HOTPLUG MMIOTRACE MODULE_SIG MODVERSIONS
MPLS MPTCP NETLABEL NEW_LEDS NUMA NVME_CORE PCIEPORTBUS POWERCAP PSTORE PTP_1588_CLOCK SECURITY_APPARMOR SECURITY_LANDLOCK
SECURITY_LOCKDOWN_LSM SECURITY_NETWORK_XFRM SECURITY_SELINUX SECURITY_TOMOYO SOUND STACK_TRACER SUSPEND SYSTEM_REVOCATION_LIST TCG_TPM
TRANSPARENT_HUGEPAGE USB_SUPPORT WIRELESS X86_5LEVEL X86_CPU_RESCTRL X86_SGX XDP_SOCKETS XEN XFRM_SUB_POLICY XFRM_MIGRATE
""".split()  # fmt: skip

KEY = hashlib.sha256(repr((MODULES, WATCH, WITHOUT, RELEASE)).encode()).hexdigest()[:16]


def _configure(source: Path, base: bytes) -> None:
    """Debian's configuration of its cloud kernel, without the modules nobody loads, and with all that watches."""
    file = source / ".config"
    file.write_bytes(base)
    loaded = source.parent / "lsmod"
    loaded.write_text("Module Size Used by\n" + "".join(f"{name} 1 0\n" for name in MODULES))
    # localmodconfig asks about what is new: an empty line takes the default.
    config.tool("make", f"LSMOD={loaded}", "localmodconfig", cwd=source, stdin=None, input="\n" * 10_000)
    change = [word for name in WATCH for word in ("-e", name)] + [word for name in WITHOUT for word in ("-d", name)]
    config.tool("scripts/config", *change, "-e", "DEBUG_INFO_NONE", "--set-str", "LOCALVERSION", RELEASE,
                "--set-str", "SYSTEM_TRUSTED_KEYS", "", "--set-val", "FRAME_WARN", "0", "--set-val", "NR_CPUS", "8", cwd=source)  # fmt: skip
    config.tool("make", "olddefconfig", cwd=source)
    text = file.read_text()
    refused = [name for name in WATCH if f"CONFIG_{name}=y\n" not in text]
    if refused:
        raise RuntimeError(f"the kernel's configuration did not take {' '.join(refused)}")


def _prepare(work: Path, source: Path) -> None:
    """What it is built with, and Debian's source, configured."""
    config.tool("apt-get", "install", "-y", "-qq", "--no-install-recommends", *PACKAGES, cwd=work)
    config.tool("apt-get", "-o", "APT::Sandbox::User=root", "download", "linux-source-6.1", "linux-config-6.1", cwd=work)
    for package in work.glob("*.deb"):
        config.tool("dpkg", "-x", package, work / "packages", cwd=work)
    config.tool("tar", "-xf", work / "packages/usr/src/linux-source-6.1.tar.xz", "-C", source, "--strip-components=1", cwd=work)
    with lzma.open(work / "packages/usr/src/linux-config-6.1/config.amd64_none_cloud-amd64.xz") as base:
        _configure(source, base.read())


def build() -> Path:
    """A folder with `boot/` and `lib/modules/` as a kernel's package has them, and `source/`, which modules are built against."""
    target = config.CACHE / f"kernel-{KEY}"
    config.CACHE.mkdir(parents=True, exist_ok=True)
    with open(config.CACHE / "kernel.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if target.exists():
            return target
        work = config.CACHE / f"building-{KEY}"
        for other in set(config.CACHE.glob("building-*")) - {work}:
            shutil.rmtree(other)
        source = work / "out/source"
        if not (work / "configured").exists():
            shutil.rmtree(work, ignore_errors=True)
            source.mkdir(parents=True)
            _prepare(work, source)
            (work / "configured").touch()
        # One that was interrupted goes on here.
        config.tool("make", f"-j{os.cpu_count()}", "bzImage", "modules", cwd=source)
        config.tool("make", f"INSTALL_MOD_PATH={work / 'out'}", "modules_install", cwd=source)
        version = next((work / "out/lib/modules").iterdir())
        for link in ("build", "source"):
            (version / link).unlink(missing_ok=True)
        boot = work / "out/boot"
        boot.mkdir(exist_ok=True)
        shutil.copy2(source / "arch/x86/boot/bzImage", boot / f"vmlinuz-{version.name}")
        shutil.copy2(source / ".config", boot / f"config-{version.name}")
        # Modules need the headers, the tools and Module.symvers, not what the kernel was linked from.
        config.tool("find", ".", "(", "-path", "./tools", "-o", "-path", "./scripts", ")", "-prune", "-o",
                    "(", "-name", "*.o", "-o", "-name", "*.a", "-o", "-name", "*.ko", "-o", "-name", "vmlinux*", ")", "-type", "f",
                    "-exec", "rm", "{}", "+", cwd=source)  # fmt: skip
        (work / "out").rename(target)
        shutil.rmtree(work)
    return target
