"""The things that an administrator does, and the faults that happen. Each action yields the lines of its steps."""
from __future__ import annotations

import dataclasses
from collections.abc import Callable, Iterator

from administrator import GROUPS, RESOURCES, Administrator
from configuration import ADDRESS, NAME, PROGRAM
from history import PROVEN_SECONDS
from rig import SERVICES
from script import UNDO_TIME

Steps = Iterator[str]


@dataclasses.dataclass
class Action:
    steps: Callable[[Administrator], Steps]
    weight: float
    #: The verbs that the action covers.
    verbs: tuple[str, ...]
    #: Whether the action is at most one command, which the generator may interrupt, repeat or combine.
    single_command: bool
    #: Whether the action leaves a condition that `repairs` removes.
    fault: bool


ACTIONS: list[Action] = []


def action(weight: float, *verbs: str, single_command: bool = False, fault: bool = False):
    def register(steps: Callable[[Administrator], Steps]):
        ACTIONS.append(Action(steps, weight, verbs, single_command, fault))
        return steps
    return register


def command(weight: float, *verbs: str):
    return action(weight, *verbs, single_command=True)


# Groups and resources


def create_resource(admin: Administrator, group: str, types: list[str]) -> Steps:
    free = [name for name, kind in RESOURCES.items() if kind in types and name not in admin.config.resources]
    if free:
        name = admin.pick(free)
        yield admin.command("resource", "create", name, "--group", group, "--type", RESOURCES[name], *admin.parameters(name, group),
                            *admin.resource_properties(name, group))


@action(3, "group create")
def new_service_group(admin: Administrator) -> Steps:
    group = admin.pick(set(GROUPS) - admin.config.groups.keys() or GROUPS)
    offline = admin.sometimes("PersistentState=0")
    if group not in admin.config.groups:
        yield admin.command("group", "create", group, *offline, *(["Parallel=1"] if admin.uses("Parallel", 0.4) else admin.group_properties(group)))
    if group in admin.config.groups:
        for kind in ADDRESS, NAME, PROGRAM:
            has_address = admin.config.services(group) & set(admin.config.of_type(ADDRESS))
            if kind == PROGRAM or (admin.uses(kind, 0.7) and not admin.config.is_parallel(group) and (kind == ADDRESS or has_address)):
                yield from create_resource(admin, group, [kind])
        if offline:
            yield admin.command("group", "online", group)


@command(3, "resource create")
def add_resource(admin: Administrator) -> Steps:
    yield from create_resource(admin, admin.group(), [PROGRAM, *admin.features & {ADDRESS}])


@action(2, "group delete")
def delete_group(admin: Administrator) -> Steps:
    group = admin.group()
    if admin.chance.random() < 0.9:
        yield admin.command("group", "offline", group)
    yield admin.command("group", "delete", group, "--force")


@action(3, "resource delete")
def delete_resource(admin: Administrator) -> Steps:
    """Often creates the resource again as it was."""
    name = admin.resource()
    values = dict(admin.config.resources.get(name, {}))
    yield admin.command("resource", "offline", name)
    yield admin.command("resource", "delete", name, *admin.sometimes("--force"))
    if values and admin.chance.random() < 0.5:
        if "CommandLine" in values:
            values["CommandLine"] = "{program} " + " ".join(values["CommandLine"].split()[-3:])
        yield admin.command("resource", "create", name, "--group", values.pop("Group"), "--type", values.pop("Type"),
                            *(f"{key}={','.join(value) if isinstance(value, list) else value}" for key, value in values.items()))


def change(admin: Administrator, noun: str, name: str, settings: list[str], removable: set[str]) -> Steps:
    if removable and admin.chance.random() < 0.3:
        yield admin.command(noun, "set", name, "--unset", admin.pick(removable))
    else:
        yield admin.command(noun, "set", name, *(settings or [f"Description=text{next(admin.numbers)}"]))


@command(5, "group set")
def set_group(admin: Administrator) -> Steps:
    group = admin.group()
    yield from change(admin, "group", group, admin.group_properties(group), set(admin.config.groups.get(group, {})))


