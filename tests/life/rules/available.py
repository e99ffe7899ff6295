"""Available: a wanted service runs whenever some node could run it under the configured rules."""
from __future__ import annotations

from collections.abc import Iterator

from configuration import ADDRESS
from history import Outcome
from observation import Observation
from rules.rule import Rule

FIRST_RETRY_SECONDS = 60


class Available(Rule):
    name = "available"

    def pending(self, outcome: Outcome) -> Iterator[str]:
        now, config = outcome.after, outcome.after.config
        if not now.members:
            if any(node.daemon_pid for node in now.nodes.values()):
                yield "holdfastd runs, but no node has the quorum"
            return
        if not any(node.isolated or node.cut_links for node in now.nodes.values()):
            yield from (f"holdfastd runs on {name}, but the node does not join" for name in config.nodes
                        if now.nodes[name].daemon_pid and name not in now.members)
        if any(config.node_in_maintenance(node) for node in config.nodes if node not in now.members):
            return
        for group in config.groups:
            if config.in_maintenance(group) or group in self.history.failures.in_repair:
                continue
            suitable = [node for node in now.members if self.could_run(outcome, group, node)]
            if config.is_parallel(group):
                missing = [node for node in suitable if not now.runs_on(self.expected(now, group, node), node)]
            else:
                missing = [] if any(now.runs_on(self.expected(now, group, node), node) for node in now.group_nodes(group) or suitable) else suitable
            if missing:
                stopped = sorted(service for service in self.expected(now, group, missing[0]) if missing[0] not in now.nodes_of(service))
                yield f"group {group} does not run {', '.join(stopped)}, although {' and '.join(missing)} could run it"
            elif not suitable and (stopped := sorted(self.working(outcome, group) - self.running(now, group))):
                yield f"group {group} has no node, and does not keep {', '.join(stopped)} running"

    def working(self, outcome: Outcome, group: str) -> set[str]:
        """The services that a failed group must keep running on its owner."""
        now, config, failures = outcome.after, outcome.after.config, self.history.failures
        node = now.owner(group)
        if config.is_parallel(group) or node not in now.members or node not in failures.exhausted[group] or now.owner(config.leader(group)) != node:
            return set()
        if not self.requirements_run(now, group, node) or self.is_occupied(now, group, node):
            return set()
        if not all(config.allows(name, node) for name in config.members(group)):
            return set()
        failed = {name for name in config.members(group) if failures.counts[name] or name in now.nodes[node].broken}
        return {service for service in config.wanted(group) if not config.dependencies(service) & failed}

    def expected(self, now: Observation, group: str, node: str) -> set[str]:
        """The wanted services, without those that fail alone or may not run on the node of their running group."""
        config = now.config
        excused = {service for service, failed_on in self.history.failures.alone if failed_on == node or not now.group_nodes(group)}
        excused |= {name for name in config.members(group) if not config.allows(name, node)}
        return {service for service in config.wanted(group) if not config.dependencies(service) & excused}

    def could_run(self, outcome: Outcome, group: str, node: str) -> bool:
        now, config = outcome.after, outcome.after.config
        if not self.suits(outcome, group, node):
            return False
        leader = config.leader(group)
        if leader == group or node in (now.group_nodes(leader) or {now.owner(leader)}):
            return all(config.wanted(name) <= self.running(now, name) for name in config.related(group, "SameNodeAs"))
        # The leader moves for the sake of a follower. A running leader does so only if the follower has been online.
        if now.group_nodes(leader) and not config.stored(f"groups/{group}", "HasRun"):
            return False
        return all(self.suits(outcome, name, node) and not config.in_maintenance(name) and config.failover_threshold(name) > 0
                   for name in config.unit(group)) and not self.history.failures.exhausted[group] and not now.group_nodes(group)

    def suits(self, outcome: Outcome, group: str, node: str) -> bool:
        now, config, failures = outcome.after, outcome.after.config, self.history.failures
        wanted, state = config.wanted(group), now.nodes[node]
        if wanted & state.broken or ("a" in state.cut_links and wanted & set(config.of_type(ADDRESS))):
            return False
        if node in failures.exhausted[group] or not all(config.allows(name, node) for name in config.members(group)):
            return False
        if not config.is_parallel(group):
            if failures.exhausted[group] and (failures.failovers[group] >= config.failover_threshold(group) or self.awaits_retry(now, group, node)):
                return False
            # A paused node takes no group, but keeps its own.
            if config.is_paused(node) and (node in outcome.absent or node not in outcome.before.group_nodes(group) | now.group_nodes(group)):
                return False
        elif config.is_paused(node) and node not in outcome.before.group_nodes(group):
            return False
        return self.requirements_run(now, group, node) and not self.is_occupied(now, group, node)

    def awaits_retry(self, now: Observation, group: str, node: str) -> bool:
        """Whether an interrupted attempt, or the FailoverThreshold at the time of the failure, keeps the group off the node until its timed retry."""
        config, failures = now.config, self.history.failures
        pause = FIRST_RETRY_SECONDS * 2 ** config.stored(f"groups/{group}", "Retries", 0)
        # The machines must confirm the product's list of tried nodes.
        was_interrupted = config.has_tried(group, node) and node in failures.attempted[group]
        return (was_interrupted or failures.was_at_threshold[group]) and now.time < failures.exhausted_at[group] + pause

    @staticmethod
    def running(now: Observation, group: str) -> set[str]:
        return set(filter(now.nodes_of, now.config.services(group)))

    def requirements_run(self, now: Observation, group: str, node: str) -> bool:
        config = now.config
        for required in config.related(group, "Requires"):
            services = config.services(required)
            nodes = [node] if config.is_parallel(required) else now.members
            if not services or not all(map(config.is_wanted, config.members(required))) or not any(now.runs_on(services, name) for name in nodes):
                return False
            if config.members(required) & self.history.failures.fatal_names:
                return False
        return True

    @staticmethod
    def is_occupied(now: Observation, group: str, node: str) -> bool:
        """Whether the node has a group to which this group gives way. A group that is switched off and has stopped takes no room."""
        config = now.config
        rivals = config.enforced_rivals(group) | set(config.related(config.leader(group), "ApartFrom"))
        rivals |= {name for name in config.groups if group in config.related(name, "ApartFrom") and config.in_maintenance(name)}
        return any(node in now.group_nodes(rival) or (now.owner(rival) == node and (config.stored(f"groups/{rival}", "PersistentState")
                                                                                    or config.wanted(rival))) for rival in rivals)
