"""Reads the state of all machines at one moment."""
from __future__ import annotations

import dataclasses
import json
import pathlib
import re
import subprocess
import time
from typing import NamedTuple

from configuration import ADDRESS, Configuration
from rig import BUILD, FILES, HOSTS_FILE, SERVICE, Machine, Rig, patient, run


class Event(NamedTuple):
    """One line of the services' log."""

    kind: str
    service: str
    node: str
    pid: int


class Instance(NamedTuple):
    """A service on a node. `identity` is the pid of a program, or the address of a virtual IP."""

    service: str
    node: str
    identity: int | str


@dataclasses.dataclass
class NodeState:
    daemon_pid: int | None
    isolated: bool
    cut_links: set[str]
    broken: set[str]
    unhealthy: set[str]
    addresses: set[str]
    removed_addresses: list[str]
    hosts: str
    files: dict[str, str | None]
    #: The output of `holdfast status`, or None if holdfastd did not answer.
    status: dict | None


@dataclasses.dataclass
class Observation:
    time: float
    nodes: dict[str, NodeState]
    #: The nodes that have the quorum.
    members: list[str]
    config: Configuration
    #: The whole log of the services.
    events: list[Event]
    running: set[Instance]
    #: The programs that have a process, also while they start or stop.
    processes: set[Instance]

    def nodes_of(self, service: str) -> set[str]:
        return {instance.node for instance in self.running if instance.service == service}

    def group_nodes(self, group: str) -> set[str]:
        """The nodes on which any service of the group runs."""
        return set().union(*map(self.nodes_of, self.config.services(group)))

    def runs_on(self, services: set[str], node: str) -> bool:
        return all(node in self.nodes_of(service) for service in services)

    @property
    def status(self) -> dict | None:
        return self.nodes[self.members[0]].status if self.members else None

    def owner(self, group: str) -> str:
        """The owner according to the status. Only an offline group needs this, because it has no process."""
        return next((entry["owner"] for entry in (self.status or {}).get("groups", []) if entry["name"] == group), "")


def query(node: Machine, *words: str):
    """Runs a read-only command, and returns its JSON output or None."""
    try:
        done = run(*node.in_network, BUILD / "bin/holdfast", "--socket", node.socket, "--json", *words, check=False, timeout=patient(20))
        return json.loads(done.stdout)
    except (subprocess.TimeoutExpired, ValueError):
        return None


def read(path: pathlib.Path) -> str | None:
    try:
        return path.read_text(errors="replace")
    except OSError:
        return None


def is_alive(pid: int) -> bool:
    return SERVICE.name in (read(pathlib.Path(f"/proc/{pid}/cmdline")) or "")


def is_suspended(pid: int) -> bool:
    return ") T " in (read(pathlib.Path(f"/proc/{pid}/stat")) or "")


def read_node(node: Machine, status: dict | None) -> NodeState:
    addresses = set(re.findall(r"inet ([\d.]+)", run(*node.in_network, "ip", "-4", "-o", "addr").stdout))
    broken, unhealthy = ({path.name for path in node.path(directory).iterdir()} for directory in ("/srv/broken", "/srv/unhealthy"))
    return NodeState(node.daemon_pid, node.isolated, set(node.cut_links), broken, unhealthy, addresses, node.removed_addresses(),
                     read(node.path(HOSTS_FILE)) or "", {file: read(node.path(file)) for file in FILES}, status)


class Observer:
    def __init__(self, rig: Rig) -> None:
        self.rig = rig
        self.config = Configuration({}, {})
        self.sequence = None
        self.ended: set[int] = set()  # positions in the log of the services
        self.addresses: set[Instance] = set()

    def observe(self) -> Observation:
        statuses = {node.name: query(node, "status") if node.daemon_pid else None for node in self.rig.nodes}
        members = [name for name, status in statuses.items() if status and status.get("phase") == "member"]
        members.sort(key=lambda name: name != statuses[name]["quorum"]["owner_name"])
        if members:
            self.read_configuration(self.rig.node(members[0]), statuses[members[0]]["quorum"]["last_sequence"])
        nodes = {node.name: read_node(node, statuses[node.name]) for node in self.rig.nodes}
        lines = self.rig.service_log.read_text().split("\n")[:-1]
        events = [Event(kind, service, node, int(pid)) for kind, service, node, pid in map(str.split, lines)]
        latest = {Instance(event.service, event.node, event.pid): event.kind for event in events}
        # A process that ended without an event stays ended, because another process may get its pid.
        positions = {Instance(event.service, event.node, event.pid): position for position, event in enumerate(events)}
        self.ended |= {position for instance, position in positions.items()
                       if position not in self.ended and (latest[instance] in ("stopped", "failed", "killed") or not is_alive(instance.identity))}
        processes = {instance for instance, position in positions.items() if position not in self.ended}
        programs = {instance for instance in processes if latest[instance] == "started" and not is_suspended(instance.identity)}
        self.find_addresses(nodes)
        return Observation(time.monotonic(), nodes, members, self.config, events, programs | self.addresses, processes)

    def read_configuration(self, node: Machine, sequence: int) -> None:
        if sequence != self.sequence:
            export, database = query(node, "cluster", "export"), query(node, "db", "export")
            if export and database:
                self.config, self.sequence = Configuration(export, database), sequence

    def find_addresses(self, nodes: dict[str, NodeState]) -> None:
        """A running virtual IP keeps its address until its next start, even if the property has changed."""
        self.addresses = {known for known in self.addresses if known.identity in nodes[known.node].addresses and known.service in self.config.resources}
        for name in self.config.of_type(ADDRESS):
            address = self.config.resources[name]["Address"]
            for node, state in nodes.items():
                if address in state.addresses and not any(known.node == node and known.identity == address for known in self.addresses):
                    self.addresses.add(Instance(name, node, address))
