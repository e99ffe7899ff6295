"""A baseboard management controller (BMC) for each node: OpenIPMI's ipmi_sim, whose power control kills the node's processes."""
from __future__ import annotations

import subprocess

from hfcluster import NETS, Node, run, wait_for

ADDRESS = "10.99.3.254"  # in the switch namespace, on the network that a partition leaves alone
USER, PASSWORD = "admin", "MARKEDpassword"

CONFIGURATION = """name "{name}"
set_working_mc 0x20
startlan 1
addr {address} {port}
priv_limit admin
guid a123456789abcdefa123456789abcdef
endlan
chassis_control "{control}"
user 2 true "{user}" "{password}" admin 10 md5
"""
COMMANDS = "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02\nmc_enable 0x20\n"
# ipmi_sim calls this with "get power" or "set power 0". The node is stopped first, so that it sends no last messages.
CONTROL = """#!/bin/sh
cd "$(dirname "$0")"
case "$*" in
"get power") [ -e off ] && echo power:0 || echo power:1;;
"set power 0")
    echo off >>commands
    [ -e ignores-off ] && exit 0
    kill -STOP $(ip netns pids {namespace})
    for net in {nets}; do ip link set dev "$net"{number} down; ip -n {namespace} addr flush dev "$net"; done
    while pids=$(ip netns pids {namespace}) && [ -n "$pids" ]; do kill -KILL $pids; done
    touch off;;
esac
"""


class Bmc:
    """Use as a context manager, inside that of the cluster."""

    def __init__(self, node: Node):
        self.node, self.port = node, 6230 + node.number
        self.folder = node.cluster.folder / f"bmc-{node.name}"
        self.inside = ["ip", "netns", "exec", node.cluster.switch]

    def __enter__(self) -> Bmc:
        self.folder.mkdir()
        control = self.folder / "control"
        control.write_text(CONTROL.format(namespace=self.node.ns, nets=" ".join(NETS), number=self.node.number))
        control.chmod(0o755)
        (self.folder / "lan.conf").write_text(
            CONFIGURATION.format(name=self.node.name, address=ADDRESS, port=self.port, control=control, user=USER, password=PASSWORD))
        (self.folder / "bmc.emu").write_text(COMMANDS)
        self.process = subprocess.Popen([*self.inside, "ipmi_sim", "-n", "-c", "lan.conf", "-f", "bmc.emu", "-s", "."], cwd=self.folder,
                                        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        try:
            wait_for("the BMC listens", lambda: run(*self.inside, "ss", "-Huln", f"sport = :{self.port}").stdout)
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_) -> None:
        self.process.kill()
        self.process.wait()

    @property
    def is_off(self) -> bool:
        return (self.folder / "off").exists()

    @property
    def was_ordered_off(self) -> bool:
        return (self.folder / "commands").exists()

    def ignore_power_off(self) -> None:
        (self.folder / "ignores-off").touch()

    def power_on(self) -> None:
        self.node.kill_all()  # reaps holdfastd
        (self.folder / "off").unlink()
        self.node.power_on()
