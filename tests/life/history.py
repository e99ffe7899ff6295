"""The record of one step, and the memory that the rules keep from step to step."""
from __future__ import annotations

import collections
import dataclasses

from configuration import ADDRESS, Configuration
from observation import Event, Instance, Observation
from script import Command, Step

#: A new or restarted resource fails alone for 10 s. The rest is a margin for the delay of the observation.
PROVEN_SECONDS = 12
RESTORE_VERBS = ("apply", "rollback", "backup restore")


@dataclasses.dataclass
class Mark:
    """A moment to which a later step can return."""

    sequence: int
    config: Configuration
    #: The pid of each member's holdfastd. Only a node that is missing here, or has restarted since then, may lack this update.
    daemons: dict[str, int | None]


@dataclasses.dataclass
class Outcome:
    step: Step
    before: Observation
    #: The state when the last command had exited.
    at_exit: Observation
    #: The newest state. When the step is over, this is the state at rest.
    after: Observation
    #: The output of `whatif` before the step, if `whatif` can preview it. Empty if `whatif` failed.
    preview: dict | None = None
    #: The nodes that were outside the cluster at some time during the step.
    absent: set[str] = dataclasses.field(default_factory=set)
    #: The programs that ran on two nodes at some time during the step, although their group is not parallel.
    twice: set[str] = dataclasses.field(default_factory=set)

    @property
    def events(self) -> list[Event]:
        return self.after.events[len(self.before.events):]

    @property
    def may_lose_leases(self) -> bool:
        """Whether a fault of the network or the array was present during the step."""
        nodes = [node for seen in (self.before, self.after) for node in seen.nodes.values()]
        return self.step.event == "pause-array" or any(node.isolated or node.cut_links for node in nodes)

    def commands(self, *verbs: str) -> list[Command]:
        return [command for command in self.step.commands if command.verb in verbs]

    def succeeded(self, *verbs: str) -> list[Command]:
        return [command for command in self.commands(*verbs) if command.status == 0]

    def see(self, now: Observation) -> None:
        self.after = now
        programs = collections.Counter(instance.service for instance in now.running & now.processes)
        self.twice |= {name for name, count in programs.items()
                       if count > 1 and not any(seen.config.is_parallel(seen.config.group_of(name)) for seen in (self.before, now))}
        self.absent |= {name for name, node in now.nodes.items() if name not in now.members or node.daemon_pid != self.before.nodes[name].daemon_pid}


