"""The effect that each command promises with exit status 0. Each function yields the parts of the effect that are missing."""
from __future__ import annotations

from collections.abc import Callable, Iterator

from history import Outcome
from observation import Observation
from script import Command

Promise = Callable[[Command, Outcome], Iterator[str]]
PROMISES: dict[str, list[Promise]] = {}


def promise(*verbs: str) -> Callable[[Promise], Promise]:
    def register(function: Promise) -> Promise:
        for verb in verbs:
            PROMISES.setdefault(verb, []).append(function)
        return function
    return register


def broken_promises(command: Command, outcome: Outcome) -> list[str]:
    return [problem for function in PROMISES.get(command.verb, []) for problem in function(command, outcome)]


def as_text(value: object) -> str:
    return ",".join(value) if isinstance(value, list) else str(value)


def has_started(outcome: Outcome, service: str, node: str | None = None) -> bool:
    """Whether the service ran when the command exited, or had started and failed again by then."""
    nodes = outcome.at_exit.nodes_of(service)
    nodes |= {event.node for event in outcome.at_exit.events[len(outcome.before.events):] if event.kind == "started" and event.service == service}
    return node in nodes if node else bool(nodes)


def ran_before(outcome: Outcome, group: str) -> list[str]:
    """The services of the group that ran before the step, and are still wanted."""
    return sorted(filter(outcome.before.nodes_of, outcome.after.config.wanted(group)))


def gives_way(now: Observation, group: str) -> bool:
    """Whether a relation may keep the group offline."""
    config = now.config
    if any(config.related(name, "ApartFrom") for name in config.unit(group)):
        return True
    return any(gives_way(now, required) or config.is_parallel(required) for required in config.related(group, "Requires"))


@promise("group create", "group set", "resource create", "resource set", "cluster set", "resource-type set")
def properties_are_set(command: Command, outcome: Outcome) -> Iterator[str]:
    table = {"group": "groups", "resource": "resources", "cluster": "cluster", "resource-type": "types"}[command.words[0]]
    values = outcome.at_exit.config.definition[table].get("" if table == "cluster" else command.target)
    if values is None and table != "types":
        yield f"{command.target} does not exist"
        return
    for name, value in command.properties.items():
        found = as_text((values or {}).get(name, ""))
        if name != "PersistentState" and "{" not in value and found != value:
            yield f"{name} is '{found}'"
    if command.option("--unset") in (values or {}):
        yield f"{command.option('--unset')} is still set"


@promise("group delete", "resource delete", "node evict")
def object_is_gone(command: Command, outcome: Outcome) -> Iterator[str]:
    if command.target in getattr(outcome.at_exit.config, f"{command.words[0]}s"):
        yield f"{command.target} still exists"


@promise("group online", "resource online")
def services_run(command: Command, outcome: Outcome) -> Iterator[str]:
    config, now = outcome.at_exit.config, outcome.at_exit
    group = config.group_of(command.target) or command.target
    services = config.services(group) & (config.dependencies(command.target) if command.verb == "resource online" else config.members(group))
    for service in sorted(services):
        allowed = all(config.allows(name, node) for name in config.dependencies(service) for node in now.group_nodes(group))
        if allowed and not has_started(outcome, service, command.option("--node")):
            yield f"{service} does not run"
    for rival in sorted(config.enforced_rivals(group)):
        if (outcome.after.group_nodes(group) - outcome.before.group_nodes(group)) & outcome.after.group_nodes(rival) & outcome.before.group_nodes(rival):
            yield f"{group} started beside {rival}, against enforced anti-affinity"


@promise("group offline", "resource offline", "cluster shutdown")
def services_have_stopped(command: Command, outcome: Outcome) -> Iterator[str]:
    config, now = outcome.at_exit.config, outcome.at_exit
    services = config.members(command.target) | config.dependents(command.target) if command.target else config.resources
    for instance in sorted(now.running | now.processes, key=str):
        if instance.service in services and instance.node in outcome.before.members:
            yield f"{instance.service} still runs on {instance.node}"


