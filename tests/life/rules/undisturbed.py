"""Undisturbed: a running service or node stops only for a cause that concerns it."""
from __future__ import annotations

from collections.abc import Iterator

from configuration import ADDRESS, Configuration, differences
from history import Outcome
from observation import Instance, Observation
from rules.rule import Rule
from rules.truthful import is_refusal
from script import Command

RELATIONS = ("Requires", "SameNodeAs", "ApartFrom", "PreferApartFrom", "Parallel")
#: A failed health or link check can still move a group for this time after its repair.
CHECK_DELAY_SECONDS = 10
NODE_EVENTS = ("cut-power", "shut-down", "reboot", "restart-daemon")


class Undisturbed(Rule):
    name = "undisturbed"

    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        #: The instances that an unfinished command may still stop.
        self.ordered: set[Instance] = set()
        #: The pids of holdfastd that an unfinished command may still stop.
        self.ordered_daemons: set[int | None] = set()
        #: For each group, when it last had a failed check.
        self.failed_checks: dict[str, float] = {}

    def check(self, outcome: Outcome) -> Iterator[str]:
        yield from self.check_nodes(outcome)
        for instance in self.stops_without_cause(outcome, self.reconfigured(outcome)):
            yield f"{instance.service} of group {outcome.before.config.group_of(instance.service)} stopped on {instance.node} without a cause"

    def stops_without_cause(self, outcome: Outcome, reconfigured: set[str]) -> list[Instance]:
        before, after = outcome.before, outcome.after
        ordered = set().union(*(self.named_by(command, before) for command in outcome.step.commands if not is_refusal(command, outcome)))
        if any(command.status not in (0, 2) for command in outcome.step.commands):
            self.ordered |= {instance for instance in before.running if instance.service in ordered}
        direct = ordered | {instance.service for instance in self.ordered & before.running} | reconfigured
        lost_nodes = outcome.absent | {node for node in before.nodes if before.config.is_paused(node) or after.config.is_paused(node)}
        if outcome.commands("cluster patch", "cluster shutdown"):
            lost_nodes = set(before.nodes)
        # The loss of a node does not concern the instances of a parallel group on other nodes.
        direct |= {instance.service for instance in before.running
                   if instance.node in lost_nodes and not before.config.is_parallel(before.config.group_of(instance.service))}
        movers = self.may_move(outcome)
        concerned = set().union(*(self.spread(outcome, config, direct, movers) for config in (before.config, after.config)))
        return [instance for instance in sorted(before.running - after.running | self.interrupted_addresses(outcome), key=str)
                if instance.service not in concerned and instance.node not in lost_nodes]

    @staticmethod
    def interrupted_addresses(outcome: Outcome) -> set[Instance]:
        """A virtual IP looks the same after a restart. Without a lease, its node removes it for a while."""
        if outcome.may_lose_leases or outcome.absent:
            return set()
        removed = {name: node.removed_addresses[len(outcome.before.nodes[name].removed_addresses):] for name, node in outcome.after.nodes.items()}
        return {instance for instance in outcome.before.running if instance.identity in removed[instance.node]}

    def check_nodes(self, outcome: Outcome) -> Iterator[str]:
        before, after = outcome.before, outcome.after
        named = set(outcome.step.arguments) if outcome.step.event in NODE_EVENTS else set()
        for command in outcome.commands("node stop", "node evict", "node replace", "cluster shutdown", "cluster patch"):
            nodes = {command.target} & before.nodes.keys() if command.words[0] == "node" else set(before.nodes)
            named |= nodes
            if command.status not in (1, 2):
                self.ordered_daemons |= {before.nodes[name].daemon_pid for name in nodes}
        for name, node in before.nodes.items():
            if not node.daemon_pid or name in named or node.daemon_pid in self.ordered_daemons:
                continue
            joins = [seen.config.nodes.get(name, {}).get("Joins") for seen in (before, after)]
            if after.nodes[name].daemon_pid != node.daemon_pid:
                yield f"holdfastd exited on {name} without a cause"
            elif name in before.members and all(joins) and joins[0] != joins[1] and not outcome.may_lose_leases:
                yield f"{name} left the cluster and joined again without a cause"

    @staticmethod
    def named_by(command: Command, before: Observation) -> set[str]:
        config = before.config
        if command.verb in ("group offline", "group restart", "group move") or (command.verb == "group online" and command.option("--node")):
            return config.members(command.target)
        if command.verb in ("resource offline", "resource restart", "resource move"):
            return config.dependents(command.target)
        if command.verb == "resource fail":
            return config.members(config.group_of(command.target))
        if command.verb in ("node stop", "node evict", "node replace") or "--drain" in command.words:
            return {instance.service for instance in before.running if instance.node == command.target}
        return set()

    @staticmethod
    def reconfigured(outcome: Outcome) -> set[str]:
        """The resources that are no longer wanted, or whose place or order has changed."""
        old, new = outcome.before.config, outcome.after.config
        found = {name for name in old.resources if not new.is_wanted(name) and outcome.before.nodes_of(name)}
        for table, name, key in differences(old, new):
            if table == "groups" and key in RELATIONS:
                found |= old.members(name)
            elif table == "resources" and key in ("Group", "Dependencies"):
                found |= old.dependents(name) | new.dependents(name)
            elif table == "resources" and key in ("", "PossibleOwners") and new.is_parallel(group := old.group_of(name) or new.group_of(name)):
                found |= old.members(group)
        return found.union(*(old.members(group) for group in old.groups if old.in_maintenance(group) and not new.in_maintenance(group)))

    def may_move(self, outcome: Outcome) -> set[str]:
        """The groups that their own policy may stop or move."""
        before, after, config = outcome.before, outcome.after, outcome.after.config
        found = set()
        for group, properties in config.groups.items():
            nodes = before.group_nodes(group)
            states = [state for seen in (before, after) for state in seen.nodes.values()]
            has_address = config.members(group) & set(config.of_type(ADDRESS))
            if has_address and any("a" in state.cut_links or state.isolated for state in states):
                self.failed_checks[group] = after.time
            if "HealthProgram" in properties and config.failover_threshold(group) > 0 and any(group in state.unhealthy for state in states):
                self.failed_checks[group] = after.time
            check_failed = before.time - self.failed_checks.get(group, -CHECK_DELAY_SECONDS) < CHECK_DELAY_SECONDS
            fails_back = properties.get("AutoFailbackType") and nodes - set(properties.get("PreferredOwners", [])[:1])
            separates = any(nodes & (before.group_nodes(rival) | after.group_nodes(rival) | {after.owner(rival)})
                            for rival in config.related(group, "PreferApartFrom"))
            leader = config.leader(group)
            misplaced = leader != group and any(not all(config.allows(name, node) for name in config.members(group))
                                                or (not nodes and any(node in before.group_nodes(rival) for rival in config.enforced_rivals(group)))
                                                for node in before.group_nodes(leader))
            # A Failed group is retried on a node that has become available.
            retries = (outcome.commands("node resume") or set(after.members) - set(before.members)) and any(
                shown["name"] == group and shown["state_text"] == "Failed" for member in before.members for shown in before.nodes[member].status["groups"])
            if check_failed or fails_back or separates or misplaced or retries:
                found |= config.unit(group)
        return found

    def spread(self, outcome: Outcome, config: Configuration, direct: set[str], movers: set[str]) -> set[str]:
        """Adds the resources that failures and relations connect to the directly concerned resources."""
        groups = set(movers)
        has_started = {event.service for event in outcome.before.events if event.kind == "started"}
        failed = {event.service for event in outcome.events if event.kind in ("failed", "killed")}
        failed |= {command.target for command in outcome.commands("resource fail")}
        for service in failed:
            group = config.group_of(service)
            moves_leader = has_started & config.members(group) and config.failover_threshold(group) > 0
            groups |= config.unit(group) if moves_leader else {group}
        for command in outcome.commands("group move", "group online"):
            if (command.verb == "group move" or command.option("--node")) and not is_refusal(command, outcome):
                groups |= config.unit(command.target)
        affected = groups | {config.group_of(name) for name in direct}
        while more := {group for group in config.groups if group not in groups and self.follows(outcome, config, group, affected)}:
            groups |= more
            affected |= more
        return direct.union(*map(config.members, groups))

    @staticmethod
    def follows(outcome: Outcome, config: Configuration, group: str, affected: set[str]) -> bool:
        """Whether a relation lets the group stop because of another group."""
        if affected & {*config.related(group, "Requires"), *config.related(group, "SameNodeAs")}:
            return True
        nodes, after = outcome.before.group_nodes(group), outcome.after
        if any(nodes - {after.owner(leader)} for leader in config.related(group, "SameNodeAs")):
            return True
        return any(rival in affected or nodes & (after.group_nodes(rival) | {after.owner(rival)}) for rival in config.related(group, "ApartFrom"))
