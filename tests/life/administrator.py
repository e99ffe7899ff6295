"""The random choices from which the actions build their steps."""
from __future__ import annotations

import itertools
import random
import shlex
from collections.abc import Iterable

from configuration import ADDRESS, NAME, PROGRAM, Configuration
from rig import FILES, HOSTS_FILE, SERVICES
from runner import Runner

GROUPS = ("a", "b", "c", "d")
RESOURCES = {name: PROGRAM for name in SERVICES} | {"ip1": ADDRESS, "ip2": ADDRESS, "name1": NAME}
ADDRESSES = ("10.99.1.51", "10.99.1.52", "10.99.1.53")
RELATIONS = ("Requires", "Dependencies", "SameNodeAs", "ApartFrom", "PreferApartFrom")
FEATURES = (*RELATIONS, "Parallel", "PreferredOwners", "AutoFailbackType", "FailoverThreshold", "AntiAffinityClassNames", "HealthProgram", "Priority",
            "PossibleOwners", "CheckpointFiles", "RestartAction", "SeparateMonitor", "slow services", ADDRESS, NAME)


class Administrator:
    """Sees the configuration and the rig, but not the place of a group. A seed thus gives the same steps when the load changes a placement."""

    def __init__(self, runner: Runner, chance: random.Random) -> None:
        self.runner, self.chance = runner, chance
        self.features: set[str] = set()
        self.numbers = itertools.count(1)
        #: This node gets more commands than the others, because its replica has the shortest history.
        self.last_booted = ""
        self._recent: list[str] = []

    @property
    def config(self) -> Configuration:
        return self.runner.now.config

    def nodes_on(self) -> list[str]:
        return [node.name for node in self.runner.rig.nodes if node.daemon_pid]

    def nodes_off(self) -> list[str]:
        return [name for name in sorted(self.config.nodes) if name not in self.nodes_on()]

    def network_works(self) -> bool:
        return not any(node.isolated or node.cut_links for node in self.runner.rig.nodes)

    def all_is_well(self) -> bool:
        return not self.nodes_off() and self.network_works()

    def shuffled(self, items: Iterable[str]) -> list[str]:
        items = sorted(items)
        return self.chance.sample(items, len(items))

    def sometimes(self, *words: str, probability: float = 0.3) -> tuple[str, ...]:
        return words if self.chance.random() < probability else ()

    def uses(self, feature: str, probability: float = 0.5) -> bool:
        return feature in self.features and self.chance.random() < probability

    def pick(self, names: Iterable[str]) -> str:
        """Prefers the objects of recent steps, so that consecutive steps interact. Without a candidate, returns a name that does not exist."""
        names = sorted(names)
        recent = [name for name in self._recent if name in names]
        name = self.chance.choice(recent if recent and self.chance.random() < 0.6 else names or ["missing"])
        self._recent = [*self._recent[-6:], name]
        return name

    def node(self) -> str:
        return self.chance.choice(sorted(self.config.nodes))

    def group(self) -> str:
        return self.pick(self.config.groups)

    def resource(self) -> str:
        return self.pick(self.config.resources)

    def program(self) -> str:
        return self.pick(self.config.of_type(PROGRAM))

    def file_of(self, service: str) -> str:
        return self.pick([file for file in FILES if f"/{service}." in file] or FILES)

    def command(self, *words: str, on: str = "") -> str:
        return f"{on or self.chance.choice(self.nodes_on() + self._returned() or ['n1'])}: {shlex.join(words)}"

    def _returned(self) -> list[str]:
        return [node for node in self.nodes_on() if node == self.last_booted] * 2

    def some_nodes(self) -> str:
        return ",".join(self.shuffled(self.config.nodes)[:self.chance.randint(1, 3)])

    def group_properties(self, group: str) -> list[str]:
        if self.config.is_parallel(group):
            return []
        choices = {"PreferredOwners": self.some_nodes(), "AutoFailbackType": "1", "FailoverThreshold": self.chance.choice(("0", "0", "1", "10")),
                   "AntiAffinityClassNames": "heavy", "Priority": self.chance.choice(("1000", "3000"))}
        found = [f"{name}={value}" for name, value in choices.items() if self.uses(name, 0.8)]
        relations, others = [name for name in RELATIONS if self.uses(name, 0.9)], self.config.groups.keys() - {group}
        if relations and others:
            found.append(f"{self.chance.choice(relations)}={self.pick(others)}")
        if self.uses("HealthProgram", 0.7):
            found += ["HealthProgram=test ! -e /srv/unhealthy/$HOLDFAST_GROUP", "HealthInterval=1"]
        return found

    def resource_properties(self, resource: str, group: str) -> list[str]:
        choices = {"PossibleOwners": self.some_nodes(), "RestartAction": self.chance.choice(("0", "1", "2")), "SeparateMonitor": "1"}
        found = [f"{name}={value}" for name, value in choices.items() if self.uses(name, 0.3)]
        others = self.config.services(group) - self.config.dependents(resource)
        if RESOURCES.get(resource) != NAME and others and self.chance.random() < 0.4:
            found.append(f"Dependencies={self.pick(others)}")
        return found

    def free_address(self) -> str:
        used = {values.get("Address") for values in self.config.resources.values()}
        return self.chance.choice([address for address in ADDRESSES if address not in used])

    def parameters(self, resource: str, group: str) -> list[str]:
        """The properties that a new resource needs."""
        if RESOURCES[resource] == ADDRESS:
            return [f"Address={self.free_address()}", "PrefixLength=24", "Network=a", "ValidLifetime=10"]
        if RESOURCES[resource] == NAME:
            address = self.pick(self.config.members(group) & set(self.config.of_type(ADDRESS)))
            return [f"Name={resource}.cluster.test", "DnsServer=10.99.1.254", "KeyFile={dns-key}", "UpdateTimeout=500", f"HostsFile={HOSTS_FILE}",
                    f"Dependencies={address}"]
        times = "1 1" if self.uses("slow services") else "0 0"
        found = [f"CommandLine={{program}} {resource} {times}", "WaitForReady=1", f"RestartThreshold={self.chance.choice((0, 1, 1, 3))}"]
        return found + ([f"CheckpointFiles={self.file_of(resource)}"] if self.uses("CheckpointFiles", 0.7) and not self.config.is_parallel(group) else [])
