"""Runs the commands of the NVMe guide with Debian's nvme-cli."""

from manual import Reader

LAB = {"nodes": 2, "product": True, "nvme": True, "luns": (64,)}


def test_connect_a_namespace(lab):
    Reader(lab).follow("nvme.md", "Connect a namespace")
    settings = [node.check("cd /sys/class/nvme/nvme*/ && cat fast_io_fail_tmo ctrl_loss_tmo hostid").split() for node in lab.nodes]
    assert [found[:2] for found in settings] == [["30", "off"]] * 2
    assert settings[0][2] != settings[1][2]
