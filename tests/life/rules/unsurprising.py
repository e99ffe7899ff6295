"""Unsurprising: no way back changes a fact about a machine, or stops a service that it did not name."""
from __future__ import annotations

from collections.abc import Iterator

from configuration import Configuration
from history import RESTORE_VERBS, Outcome
from rules.reversible import node_ids
from rules.undisturbed import Undisturbed
from script import Command


class Unsurprising(Undisturbed):
    name = "unsurprising"

    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        #: A rebuild whose cluster has not formed yet.
        self.rebuild: Command | None = None

    def check(self, outcome: Outcome) -> Iterator[str]:
        old, new, commands = outcome.before.config, outcome.after.config, outcome.step.commands
        unexplained = self.stops_without_cause(outcome, set())
        self.rebuild = next(iter(outcome.succeeded("quorum rebuild")), self.rebuild)
        if self.rebuild and outcome.after.members:
            command, self.rebuild = self.rebuild, None
            stopped = {name for name in old.resources if old.is_wanted(name) and not new.is_wanted(name)}
        elif len(commands) == 1 and commands[0].has_applied and commands[0].verb in RESTORE_VERBS:
            command = commands[0]
            # The undo stops what the change has started.
            stopped = set() if command.is_undone else {instance.service for instance in unexplained}
        else:
            return
        named = {effect["object"].partition("@")[0] for effect in command.output["effects"] if effect["kind"] == "stops"}
        yield from (f"'{command}' stopped {name}, and did not say so" for name in sorted(stopped - named))
        mark = self.history.mark_of(command)
        has_other_machines = bool(mark) and command.verb != "apply" and not node_ids(old.nodes) <= node_ids(mark.config.nodes)
        earlier, later = facts(old, has_other_machines), facts(new, has_other_machines)
        yield from (f"'{command}' changed {name}" for name, value in earlier.items() if later.get(name, value) != value)


def facts(config: Configuration, with_fence_settings: bool) -> dict[str, object]:
    found = {name: value for name, value in config.orders().items() if not name.startswith("the wanted state")}
    found |= {f"{key} of {name}": node.get(key) for name, node in config.nodes.items() for key in ("Id", "Addresses")}
    return found | {"the functional level": config.stored("cluster", "FunctionalLevel"),
                    "the fence settings": with_fence_settings and config.cluster.get("FenceOptions")}