@command(3, "resource set")
def set_resource(admin: Administrator) -> Steps:
    name = admin.resource()
    settings = admin.resource_properties(name, admin.config.group_of(name))
    if RESOURCES.get(name) == ADDRESS:
        settings += admin.sometimes(f"Address={admin.free_address()}", probability=0.6)
    removable = admin.config.resources.get(name, {}).keys() & {"PossibleOwners", "RestartAction", "SeparateMonitor", "Dependencies", "Description"}
    yield from change(admin, "resource", name, settings, removable)


@command(5, "group online")
def start_group(admin: Administrator) -> Steps:
    stopped = [group for group in admin.config.groups if admin.config.wanted(group) != admin.config.services(group)]
    yield admin.command("group", "online", admin.pick(stopped or admin.config.groups), *admin.sometimes("--node", admin.node()))


@command(4, "group offline", "group restart")
def stop_or_restart_group(admin: Administrator) -> Steps:
    yield admin.command("group", admin.chance.choice(("offline", "restart")), admin.group())


@command(7, "group move")
def move_group(admin: Administrator) -> Steps:
    leaders = [name for name in admin.config.groups if admin.config.leader(name) == name and not admin.config.is_parallel(name)]
    group = admin.pick(leaders) if leaders and admin.chance.random() < 0.9 else admin.group()
    yield admin.command("group", "move", group, *admin.sometimes(admin.node()))


@command(5, "resource online", "resource offline", "resource restart", "resource fail")
def operate_resource(admin: Administrator) -> Steps:
    verb = admin.chance.choice(("online", "offline", "restart", "fail"))
    yield admin.command("resource", verb, admin.program() if verb == "fail" else admin.resource())


@action(3, "resource move")
def move_resource(admin: Administrator) -> Steps:
    name = admin.resource()
    if admin.chance.random() < 0.7:
        yield admin.command("resource", "offline", name)
    yield admin.command("resource", "move", name, admin.group(), *admin.sometimes("--force"))


@command(1, "resource feedback")
def rate_node(admin: Administrator) -> Steps:
    yield admin.command("resource", "feedback", admin.resource(), "--node", admin.node(), *admin.chance.choice(((), ("--veto",), ("--score", "20"))))


@command(2, "cluster set")
def set_cluster(admin: Administrator) -> Steps:
    settings = (f"Description=text{next(admin.numbers)}", "ClusterEnforcedAntiAffinity=1", "ClusterEnforcedAntiAffinity=1",
                "ClusterEnforcedAntiAffinity=0", f"DrainOnShutdown={admin.chance.choice((0, 1))}", f"QuarantineThreshold={admin.chance.choice((0, 1))}")
    yield admin.command("cluster", "set", admin.chance.choice(settings))


@command(1, "resource-type set", "cluster upgrade", "alert add", "alert remove")
def do_small_task(admin: Administrator) -> Steps:
    yield admin.command(*admin.chance.choice((("resource-type", "set", PROGRAM, f"SeparateMonitor={admin.chance.choice((0, 1))}"), ("cluster", "upgrade"),
                                              ("alert", "add", "ops", "--program", "/bin/true"), ("alert", "remove", "ops"))))


@action(2, "cluster maintenance", fault=True)
def enter_maintenance(admin: Administrator) -> Steps:
    yield admin.command("cluster", "maintenance", *admin.chance.choice(([], [f"group:{admin.group()}"], [f"resource:{admin.resource()}"])))


# Files, keys and history


@command(6, "checkpoint add", "checkpoint remove")
def change_checkpoint_paths(admin: Administrator) -> Steps:
    service = admin.program()
    file = admin.file_of(service)
    yield admin.command("checkpoint", "remove" if file in admin.config.resources.get(service, {}).get("CheckpointFiles", []) else "add", service, file)


@action(4)
def write_file(admin: Administrator) -> Steps:
    service = admin.pick([name for name, values in admin.config.resources.items() if "CheckpointFiles" in values] or admin.config.of_type(PROGRAM))
    yield f"write {service} {admin.file_of(service)} text{next(admin.numbers)}"


@action(1, "checkpoint restore")
def restore_checkpoint(admin: Administrator) -> Steps:
    service = admin.program()
    yield admin.command("resource", "offline", service)
    yield admin.command("checkpoint", "restore", service, str(admin.chance.randint(1, 2)))
    yield admin.command("resource", "online", service)