class Failures:
    """Upper bounds for the restarts and failovers that each group has used, counted from the services' log and the rig's faults."""

    def __init__(self) -> None:
        self.counts: collections.Counter[str] = collections.Counter()
        self.failovers: collections.Counter[str] = collections.Counter()
        #: For each group, the nodes on which a resource has used up its restarts since the group last ran.
        self.exhausted: dict[str, set[str]] = collections.defaultdict(set)
        #: For each group, the nodes on which it has started after such a failure, and has not run for PROVEN_SECONDS.
        self.attempted: dict[str, set[str]] = collections.defaultdict(set)
        #: For each group, the time at which the test saw the last such failure.
        self.exhausted_at: dict[str, float] = {}
        #: For each group, whether FailoverThreshold forbade a failover after the last such failure.
        self.was_at_threshold: dict[str, bool] = {}
        #: The services and nodes on which a failure may be final, because it does not affect the group.
        self.alone: set[tuple[str, str]] = set()
        #: The network names that lack an address, and may have failed their group for that reason.
        self.fatal_names: set[str] = set()
        self.in_repair: set[str] = set()
        #: The services that were added beside others or restarted, and have not run for PROVEN_SECONDS since then.
        self.unproven: set[str] = set()
        self._groups: dict[str, str] = {}
        self._failed_on: dict[str, str] = {}
        self._first_seen: dict[Instance, float] = {}
        self._events_read = 0

    def begin_step(self, outcome: Outcome) -> None:
        config = outcome.before.config
        self._find_proven(outcome.before)
        for command in outcome.commands("group restart", "resource restart"):
            self.unproven |= config.members(command.target) | config.dependents(command.target)
        for command in outcome.commands("resource fail"):
            for node in outcome.before.nodes_of(command.target):
                self._count(outcome.before, command.target, node)
        for command in outcome.commands("resource online", "resource offline"):
            if self.exhausted[config.group_of(command.target)]:
                self.in_repair.add(config.group_of(command.target))

    def see(self, now: Observation) -> None:
        config = now.config
        groups = {name: config.group_of(name) for name in config.resources}
        self.unproven |= {name for name, group in groups.items() if self._groups.get(name) != group and len(config.members(group)) > 1}
        self._groups = groups
        self.fatal_names = {name for name in config.names_without_address()
                            if name in self.fatal_names or config.resources[name].get("RestartAction", 2) == 2}
        for event in now.events[self._events_read:]:
            group = config.group_of(event.service)
            if event.kind in ("starting", "failed") and self._failed_on.get(group, event.node) != event.node:
                self.failovers[group] += 1
                del self._failed_on[group]
            if event.kind == "starting" and self.exhausted[group]:
                self.attempted[group].add(event.node)
            if event.kind in ("failed", "killed"):
                self._count(now, event.service, event.node)
        self._events_read = len(now.events)
        for address in config.of_type(ADDRESS):
            taken = any(instance.service != address and instance.identity == config.resources[address]["Address"] for instance in now.running)
            for name, node in now.nodes.items():
                if taken or "a" in node.cut_links:
                    # The failures of a virtual IP leave no log, so assume the worst.
                    self.counts[address] = self.failovers[config.group_of(address)] = 1000
                    self._count(now, address, name)

    def end_step(self, outcome: Outcome) -> None:
        now, config = outcome.after, outcome.after.config
        self.unproven &= set(config.resources)
        self.alone = {(service, node) for service, node in self.alone if service in config.resources and node not in now.nodes_of(service)}
        for group in list(self.exhausted):
            wanted = config.wanted(group)
            recovered = {node for node in now.nodes if wanted and now.runs_on(wanted, node)}
            if config.is_parallel(group):
                self.exhausted[group] -= recovered
            elif recovered or group not in config.groups:
                self.exhausted[group].clear()
                self._failed_on.pop(group, None)
        self.in_repair -= {command.target for command in outcome.succeeded("group online", "group delete")}
        for group in self.failovers.keys() - config.groups.keys():
            del self.failovers[group]

    def _find_proven(self, now: Observation) -> None:
        self._first_seen = {instance: self._first_seen.get(instance, now.time) for instance in now.running}
        for instance, time in self._first_seen.items():
            if now.time - time > PROVEN_SECONDS:
                self.unproven.discard(instance.service)
                self.attempted[now.config.group_of(instance.service)].discard(instance.node)

    def _count(self, now: Observation, service: str, node: str) -> None:
        properties, group = now.config.resources.get(service, {}), now.config.group_of(service)
        self.counts[service] += 1
        action = properties.get("RestartAction", 2)
        if action == 0 or self.counts[service] > properties.get("RestartThreshold", 3):
            self.exhausted[group].add(node)
            self.exhausted_at[group] = now.time
            self.was_at_threshold[group] = self.failovers[group] >= now.config.failover_threshold(group)
            self._failed_on[group] = node
            if action != 2 or service in self.unproven:
                self.alone.add((service, node))


@dataclasses.dataclass
class History:
    marks: dict[str, Mark] = dataclasses.field(default_factory=dict)
    failures: Failures = dataclasses.field(default_factory=Failures)

    def mark_of(self, command: Command) -> Mark | None:
        """Returns the mark that an argument such as {m1.backup} names."""
        return next((mark for name, mark in self.marks.items() for word in command.arguments if word.startswith(f"{{{name}.")), None)
