"""Nothing left: a deleted object leaves no process, address or hosts entry, also on a node that was off."""
from __future__ import annotations

import pathlib
import re
from collections.abc import Iterator

from configuration import ADDRESS, NAME
from history import Outcome
from observation import read
from rig import run
from rules.rule import Rule


class NothingLeft(Rule):
    name = "nothing left"

    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        #: The resource that last had each virtual IP or DNS name.
        self.users: dict[str, str] = {}

    def pending(self, outcome: Outcome) -> Iterator[str]:
        now, config = outcome.after, outcome.after.config
        self.users |= {config.resources[name].get("Address") or config.resources[name]["Name"]: name for name in config.of_type(ADDRESS, NAME)}
        self.users |= {str(instance.identity): instance.service for instance in now.running - now.processes}
        deleted_programs = {event.service for event in now.events} - config.resources.keys()
        for node in now.members:
            present = now.nodes[node].addresses | set(now.nodes[node].hosts.split())
            for item in sorted(present & self.users.keys()):
                if self.users[item] not in config.resources:
                    yield f"{node} still has {item} of the deleted resource {self.users[item]}, as an address or in its hosts file"
            if deleted_programs:
                names = self.services_with_processes(node) | {instance.service for instance in now.processes if instance.node == node}
                yield from (f"{node} still has a process of the deleted resource {name}" for name in sorted(names & deleted_programs))

    def services_with_processes(self, node: str) -> set[str]:
        """Finds the workers, which can outlive the main process of their service."""
        pids = run("ip", "netns", "pids", self.rig.node(node).ns, check=False).stdout.split()
        return {name for pid in pids for name in re.findall(r"LIFE_SERVICE=(\w+)", read(pathlib.Path(f"/proc/{pid}/environ")) or "")}