@command(3, "db set", "db delete", "db access")
def change_application_keys(admin: Administrator) -> Steps:
    key = admin.chance.choice(("apps/shop", "apps/shop/cart"))
    setting = ("set", key, f"{admin.chance.choice('ABC')}={next(admin.numbers)}")
    yield admin.command("db", *admin.chance.choice((setting, setting, setting, ("delete", key, "--recursive"), ("access", key, "*=r"))))


@action(7, "backup create")
def mark(admin: Administrator) -> Steps:
    if admin.runner.now.members:
        yield f"mark m{next(admin.numbers)}"


def go_back(admin: Administrator, *options: str) -> str:
    name = admin.chance.choice(list(admin.runner.history.marks)[-3:])
    words = admin.chance.choice((("rollback", f"{{{name}.update}}"), ("apply", f"{{{name}.export}}"), ("backup", "restore", f"{{{name}.backup}}")))
    one_group = admin.sometimes("--group", admin.group(), probability=0.2) if words[0] == "backup" else ()
    return admin.command(*words, *one_group, *admin.sometimes("--force", probability=0.8), *options)


@command(5, "rollback", "apply", "backup restore")
def restore(admin: Administrator) -> Steps:
    yield go_back(admin)


@action(1.5, "confirm")
def restore_with_care(admin: Administrator) -> Steps:
    """Stops all groups first. Confirms the result, or lets the cluster undo it."""
    yield from switch_all_groups(admin, "offline")
    yield go_back(admin, "--confirm", admin.chance.choice(("10m", UNDO_TIME)))
    if "unconfirmed" in admin.config.database:
        yield admin.command("confirm")
    yield from switch_all_groups(admin, "online")


def switch_all_groups(admin: Administrator, verb: str) -> Steps:
    for group in admin.shuffled(admin.config.groups):
        yield admin.command("group", verb, group)


def rename_group(admin: Administrator) -> Steps:
    old, new = admin.group(), admin.pick(set(GROUPS) - admin.config.groups.keys() or GROUPS)
    yield admin.command("group", "create", new, "PersistentState=0")
    for name in sorted(admin.config.members(old)):
        yield admin.command("resource", "move", name, new, "--force")
    yield admin.command("group", "delete", old, "--force")


def swap_addresses(admin: Administrator) -> Steps:
    first, second = admin.config.of_type(ADDRESS)
    addresses = {name: admin.config.resources[name]["Address"] for name in (first, second)}
    for name, address in (first, admin.free_address()), (second, addresses[first]), (first, addresses[second]):
        yield admin.command("resource", "set", name, f"Address={address}")


@action(2)
def rearrange_and_restore(admin: Administrator) -> Steps:
    """Renames a group or swaps two addresses, and then returns to a mark."""
    yield from mark(admin)
    yield from switch_all_groups(admin, "offline")
    yield from swap_addresses(admin) if len(admin.config.of_type(ADDRESS)) == 2 else rename_group(admin)
    yield go_back(admin)
    yield from switch_all_groups(admin, "online")


@action(1.5)
def interrupt_restore(admin: Administrator) -> Steps:
    """Deletes a group, and restores it at the second attempt."""
    yield from mark(admin)
    group, name = admin.group(), list(admin.runner.history.marks)[-1]
    yield admin.command("group", "offline", group)
    yield admin.command("group", "delete", group, "--force")
    line = admin.command("backup", "restore", f"{{{name}.backup}}")
    yield f"interrupt {admin.chance.randint(2, 12) / 100} {line}"
    yield line


@command(2, "db rollback", "db import")
def restore_application_keys(admin: Administrator) -> Steps:
    name = admin.chance.choice(list(admin.runner.history.marks)[-3:])
    yield admin.command("db", *admin.chance.choice((("rollback", "apps/shop", f"{{{name}.update}}"), ("import", f"{{{name}.keys}}", "--exact"))))


# Nodes, networks and the quorum


@command(5, "node pause", "node resume")
def pause_or_resume(admin: Administrator) -> Steps:
    paused = list(filter(admin.config.is_paused, admin.config.nodes))
    if paused and admin.chance.random() < 0.8:
        yield admin.command("node", "resume", admin.pick(paused))
    else:
        yield admin.command("node", "pause", admin.node(), *admin.sometimes("--drain", probability=0.8))