@promise("group restart", "resource restart")
def services_have_restarted(command: Command, outcome: Outcome) -> Iterator[str]:
    config = outcome.before.config
    services = config.members(command.target) | config.dependents(command.target)
    for instance in sorted(outcome.before.running, key=str):
        if instance.service in services and instance.node in outcome.before.members:
            if instance in outcome.at_exit.processes:
                yield f"{instance.service} has not restarted on {instance.node}"
            elif not has_started(outcome, instance.service, instance.node):
                yield f"{instance.service} does not run on {instance.node}"


@promise("group move")
def group_has_moved(command: Command, outcome: Outcome) -> Iterator[str]:
    config, destination = outcome.after.config, next(iter(command.arguments[1:]), None)
    for service in ran_before(outcome, command.target):
        if not has_started(outcome, service, destination) and not gives_way(outcome.after, command.target):
            yield f"{service} does not run on {destination or 'any node'}"
    before, now = outcome.before.owner(command.target), outcome.at_exit.owner(command.target)
    # A relation can move the group back at once, and so can a failure. A concurrent move may have taken the group away first.
    moves_back = outcome.events or any(config.groups.get(command.target, {}).get(name) for name in ("SameNodeAs", "ApartFrom", "PreferApartFrom"))
    moves_back = moves_back or sum(other.target == command.target for other in outcome.commands("group move")) > 1
    if now == before != destination and not moves_back:
        yield f"the owner is still {now or 'unset'}"
    for follower in sorted(config.unit(command.target) - {command.target}):
        if not gives_way(outcome.after, follower):
            yield from (f"{service} of follower {follower} does not run" for service in ran_before(outcome, follower) if not outcome.after.nodes_of(service))


@promise("node pause", "node stop", "cluster patch")
def services_run_elsewhere(command: Command, outcome: Outcome) -> Iterator[str]:
    after, config = outcome.after, outcome.after.config
    if "--force" in command.words or "--forget" in command.words or (command.verb == "node pause" and "--drain" not in command.words):
        return
    if command.verb == "node stop" and command.node == command.target and config.stored("cluster", "DrainOnShutdown") == 0:
        return  # The groups start only after the node that answers has left.
    for group in config.groups:
        if gives_way(after, group) or (config.is_parallel(group) and command.verb != "cluster patch"):
            continue
        for service in ran_before(outcome, group):
            if not after.nodes_of(service) - {command.target}:
                yield f"{service} runs on {' and '.join(after.nodes_of(service)) or 'no node'}"


@promise("node stop", "cluster shutdown")
def node_has_left(command: Command, outcome: Outcome) -> Iterator[str]:
    for node in [command.target] if command.target else outcome.before.members:
        if outcome.after.nodes[node].daemon_pid:
            yield f"holdfastd still runs on {node}"


@promise("node pause", "node resume")
def pause_is_set(command: Command, outcome: Outcome) -> Iterator[str]:
    if outcome.at_exit.config.is_paused(command.target) != (command.verb == "node pause"):
        yield "Paused has not changed"


@promise("cluster maintenance")
def maintenance_is_set(command: Command, outcome: Outcome) -> Iterator[str]:
    if bool(outcome.at_exit.config.stored(command.target.replace(":", "s/") or "cluster", "Maintenance")) == ("--off" in command.words):
        yield "Maintenance has not changed"


@promise("node maintenance")
def node_maintenance_is_set(command: Command, outcome: Outcome) -> Iterator[str]:
    if outcome.at_exit.config.node_in_maintenance(command.target) == ("--off" in command.words):
        yield "the maintenance has not changed"


@promise("resource move")
def resource_has_moved(command: Command, outcome: Outcome) -> Iterator[str]:
    if outcome.at_exit.config.group_of(command.target) != command.arguments[1]:
        yield f"{command.target} is in group {outcome.at_exit.config.group_of(command.target)}"


