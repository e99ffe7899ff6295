"""The steps that are not commands: faults, repairs, and changes of files."""
from __future__ import annotations

import os
import signal
import time
import tomllib

from observation import Observation, is_alive
from rig import NETS, Rig


class Events:
    """Each public method is the step of that name. An event that does not apply to the current state has no effect."""

    def __init__(self, rig: Rig, now: Observation) -> None:
        self._rig, self._now = rig, now

    def wait(self, seconds: str) -> None:
        time.sleep(float(seconds))

    def cut_power(self, *nodes: str) -> None:
        for node in nodes:
            self._rig.node(node).cut_power()

    def boot(self, *nodes: str) -> None:
        for node in map(self._rig.node, nodes):
            if not node.daemon_pid:
                node.boot()

    def shut_down(self, node: str) -> None:
        self._rig.node(node).stop()
        self.cut_power(node)

    def reboot(self, node: str) -> None:
        self.shut_down(node)
        self.boot(node)

    def restart_daemon(self, node: str) -> None:
        """Sends the signal of `systemctl restart`."""
        machine = self._rig.node(node)
        if machine.daemon_pid:
            machine.signal_service(signal.SIGINT)
            machine.process.wait(60)
            machine.process = None
            machine.start()

    def start_new_node(self, node: str) -> None:
        """Starts holdfastd after `cluster join --no-start`."""
        machine = self._rig.node(node)
        if machine.config.exists() and not machine.daemon_pid:
            machine.localise()
            machine.boot()

    def cut_link(self, node: str, net: str) -> None:
        self._rig.node(node).cut_links.add(net)
        self._rig.node(node).port(net, False)

    def isolate(self, node: str) -> None:
        """Drops the packets between this node and the others. All nodes still reach the array."""
        machine = self._rig.node(node)
        machine.isolated = True
        for other in self._rig.nodes:
            if other is not machine:
                for receiver, sender in (machine, other), (other, machine):
                    receiver.block(sender, nets=NETS)
                    receiver.block_portal(sender.spare_address)

    def repair_network(self) -> None:
        for machine in self._rig.nodes:
            machine.unblock()
            machine.unblock_portal()
            for net in machine.cut_links:
                machine.port(net, machine.powered)
            machine.isolated, machine.cut_links = False, set()

    def pause_array(self, seconds: str) -> None:
        self._rig.target.freeze()
        self.wait(seconds)
        self._rig.target.thaw()

    def erase_quorum(self) -> None:
        """Empties the quorum LUN, if it is the only witness and the cluster is down."""
        quorum = tomllib.loads(self._rig.nodes[0].config.read_text())["quorum"]
        if not self._now.members and not quorum.get("witnesses") and quorum["device"].startswith("iscsi://"):
            number = int(quorum["device"].rpartition("/")[2])
            self._rig.target.remove_lun(number)
            self._rig.target.add_lun(number, 64)

    def break_witness(self, how: str) -> None:
        """Kills, freezes or erases the first outside witness, if the quorum has several."""
        witness = self._rig.outside[0]
        devices = self._now.config.stored("cluster", "Witnesses", [])
        if len(devices) > 1 and witness.device in devices and not self._rig.has_broken_witness:
            self._rig.has_broken_witness = True
            {"kill": witness.kill, "freeze": witness.freeze, "erase": witness.lose_file}[how]()

    def repair_witness(self) -> None:
        self._rig.outside[0].start()
        self._rig.outside[0].thaw()
        self._rig.has_broken_witness = False

    def break_service(self, service: str, node: str) -> None:
        """Makes each later start on that node fail."""
        self._rig.node(node).path(f"/srv/broken/{service}").touch()

    def repair_service(self, service: str, node: str) -> None:
        self._rig.node(node).path(f"/srv/broken/{service}").unlink(missing_ok=True)

    def break_health(self, group: str, node: str) -> None:
        self._rig.node(node).path(f"/srv/unhealthy/{group}").touch()

    def repair_health(self, group: str, node: str) -> None:
        self._rig.node(node).path(f"/srv/unhealthy/{group}").unlink(missing_ok=True)

    def crash(self, service: str) -> None:
        """Kills the program on the first node that runs it."""
        for instance in sorted(self._now.running & self._now.processes):
            if instance.service == service:
                with self._rig.service_log.open("a") as log:
                    log.write(f"killed {service} {instance.node} {instance.identity}\n")
                if is_alive(instance.identity):
                    os.kill(instance.identity, signal.SIGKILL)
                return

    def write(self, service: str, file: str, text: str) -> None:
        """Changes a file on the nodes that run the service."""
        for node in self._now.nodes_of(service):
            self._rig.node(node).path(file).write_text(text)
