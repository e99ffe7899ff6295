"""The packaged kernel module through a kernel update and Secure Boot. Each test continues with the server that the previous test left.

DKMS compiles the module twice in the guest, which takes most of the time.
"""

from __future__ import annotations

import json
import re
import time

import pytest
from holdfast_lab import config, kernel_module, kernel_update
from holdfast_lab.secure_boot import SecureBootNode
from manual import read_guide

LAB = {"nodes": 1, "servers": True, "node_memory": 1536}
BUILD_SECONDS = 3600
PASSWORD = "once1234"

pytestmark = pytest.mark.skipif(config.KERNEL != "6.1", reason="the archive has no newer series of kernels")


@pytest.fixture(scope="module")
def newer():
    return kernel_module.newest(kernel_module.NEWER_KERNEL)


@pytest.fixture(scope="module")
def start_lab(newer):
    def start(lab):
        node = lab.nodes[0] = SecureBootNode(lab.nodes[0], lab)
        packages = (f"linux-headers-{lab.images.kernel_version}", f"linux-image-{newer}", f"linux-headers-{newer}", "mokutil")
        kernel_update.attach_repository(node, packages, lab.state_dir)
        lab.start([node])

    return start


@pytest.fixture
def node(lab):
    return lab.nodes[0]


def member_status(node):
    node.wait("the node is a member", "holdfast --json status | grep -q 'phase.: .member'", 300, 2)
    return json.loads(node.check("holdfast --json status", timeout=120))


def assert_uses_module(node):
    node.wait("the write gate is reported", "holdfast --json node list | grep -q '\"write-gate\"'", 300, 2)
    assert "kernel module" not in " ".join(member_status(node)["warnings"])


def assert_reports_lost_module(node):
    node.wait("the status reports the loss", "holdfast status | grep -q 'kernel module is missing'", 300, 2)
    assert "an isolated node can write" in " ".join(node.check("holdfast status", timeout=120).split())
    assert "write-gate" not in member_status(node)["nodes"][0]["protection_codes"]


def cluster_check(node):
    member_status(node)
    return node.run("holdfast cluster check", timeout=300)


def boot(node, images):
    node.power_off(300)
    node.images = images
    node.boot()
    assert node.check("uname -r").strip() == images.kernel_version


def test_the_package_builds_the_module(node, deb, figures):
    kernel_update.use_repository(node)
    node.put(f"/root/{deb.name}", deb, timeout=300)
    begun = time.monotonic()
    node.check(f"apt-get install linux-headers-$(uname -r) /root/{deb.name}", timeout=BUILD_SECONDS)
    figures(f"the installation of the package, with DKMS, took {time.monotonic() - begun:.0f} s")
    node.check("holdfast cluster create --name try --node n1 --address lan=127.0.0.1 --local-quorum /var/lib/holdfast/quorum", timeout=300)
    assert_uses_module(node)
    assert "kernel module" not in cluster_check(node).out


def test_the_check_warns_before_the_reboot(node, newer):
    """Without its headers, DKMS skips the new kernel."""
    before = cluster_check(node)
    node.check(f"apt-get install linux-image-{newer}", timeout=BUILD_SECONDS)
    after = cluster_check(node)
    assert f"The kernel module is not built for Linux {newer}" in after.out and after.rc == before.rc, after
    assert_uses_module(node)


def test_the_status_reports_the_loss_after_the_reboot(lab, node, newer):
    boot(node, kernel_update.installed_kernel(node, newer, lab.state_dir))
    assert_reports_lost_module(node)
    assert "dkms install holdfast/" in cluster_check(node).out
    boot(node, lab.images)
    assert_uses_module(node)


def test_the_hint_builds_the_module_for_the_next_boot(lab, node, newer, figures):
    (command,) = re.findall(r"Before you reboot, run on that node: (.*)", cluster_check(node).out)
    install, build = command.split(" && ")
    begun = time.monotonic()
    node.check(install, timeout=BUILD_SECONDS)
    figures(f"the installation of the new headers, with DKMS, took {time.monotonic() - begun:.0f} s")
    node.check(f"modinfo -k {newer} holdfast")  # DKMS builds for a new kernel by itself.
    node.check(build, timeout=BUILD_SECONDS)
    assert "kernel module" not in cluster_check(node).out
    boot(node, kernel_update.installed_kernel(node, newer, lab.state_dir))
    assert_uses_module(node)


def test_secure_boot_refuses_a_key_that_is_not_enrolled(node):
    node.enable_secure_boot()
    boot(node, node.images)
    assert "[integrity]" in node.check("cat /sys/kernel/security/lockdown")
    assert "Key was rejected by service" in node.run("modprobe holdfast").err
    assert_reports_lost_module(node)
    checked = cluster_check(node)
    assert "mokutil --import /var/lib/dkms/mok.pub" in checked.out and checked.rc == 1, checked


def test_the_steps_of_the_guide_enroll_the_key(node):
    install, request, reboot, verify = re.findall(r"^\d\. .*?`([^`]+)`", read_guide("kernel-module.md", "Secure Boot"), re.MULTILINE)[:4]
    node.check(install, timeout=600)
    assert "SecureBoot enabled" in node.check("mokutil --sb-state")
    node.check(request, stdin=f"{PASSWORD}\n{PASSWORD}\n".encode(), timeout=120)
    assert reboot == "reboot"
    node.reboot_and_enroll_key(PASSWORD)
    assert_uses_module(node)
    assert "write-gate" in node.check(verify)
    assert "kernel module" not in cluster_check(node).out


def test_secure_boot_still_refuses_an_unsigned_module(node):
    node.check("systemctl stop holdfastd && rmmod holdfast", timeout=300)
    node.check("xz -dc $(modinfo -n holdfast) >/root/signed.ko && strip --strip-debug -o /root/unsigned.ko /root/signed.ko", timeout=120)
    assert node.check("modinfo -F signer /root/unsigned.ko").strip() == ""
    assert "Key was rejected by service" in node.run("insmod /root/unsigned.ko").err
    node.check("insmod /root/signed.ko && rmmod holdfast")


def test_an_administrator_can_give_up_the_module(node):
    section = read_guide("kernel-module.md", "Run without the module")
    remove, forget, restart = re.findall(r"^\d\. .*?`([^`]+)`", section, re.MULTILINE)
    node.check(f"{remove} && systemctl start holdfastd", timeout=BUILD_SECONDS)
    assert_reports_lost_module(node)
    node.check(f"{forget} && {restart}", timeout=300)
    node.wait("the warning ends", "holdfast --json status >/run/status && grep -q 'phase.: .member' /run/status && ! grep -q module /run/status", 300, 2)