@promise("resource feedback")
def veto_is_set(command: Command, outcome: Outcome) -> Iterator[str]:
    if outcome.at_exit.config.is_vetoed(command.target, command.option("--node")) != ("--veto" in command.words):
        yield "the veto has not changed"
    node = outcome.at_exit.config.nodes[command.option("--node")]["Id"]
    score = outcome.at_exit.config.stored(f"resources/{command.target}/Feedback/{node}", "Score")
    if command.option("--score") not in (None, str(score)):
        yield f"the score is {score}"


@promise("resource fail")
def program_has_stopped(command: Command, outcome: Outcome) -> Iterator[str]:
    instances = {instance for instance in outcome.before.running & outcome.before.processes if instance.service == command.target}
    if instances and instances <= outcome.after.running and not outcome.after.config.in_maintenance(outcome.after.config.group_of(command.target)):
        yield f"{command.target} still runs"


@promise("node add", "node replace")
def node_is_new(command: Command, outcome: Outcome) -> Iterator[str]:
    old, new = (seen.config.nodes.get(command.target, {}).get("Id") for seen in (outcome.before, outcome.at_exit))
    if new in (old, None):
        yield f"the id of {command.target} is {new}"


@promise("cluster patch")
def update_has_run(command: Command, outcome: Outcome) -> Iterator[str]:
    if "touch" in command.words:
        service = command.words[-1].rpartition("/")[2]
        yield from (f"the update has not run on {name}" for name in outcome.before.members if service not in outcome.after.nodes[name].broken)


@promise("checkpoint add", "checkpoint remove")
def paths_are_listed(command: Command, outcome: Outcome) -> Iterator[str]:
    paths = outcome.at_exit.config.resources.get(command.target, {}).get("CheckpointFiles", [])
    if any((path in paths) != (command.verb == "checkpoint add") for path in command.arguments[1:]):
        yield f"CheckpointFiles is '{as_text(paths)}'"


@promise("checkpoint restore")
def version_is_the_newest(command: Command, outcome: Outcome) -> Iterator[str]:
    root = f"resources/{command.target}/Checkpoints/"
    chosen = outcome.before.config.database.get(root + command.arguments[1])
    new = [values for key, values in outcome.at_exit.config.database.items() if key.startswith(root) and key not in outcome.before.config.database]
    if chosen and not any(values["Crc"] == chosen["Crc"] for values in new):
        yield "no new version has the chosen content"


@promise("confirm")
def change_is_confirmed(command: Command, outcome: Outcome) -> Iterator[str]:
    if "unconfirmed" in outcome.at_exit.config.database:
        yield "the change still awaits its confirmation"


@promise("db set")
def values_are_stored(command: Command, outcome: Outcome) -> Iterator[str]:
    for name, value in command.properties.items():
        if (found := outcome.at_exit.config.stored(command.target, name)) != value:
            yield f"{name} is '{found}'"


@promise("db delete", "alert add", "alert remove")
def key_exists_or_not(command: Command, outcome: Outcome) -> Iterator[str]:
    key = command.target if command.verb == "db delete" else f"alerts/recipients/{command.target}"
    if (key in outcome.at_exit.config.database) != (command.verb == "alert add"):
        yield f"the key {key} has not changed"


@promise("network add", "network set", "network remove")
def addresses_are_stored(command: Command, outcome: Outcome) -> Iterator[str]:
    for name, node in outcome.at_exit.config.nodes.items():
        found = dict(entry.split("=") for entry in node["Addresses"]).get(command.target)
        if found != command.properties.get(name, None if command.verb == "network remove" else found):
            yield f"the address of {name} is {found}"


@promise("quorum move")
def quorum_has_moved(command: Command, outcome: Outcome) -> Iterator[str]:
    if outcome.after.members[:1] != [command.target]:
        yield f"{command.target} is not the quorum owner"


@promise("quorum set")
def witnesses_are_set(command: Command, outcome: Outcome) -> Iterator[str]:
    wanted, found = command.words[2:], outcome.after.config.stored("cluster", "Witnesses", [])
    if len(found) != len(wanted) or any(word.startswith("node:") and word not in found for word in wanted):
        yield f"the witnesses are {found}"