@command(4, "node stop")
def stop_node(admin: Administrator) -> Steps:
    yield admin.command("node", "stop", admin.node(), *admin.sometimes("--force", probability=0.15))


@action(1, "node maintenance")
def restart_daemon(admin: Administrator) -> Steps:
    if admin.all_is_well():
        node = admin.node()
        yield admin.command("node", "maintenance", node, "--for", "10m")
        yield f"restart-daemon {node}"
        yield admin.command("node", "maintenance", node, "--off")


@action(2.5, "cluster patch")
def patch(admin: Administrator) -> Steps:
    """Some updates break a service."""
    node, update = admin.chance.choice(admin.nodes_on()), admin.chance.choice((["true"], ["touch", f"/srv/broken/{admin.program()}"]))
    reboot = admin.chance.choice(("--reboot", "--no-reboot"))
    yield admin.command("cluster", "patch", "--limit", "15", reboot, "--", *update, on=node)
    if admin.config.keys_below("patch") and reboot == "--reboot" and admin.config.is_paused(node):
        yield f"reboot {node}"
        yield admin.command("cluster", "patch", "--limit", "15", "--resume")
    if admin.config.keys_below("patch"):
        yield admin.command("cluster", "patch", "--forget")


@action(1, "cluster shutdown")
def shut_down_cluster(admin: Administrator) -> Steps:
    yield admin.command("cluster", "shutdown")


@action(1.5, "quorum rebuild")
def rebuild_quorum(admin: Administrator) -> Steps:
    """Rebuilds from a replica or a backup, often after the loss of the LUN."""
    if not admin.all_is_well():
        return
    node, marks = admin.node(), admin.runner.history.marks
    name = admin.chance.choice(list(marks)[-3:])
    source = admin.sometimes("--from", f"{{{name}.backup}}", probability=0.5)
    yield admin.command("cluster", "shutdown")
    if not admin.nodes_on():
        yield from admin.sometimes("erase-quorum", probability=0.5)
        yield admin.command("quorum", "rebuild", *source, on=node)
        for other in admin.shuffled(admin.nodes_off()):
            yield f"boot {other}"
        for later in list(marks)[list(marks).index(name) + 1:] if source else ():
            del marks[later]  # The rebuild has discarded these moments.


@command(1)
def set_fence_options(admin: Administrator) -> Steps:
    yield admin.command("cluster", "set", "FenceOptions=" + ",".join(f"{node}:plug={next(admin.numbers)}" for node in sorted(admin.config.nodes)))


@action(1)
def replace_and_go_back(admin: Administrator) -> Steps:
    yield from set_fence_options(admin)
    yield from mark(admin)
    yield from replace_node(admin)
    yield go_back(admin)


@action(1, "node replace", "node evict", "node add", "cluster destroy", "cluster join", "cluster authority")
def replace_node(admin: Administrator) -> Steps:
    if not admin.all_is_well() or admin.config.stored("cluster", "NextNode") > 50:
        return
    node, authority = admin.shuffled(admin.config.nodes)[:2]
    addresses = [word for address in admin.config.nodes[node]["Addresses"] for word in ("--address", address)]
    old_id = admin.config.nodes[node]["Id"]
    yield admin.command("cluster", "authority", "--replace", on=authority)
    if admin.config.stored("cluster", "NextAuthority"):
        return  # A new node cannot join before the replacement has finished.
    yield f"shut-down {node}"
    if admin.chance.random() < 0.5:
        yield admin.command("node", "replace", node, on=authority)
    else:
        yield admin.command("node", "evict", node)
        yield admin.command("node", "add", node, *addresses, on=authority)
    if admin.config.nodes.get(node, {}).get("Id") not in (old_id, None):
        yield admin.command("cluster", "destroy", on=node)
        yield f"boot {node}"
        yield admin.command("cluster", "join", "{token}", "--dir", "{etc}", "--no-start", on=node)
        yield f"start-new-node {node}"


