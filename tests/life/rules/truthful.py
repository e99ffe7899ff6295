"""Truthful: exit status 0 means that the effect is there, a refusal changes nothing, and `status` and `whatif` agree with the machines."""
from __future__ import annotations

import re
from collections.abc import Iterator

from configuration import ADDRESS, PROGRAM, describe, differences
from history import Outcome
from rules.promises import broken_promises
from rules.rule import Rule
from script import Command

#: These commands also exit with 1 if they were accepted, and a service then failed.
STARTING_VERBS = ("group online", "group move", "group restart", "resource online", "resource restart", "node pause", "node stop", "cluster patch")
#: Two of these commands cannot undo each other unless they name the same property or path.
ADDITIVE_VERBS = ("group set", "resource set", "cluster set", "db set", "checkpoint add", "checkpoint remove")


class Truthful(Rule):
    name = "truthful"

    def pending(self, outcome: Outcome) -> Iterator[str]:
        now, config = outcome.after, outcome.after.config
        if any(config.node_in_maintenance(node) for node in config.nodes if node not in now.members):
            return
        yield from self.check_preview(outcome)
        yield from self.check_health(outcome)
        yield from self.check_protection(outcome)
        for service in config.of_type(PROGRAM, ADDRESS):
            group, nodes = config.group_of(service), now.nodes_of(service)
            if len(nodes) > 1 and not config.is_parallel(group):
                yield f"{service} runs on {' and '.join(sorted(nodes))}"
            for member in now.members:
                shown = shown_online(now.nodes[member].status, service)
                if shown != nodes:
                    yield f"the status on {member} shows {service} online on {sorted(shown)}, but it runs on {sorted(nodes)}"

    def check(self, outcome: Outcome) -> Iterator[str]:
        yield from (f"{service} ran twice at the same time" for service in sorted(outcome.twice | overlaps_in_log(outcome)))
        if outcome.preview == {}:
            yield from (f"whatif failed, but '{command}' succeeded" for command in outcome.step.commands if command.status == 0)
        yield from self.check_promises(outcome)
        yield from self.check_refusals(outcome)

    @staticmethod
    def check_health(outcome: Outcome) -> Iterator[str]:
        now, config = outcome.after, outcome.after.config
        for member in now.members:
            for service in now.nodes[member].status["health"]["services"]:
                group, state = service["name"], service["state"]
                if group not in config.groups:
                    continue
                wanted = set(config.wanted(group)) & set(config.of_type(PROGRAM, ADDRESS))
                has_standby = any(all(config.allows(name, node) for name in wanted) for node in now.members if node != service["owner"])
                if state == "protected" and not (has_standby and all(now.nodes_of(name) for name in wanted)):
                    yield f"the status on {member} shows {group} as protected, but it lacks a service or a standby"
                if state == "offline" and not all(now.nodes_of(name) for name in wanted):
                    yield f"the status on {member} shows {group} as offline on purpose, but {sorted(wanted)} should run"

    def check_protection(self, outcome: Outcome) -> Iterator[str]:
        """A protected service survives the power cut of its node, unless a start fails or it gives way to another group."""
        before, config = outcome.before, outcome.after.config
        if outcome.step.event != "cut-power" or len(outcome.step.arguments) != 1 or not before.members or not self.is_predictable(outcome):
            return
        if any(config.enforced_rivals(group) or config.related(group, "ApartFrom") for group in config.groups):
            return
        for service in before.nodes[min(before.members)].status["health"]["services"]:
            if service["state"] == "protected" and [service["owner"]] == outcome.step.arguments:
                lost = [name for name in config.services(service["name"]) if before.nodes_of(name) and not outcome.after.nodes_of(name)]
                yield from (f"{name} was shown as protected, but has not survived the power cut" for name in lost)

    @staticmethod
    def check_promises(outcome: Outcome) -> Iterator[str]:
        commands = outcome.step.commands
        broken = [(command, broken_promises(command, outcome)) for command in commands if command.status == 0]
        if len(commands) > 1 and not are_independent(*commands):
            # The command that came last may have undone the other.
            if not all(problems for _, problems in broken) or any(command.status != 0 and not is_refusal(command, outcome) for command in commands):
                return
        yield from (f"'{command}' exited with 0, but {problem}" for command, problems in broken for problem in problems)

    @staticmethod
    def check_refusals(outcome: Outcome) -> Iterator[str]:
        commands, old, new = outcome.step.commands, outcome.before.config, outcome.after.config
        if commands and all(is_refusal(command, outcome) for command in commands):
            earlier, orders = old.orders() | old.other_settings(), new.orders() | new.other_settings()
            changed = [describe(differences(old, new)), *(name for name, value in earlier.items() if orders.get(name) != value)]
            if any(changed):
                yield f"'{commands[0]}' was refused, but changed {', '.join(filter(None, changed))}"

    def check_preview(self, outcome: Outcome) -> Iterator[str]:
        before, after, config = outcome.before, outcome.after, outcome.after.config
        if not outcome.preview or not after.members or not self.is_predictable(outcome):
            return
        moves = {move["group"]: move["to"] for move in outcome.preview["moves"]}
        for group in config.groups:
            old, new = before.group_nodes(group), after.group_nodes(group)
            if config.is_parallel(group) or len(old) != 1 or not before.runs_on(config.services(group), *old):
                continue
            predicted = {moves[group]} - {""} if group in moves else old
            if any(warning.startswith(f"group '{group}' would stay offline") for warning in outcome.preview["warnings"]):
                predicted = set()
            # These 10 s can end between the preview and the power cut.
            if not new and any(re.match(f"group '{group}' would return to .* only in the first", text) for text in outcome.preview["warnings"]):
                continue
            # The load decides between equal nodes, and can change after the preview.
            free_choice = len(set(after.members) - old) > 1 or any(config.related(name, "ApartFrom") for name in config.groups)
            if new != predicted and not (free_choice and new and predicted and old not in (new, predicted)):
                yield f"whatif predicted group {group} on {sorted(predicted)}, but it runs on {sorted(new)}"

    def is_predictable(self, outcome: Outcome) -> bool:
        """The preview assumes that every action succeeds, and includes moves that are minutes away."""
        config, failures = outcome.after.config, self.history.failures
        faults = any(node.unhealthy or node.cut_links or node.isolated for node in outcome.after.nodes.values())
        # A repaired check counts as failed until its damping ends.
        faults = faults or any(values.get("ConnectivityProblems") for values in outcome.before.config.database.values())
        later_moves = any(values.get("AutoFailbackType") or values.get("PreferApartFrom") for values in config.groups.values())
        failed = any(event.kind == "failed" for event in outcome.events) or any(failures.exhausted.values())
        return not (faults or later_moves or failed or any(command.status != 0 for command in outcome.step.commands))


