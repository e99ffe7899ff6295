"""Reversible: a restore, a rollback or an applied export gives the configuration of that moment, on whichever node it runs."""
from __future__ import annotations

from collections.abc import Iterator

from configuration import describe, differences
from history import RESTORE_VERBS, Mark, Outcome
from rules.rule import Rule
from script import Command


class Reversible(Rule):
    name = "reversible"

    def check(self, outcome: Outcome) -> Iterator[str]:
        if len(outcome.step.commands) != 1:
            return
        command = outcome.step.commands[0]
        mark = self.history.mark_of(command)
        if mark and command.verb in ("db rollback", "db import") and command.status == 0:
            found, wanted = outcome.after.config.keys_below("apps/shop"), mark.config.keys_below("apps/shop")
            if found != wanted and (wanted or command.verb == "db rollback"):
                yield f"'{command}' gave {found} instead of {wanted}"
        elif mark and command.verb in RESTORE_VERBS and command.status == 0:
            yield from (f"'{command}' {problem}" for problem in self.check_result(command, mark, outcome))
        elif mark and command.verb in RESTORE_VERBS and command.status == 1 and not self.may_refuse(command, mark, outcome):
            yield f"'{command}' refused a configuration that was valid: {command.error.get('message')}"

    @staticmethod
    def check_result(command: Command, mark: Mark, outcome: Outcome) -> Iterator[str]:
        old, new, group = outcome.before.config, outcome.after.config, command.option("--group")
        changes = differences(mark.config, new)
        if group:
            changes = [change for change in changes if change[1] in {group, *mark.config.members(group)}]
        if node_ids(mark.config.nodes) != node_ids(new.nodes):
            changes = [change for change in changes if change[2] not in ("PreferredOwners", "PossibleOwners")]
        if changes:
            yield f"left differences in {describe(changes)}"
        orders = new.orders()
        yield from (f"changed {name}" for name, value in old.orders().items() if orders.get(name, value) != value)
        # An export does not say whether a resource is wanted online.
        for name in sorted((new.resources.keys() - old.resources.keys()) & mark.config.resources.keys()) if command.verb != "apply" else ():
            if mark.config.stored(f"resources/{name}", "PersistentState") == 0 and new.switched_on(name):
                yield f"switched on {name}, which was offline at that moment"

    @staticmethod
    def may_refuse(command: Command, mark: Mark, outcome: Outcome) -> bool:
        """A refusal may protect a running resource, or report an evicted node, a gap in the history or an unconfirmed change."""
        before, config = outcome.before, outcome.before.config
        if "--force" not in command.words or command.option("--group") or "unconfirmed" in config.database or command.node not in before.members:
            return True
        if node_ids(mark.config.nodes) != node_ids(config.nodes) or set(before.members) != set(config.nodes):
            return True
        if command.verb == "rollback" and mark.daemons.get(command.node) != before.nodes[command.node].daemon_pid:
            return True
        groups = set()
        for table, name, _ in differences(mark.config, config):
            groups |= {name} if table == "groups" else {config.group_of(name), mark.config.group_of(name)}
        return any(before.group_nodes(group) or config.in_maintenance(group) or any(map(config.is_wanted, config.members(group))) for group in groups)


def node_ids(nodes: dict[str, dict]) -> set[str]:
    return {node["Id"] for node in nodes.values()}