@command(1, "network add", "network set", "network remove")
def change_network(admin: Administrator) -> Steps:
    machines = [admin.runner.rig.node(name) for name in sorted(admin.config.nodes)]
    addresses = [f"{node.name}={admin.chance.choice((node.address['san'], node.spare_address))}" for node in machines]
    exists = len(admin.config.nodes[machines[0].name]["Addresses"]) > 2
    yield admin.command("network", *(admin.chance.choice((("set", "c", *addresses), ("remove", "c"))) if exists else ("add", "c", *addresses)))


@command(1.5, "quorum move", "quorum replace")
def move_quorum(admin: Administrator) -> Steps:
    yield admin.command("quorum", *(admin.sometimes("replace", "{new-lun}", probability=0.2) or ("move", admin.node())))


@command(2, "quorum set")
def set_witnesses(admin: Administrator) -> Steps:
    """Each set keeps its majority without the nodes and the first outside witness, because the rules expect that one node can run alone."""
    outside, node = ("{witness1}", "{witness2}", "{witness3}"), f"node:{admin.node()}"
    yield admin.command("quorum", "set", *admin.chance.choice(
        (outside, (*outside[:2], "{new-lun}"), (*outside[1:], node), (*outside, node, "{new-lun}"), ("{new-lun}",))))


# Faults and repairs


@action(2, fault=True)
def break_witness(admin: Administrator) -> Steps:
    if len(admin.config.stored("cluster", "Witnesses", [])) < 3:
        yield from set_witnesses(admin)
    yield f"break-witness {admin.chance.choice(('kill', 'freeze', 'erase'))}"


@action(4, "node confirm-off", fault=True)
def lose_node(admin: Administrator) -> Steps:
    node = admin.chance.choice(admin.nodes_on())
    event = admin.chance.choice(("cut-power", "cut-power", "shut-down", "reboot"))
    yield f"{event} {node}"
    if event == "cut-power" and admin.nodes_on() and admin.chance.random() < 0.2:
        yield admin.command("node", "confirm-off", node)


@action(0.5)
def lose_all_power(admin: Administrator) -> Steps:
    yield f"cut-power {' '.join(admin.nodes_on())}"


@action(1, fault=True)
def disturb_network(admin: Administrator) -> Steps:
    if admin.network_works():
        yield admin.chance.choice((f"isolate {admin.node()}", f"cut-link {admin.node()} {admin.chance.choice('ab')}"))


@action(0.7)
def pause_array(admin: Administrator) -> Steps:
    yield f"pause-array {admin.chance.choice((1, 4))}"


@action(8, fault=True)
def break_service(admin: Administrator) -> Steps:
    """Also breaks services that do not exist yet."""
    yield f"break-service {admin.program() if admin.chance.random() < 0.85 else admin.pick(SERVICES)} {admin.node()}"


@action(3)
def crash_service(admin: Administrator) -> Steps:
    yield f"crash {admin.program()}"


@action(4, fault=True)
def break_health(admin: Administrator) -> Steps:
    groups = [name for name, values in admin.config.groups.items() if "HealthProgram" in values]
    if groups:
        yield f"break-health {admin.pick(groups)} {admin.node()}"
        yield "wait 5"


@action(0.4)
def let_time_pass(admin: Administrator) -> Steps:
    yield f"wait {PROVEN_SECONDS + 1}"


def repairs(admin: Administrator) -> list[str]:
    """Returns one step for each fault or order that may keep a service down."""
    config = admin.config
    found = [f"boot {node}" for node in admin.nodes_off()] + ([] if admin.network_works() else ["repair-network"])
    found += ["repair-witness"] if admin.runner.rig.has_broken_witness else []
    for name, node in admin.runner.now.nodes.items():
        found += [f"repair-service {service} {name}" for service in sorted(node.broken)]
        found += [f"repair-health {group} {name}" for group in sorted(node.unhealthy)]
    found += [admin.command("node", "resume", node) for node in sorted(config.nodes) if config.is_paused(node)]
    found += [admin.command("resource", "feedback", name, "--node", node) for name in config.resources for node in config.nodes if config.is_vetoed(name, node)]
    in_maintenance = [key for key, values in config.database.items() if values.get("Maintenance") and "@" not in key]
    found += [admin.command("cluster", "maintenance", *([] if key == "cluster" else [key.replace("s/", ":")]), "--off") for key in in_maintenance]
    return found + [admin.command("group", "online", group) for group in config.groups if config.wanted(group) != config.services(group)]