def overlaps_in_log(outcome: Outcome) -> set[str]:
    """Finds the programs that started while an instance ran that later began to stop. A suspended instance does not count."""
    if outcome.may_lose_leases:
        return set()
    running = {(instance.service, instance.identity) for instance in outcome.before.running & outcome.before.processes}
    overtaken, found = set(), set()
    for event in outcome.events:
        instance = event.service, event.pid
        if event.kind == "started":
            overtaken |= {other for other in running if other[0] == event.service}
            running.add(instance)
        else:
            running.discard(instance)
            if event.kind == "stopping" and instance in overtaken:
                found.add(event.service)
    # Only the configuration at the command's exit has a change that the cluster undoes within the step.
    configs = [seen.config for seen in (outcome.before, outcome.at_exit, outcome.after)]
    return {name for name in found if not any(config.is_parallel(config.group_of(name)) for config in configs)}


def shown_online(status: dict, service: str) -> set[str]:
    owners = {group["name"]: group["owner"] for group in status["groups"] if not group["parallel"]}
    return {owners[entry["group"]] for entry in status["resources"]
            if entry["name"].split("@")[0] == service and entry["state_text"] == "Online" and entry["group"] in owners}


def is_refusal(command: Command, outcome: Outcome) -> bool:
    if len(outcome.step.commands) > 1 and "by another command" in command.error.get("message", ""):
        return False  # The order was committed, and the concurrent command has replaced it.
    if command.status == 1 and command.verb in STARTING_VERBS:
        faults = any(node.broken or node.cut_links for node in outcome.after.nodes.values())
        config = outcome.after.config
        # The order stands, although a running group cannot start a resource that may not run on its node.
        if command.verb in ("group online", "resource online"):
            group = command.target if command.verb == "group online" else config.group_of(command.target)
            faults = faults or any(not config.allows(name, node) for name in config.wanted(group) for node in outcome.after.group_nodes(group))
            # It stands in maintenance, and while a hold keeps a resource from starting.
            faults = faults or config.in_maintenance(group) or any(
                config.holds(name) or config.stored(f"resources/{name}", "FilesOn") for name in config.members(group))
            # The order also stands while a group to which this group gives way has the node.
            rivals = config.enforced_rivals(group) | set(config.related(config.leader(group), "ApartFrom"))
            faults = faults or (bool(rivals) and "cannot start: " in command.error.get("message", ""))
            # `group online` is refused while a required group is offline, but the order of `resource online` stands.
            # Both orders stand while a resource of the required group has failed in place.
            cause = " has the failed resource" if command.verb == "group online" else ""
            faults = faults or any(f"cannot start: the required group '{other}'{cause}" in command.error.get("message", "")
                                   for other in config.related(group, "Requires"))
        # These commands exit with 1 after their start only if a service has failed.
        all_or_nothing = len(outcome.step.commands) == 1 and command.verb in ("group move", "group restart", "resource restart")
        events = [event for event in outcome.events if not all_or_nothing or event.kind in ("failed", "killed")]
        return not (events or faults or command.verb == "cluster patch")
    return command.status in (1, 2) and not command.has_applied


def are_independent(first: Command, second: Command) -> bool:
    def subjects(command: Command) -> set[tuple[str, str]]:
        target, names = ("", command.arguments) if command.verb == "cluster set" else (command.target, command.arguments[1:])
        return {(target, name.split("=")[0]) for name in [*names, command.option("--unset")] if name}

    return first.verb in ADDITIVE_VERBS and second.verb in ADDITIVE_VERBS and not subjects(first) & subjects(second)
