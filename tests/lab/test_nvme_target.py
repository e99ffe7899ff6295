"""Holdfast's own NVMe/TCP initiator against the Linux target: the commands, the takeover check, and races of two challengers."""

import os
import re
import subprocess

from conftest import BUILD
from holdfast_lab.nvme import NQN

LAB = {"nodes": 0, "nets": ("san",), "luns": (64,), "nvme": True}


def test_the_initiator_and_1000_races(lab, figures):
    done = subprocess.run(lab.outside([str(BUILD / "tests/nvme_test"), "--gtest_filter=NvmeTarget.*"]), capture_output=True, text=True,
                          env={**os.environ, "HOLDFAST_TEST_NVME": f"{lab.storage.portal} {NQN} 1"}, timeout=600)
    assert done.returncode == 0 and "SKIPPED" not in done.stdout, done.stdout + done.stderr
    figures(f"nvmet of Linux {lab.storage.images.kernel_version}: " + re.search("1000 races.*", done.stdout)[0])
