"""Nothing lost: the newest checkpointed content of a file is in place or in a saved copy."""
from __future__ import annotations

import contextlib
import json
from collections.abc import Iterator

from history import Outcome
from observation import read
from rig import wait_for
from rules.rule import Rule

#: The manual promises a capture within a second. The rest is a margin for a loaded machine.
CAPTURE_SECONDS = 8


class NothingLost(Rule):
    name = "nothing lost"

    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        #: For each service and checkpointed file, the content that its next start must find. None: a restore has chosen an older content.
        self.newest: dict[tuple[str, str], str | None] = {}
        #: The configuration of a rebuild from a backup becomes visible only when a node has formed the cluster.
        self.awaits_rebuilt_cluster = False

    def check(self, outcome: Outcome) -> Iterator[str]:
        now = outcome.after
        listed = {(name, file) for name, values in now.config.resources.items() for file in values.get("CheckpointFiles", [])}
        self.newest = {key: content for key, content in self.newest.items() if key in listed}
        if any(command.is_undone for command in outcome.step.commands):
            # The undo cannot bring back the versions of a deleted resource or a removed path.
            kept = outcome.at_exit.config.resources if "unconfirmed" in outcome.at_exit.config.database else {}
            self.newest |= {(name, file): None for name, file in listed if file not in kept.get(name, {}).get("CheckpointFiles", [])}
        # `resource online` starts a resource that waits for its files with those of its node.
        old = outcome.before.config
        started = set().union(*(old.dependencies(command.target) for command in outcome.commands("resource online")))
        self.newest |= {(name, file): None for name, file in listed if name in started and old.stored(f"resources/{name}", "FilesOn")}
        rebuilds = [command for command in outcome.commands("quorum rebuild") if command.option("--from")]
        for command in *outcome.commands("checkpoint restore", "backup restore"), *rebuilds:
            stopped = {(name, file) for name, file in listed if not outcome.before.nodes_of(name)}
            self.newest |= {key: None for key in stopped if command.status != 2 and (command.verb != "checkpoint restore" or key[0] == command.target)}
        if self.awaits_rebuilt_cluster:
            self.newest |= {(name, file): None for name, file in listed if file not in old.resources.get(name, {}).get("CheckpointFiles", [])}
        self.awaits_rebuilt_cluster = not now.members and (self.awaits_rebuilt_cluster or any(command.status == 0 for command in rebuilds))
        for service, file in sorted(listed):
            nodes = now.nodes_of(service) & set(now.members)
            if len(nodes) == 1:
                yield from self.check_file(outcome, service, file, *nodes)
            elif (service, file) not in self.newest and any(event.service == service for event in outcome.events):
                self.newest[service, file] = None  # a start that failed may have captured the file

    def check_file(self, outcome: Outcome, service: str, file: str, node: str) -> Iterator[str]:
        found, known = outcome.after.nodes[node].files[file], self.newest.get((service, file))
        if outcome.step.event == "write" and outcome.step.arguments[:2] == [service, file]:
            expected = {outcome.step.arguments[2]}
        elif (service, file) in self.newest:
            expected = {known or found}
        else:
            # The first capture takes the file of the first node that begins to start the service.
            nodes = {node, *outcome.before.nodes_of(service), *(event.node for event in outcome.events if event.service == service)}
            nodes.add(outcome.before.owner(outcome.before.config.group_of(service)) or node)
            expected = {outcome.before.nodes[name].files[file] for name in nodes}
        if found not in expected:
            copy = "only a saved copy has it" if expected & self.saved_copies(file) else "no saved copy has it"
            yield f"{service} runs on {node} with '{found}' in {file}. The newest content is '{min(expected, key=str)}', and {copy}"
        elif found != known:
            self.newest[service, file] = found
            self.await_capture(service, node)

    def saved_copies(self, file: str) -> set[str | None]:
        return {read(copy) for node in self.rig.nodes for copy in node.folder.glob(f"state/saved-files/*{file}")}

    def await_capture(self, service: str, node: str) -> None:
        """A later step shows the loss if the capture never happens."""
        def is_captured() -> bool:
            done = self.rig.node(node).cli("--json", "checkpoint", "diff", service, check=False)
            return done.returncode == 0 and not json.loads(done.stdout)["changes"]

        with contextlib.suppress(TimeoutError):
            wait_for("the capture", is_captured, CAPTURE_SECONDS, every=0.2)
