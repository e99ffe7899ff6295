"""Reversible: a restore, a rollback or an applied export gives the configuration of that moment, on whichever node it runs."""
from __future__ import annotations

from collections.abc import Iterator

from configuration import Configuration, describe, differences, new_resources
from history import RESTORE_VERBS, Mark, Outcome
from rules.rule import Rule
from script import Command


class Reversible(Rule):
    name = "reversible"

    def pending(self, outcome: Outcome) -> Iterator[str]:
        old, new = outcome.before.config, outcome.after.config
        for command in (command for command in outcome.step.commands if command.is_undone):
            if "unconfirmed" not in new.database:
                if changes := differences(old, new):
                    yield f"the undo of '{command}' left differences in {describe(changes)}"
            elif not (new.stored("unconfirmed", "Problem") and any(map(new.in_maintenance, new.groups))):
                yield f"'{command}' was not undone: {new.stored('unconfirmed', 'Problem', 'no problem is reported')}"

    def check(self, outcome: Outcome) -> Iterator[str]:
        if len(outcome.step.commands) != 1:
            return
        command = outcome.step.commands[0]
        mark = self.history.mark_of(command)
        if mark and command.verb in ("db rollback", "db import") and command.status == 0:
            found, wanted = outcome.after.config.keys_below("apps/shop"), mark.config.keys_below("apps/shop")
            if found != wanted and (wanted or command.verb == "db rollback"):
                yield f"'{command}' gave {found} instead of {wanted}"
        elif mark and command.verb in RESTORE_VERBS and command.has_applied and not command.is_undone:
            yield from (f"'{command}' {problem}" for problem in self.check_result(command, mark, outcome))
        elif mark and command.verb in RESTORE_VERBS and command.status == 1 and not command.has_applied and not self.may_refuse(command, mark, outcome):
            yield f"'{command}' refused a configuration that was valid: {command.error.get('message')}"

    @staticmethod
    def check_result(command: Command, mark: Mark, outcome: Outcome) -> Iterator[str]:
        old, new, group = outcome.before.config, outcome.after.config, command.option("--group")
        changes = differences(mark.config, new)
        if group:
            changes = [change for change in changes if change[1] in {group, *mark.config.members(group)}]
        if node_ids(mark.config.nodes) != node_ids(new.nodes):
            changes = [change for change in changes if change[2] not in ("PreferredOwners", "PossibleOwners", "FenceOptions")]
        if changes:
            yield f"left differences in {describe(changes)}"
        created = new_resources(old, new)
        if command.verb == "backup restore":
            created |= old.awaiting_files() & (mark.config.members(group) if group else mark.config.resources.keys())
            yield from (f"left {name} waiting for its files" for name in sorted(created & new.awaiting_files()))
        orders = new.orders(without=created)
        yield from (f"changed {name}" for name, value in old.orders().items() if orders.get(name, value) != value)
        for name in sorted((new.groups.keys() - old.groups.keys()) & mark.config.groups.keys()):
            if group_state(new, name) != group_state(mark.config, name):
                yield f"created group {name} with another wanted state than at that moment"
        for name in sorted(created & mark.config.resources.keys()):
            # A resource that had the wanted state of its group may follow the present state of the group.
            then = mark.config.switched_on(name)
            follows_group = then == group_state(mark.config, mark.config.group_of(name))
            if new.switched_on(name) not in (then, group_state(new, new.group_of(name)) if follows_group else then):
                yield f"switched {name} {'off' if then else 'on'}, unlike at that moment"

    @staticmethod
    def may_refuse(command: Command, mark: Mark, outcome: Outcome) -> bool:
        """A refusal may protect a running resource, or report an evicted node, a gap in the history or an unconfirmed change."""
        before, config = outcome.before, outcome.before.config
        if command.option("--group") or (command.option("--confirm") and "unconfirmed" in config.database):
            return True
        if node_ids(mark.config.nodes) != node_ids(config.nodes) or set(before.members) != set(config.nodes):
            return True
        was_away = mark.daemons.get(command.node) != before.nodes[command.node].daemon_pid
        if command.verb == "rollback" and was_away and command.error.get("message", "").startswith("Cannot roll back to update"):
            return True
        # Only a deletion or a move needs a stopped resource.
        removed = new_resources(mark.config, config) | {name for name in config.resources if config.group_of(name) != mark.config.group_of(name)}
        groups = set(map(config.group_of, removed)) | (config.groups.keys() - mark.config.groups.keys())
        return any(before.group_nodes(group) or config.in_maintenance(group) or any(map(config.is_wanted, config.members(group))) for group in groups)


def group_state(config: Configuration, group: str) -> bool:
    return bool(config.stored(f"groups/{group}", "PersistentState", 1))


def node_ids(nodes: dict[str, dict]) -> set[str]:
    return {node["Id"] for node in nodes.values()}
