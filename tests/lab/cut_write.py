"""Cuts a node off from the target in the middle of a write, and reads the proof from the target's log."""

from __future__ import annotations

import contextlib
import re
import time
from collections.abc import Iterator

from holdfast_lab import Lab, config
from holdfast_lab.machine import Machine

# A write of 4 or 8 KiB ends with a frame of this size. That frame is dropped, and so is all later iSCSI traffic of the node.
# A frame that begins with opcode 1 is spared: it holds a whole write of 1 KiB, and its loss would leave no command in the target.
RULES = """table bridge cut_write {{
  set senders {{ type ipv4_addr; flags dynamic; size 1; }}
  chain forward {{
    type filter hook forward priority 0;
    iifname {tap} tcp sport {{ {ports} }} tcp dport 3260 meta length 1000-1400 @th,256,8 != 1 add @senders {{ ip saddr }}
    ip saddr @senders tcp dport 3260 drop
  }}
}}"""


class TargetLog:
    """The messages of the target since this object was created, including those about resets."""

    def __init__(self, lab: Lab):
        self.storage = lab.storage
        self.storage.check("for f in core_tmr_lun_reset target_show_cmd; do echo func $f +p >/proc/dynamic_debug/control; done; dmesg -C")

    def text(self) -> str:
        return self.storage.check("dmesg")

    def missed_data(self) -> bool:
        """True if the timer for the data of a write expired."""
        return "Unable to recover from DataOut timeout" in self.text()

    def reset_met_a_write(self) -> bool:
        return bool(re.search(r"LUN_RESET: cmd 0x[28]a:.* t_state WRITE_PENDING", self.text()))

    def held_a_write(self) -> bool:
        """True if a write waited for its data until a reset or the end of its connection. Short pings can come before the reset."""
        return self.reset_met_a_write() or bool(re.search(r"wait_for_tasks: Stopping cmd 0x[28]a:.*fabric_stop", self.text()))

    def resets(self) -> int:
        return self.text().count("LUN_RESET: TMR starting")


def own_session_ports(node: Machine) -> list[str]:
    """The local ports of the iSCSI sessions that holdfastd has opened itself, for an iscsi:// quorum."""
    return re.findall(r":(\d+) +\S+:3260 .*holdfastd", node.check("ss -Htnp"))


@contextlib.contextmanager
def cut_write(lab: Lab, node: Machine, ports: list[str]) -> Iterator[float]:
    """Yields the time of the cut as soon as a write of `node` has lost its last frame. The node stays cut off within the block.

    The write comes from one of `ports`, or from any port if the list is empty.
    """
    node.check("ip link set back gso_max_segs 1")  # The frames travel one by one, as on a cable.
    lab.network.run(["nft", RULES.format(tap=node.nics["back"].tap, ports=", ".join(ports) or "1-65535")])
    try:
        config.wait_for("a write is cut", lambda: "elements" in lab.network.run(["nft", "list set bridge cut_write senders"]), 60, 0.005)
        yield time.time()
    finally:
        lab.network.run(["nft", "delete table bridge cut_write"])
