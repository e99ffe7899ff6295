"""The configured rules and the administrator's orders, as stored in the cluster. The rules take no resource states from here."""
from __future__ import annotations

from collections.abc import Container

PROGRAM, ADDRESS, NAME = "generic-program", "ip-address", "network-name"


class Configuration:
    def __init__(self, export: dict, database: dict) -> None:
        """Takes the JSON output of `cluster export` and `db export`."""
        self.database = database
        #: Everything that a restore brings back, as {table: {object: {property: value}}}.
        self.definition = {table: {name: defined(values) for name, values in export.get(table, {}).items()} for table in ("groups", "resources")}
        self.definition["types"] = {name: defined(values) for name, values in export.get("types", {}).items() if defined(values)}
        self.definition["cluster"] = {"": defined(export.get("cluster", {}))}
        self.groups, self.resources = self.definition["groups"], self.definition["resources"]
        self.cluster = self.definition["cluster"][""]
        self.nodes = {values["Name"]: values | {"Id": key.split("/")[1]} for key, values in database.items()
                      if key.startswith("nodes/") and key.count("/") == 1}

    def stored(self, key: str, name: str, default=None):
        return self.database.get(key, {}).get(name, default)

    def keys_below(self, top: str) -> dict:
        return {key: values for key, values in self.database.items() if f"{key}/".startswith(f"{top}/")}

    def group_of(self, resource: str) -> str:
        return self.resources.get(resource, {}).get("Group", "")

    def of_type(self, *types: str) -> list[str]:
        return [name for name, values in self.resources.items() if values["Type"] in types]

    def members(self, group: str) -> set[str]:
        return {name for name in self.resources if self.group_of(name) == group}

    def services(self, group: str) -> set[str]:
        """The programs and virtual IPs of a group. A network name has no running state that could be observed."""
        return self.members(group) & set(self.of_type(PROGRAM, ADDRESS))

    def names_without_address(self) -> set[str]:
        """The network names that cannot start, for example after the deletion of their virtual IP."""
        return {name for name in self.of_type(NAME) if not self.dependencies(name) & set(self.of_type(ADDRESS))}

    def dependencies(self, resource: str) -> set[str]:
        """The resource, and its direct and indirect dependencies."""
        return {resource}.union(*map(self.dependencies, self.resources.get(resource, {}).get("Dependencies", [])))

    def dependents(self, resource: str) -> set[str]:
        """The resource, and its direct and indirect dependents."""
        return {resource} | {name for name in self.resources if resource in self.dependencies(name)}

    def related(self, group: str, relation: str) -> list[str]:
        value = self.groups.get(group, {}).get(relation, [])
        return [value] if isinstance(value, str) else value

    def leader(self, group: str) -> str:
        """The end of the group's SameNodeAs chain."""
        return next(map(self.leader, self.related(group, "SameNodeAs")), group)

    def unit(self, group: str) -> set[str]:
        """The groups that share a node with this group by SameNodeAs, including itself."""
        return {name for name in self.groups if self.leader(name) == self.leader(group)}

    def is_parallel(self, group: str) -> bool:
        return bool(self.groups.get(group, {}).get("Parallel"))

    def enforced_rivals(self, group: str) -> set[str]:
        """The groups that enforced anti-affinity keeps off this group's node."""
        classes = set(self.related(group, "AntiAffinityClassNames")) if self.cluster.get("ClusterEnforcedAntiAffinity") else set()
        return {name for name in self.groups if name != group and classes & set(self.related(name, "AntiAffinityClassNames"))}

    def failover_threshold(self, group: str) -> int:
        return self.groups.get(group, {}).get("FailoverThreshold", len(self.nodes) - 1)

    def switched_on(self, resource: str) -> bool:
        group_state = self.stored(f"groups/{self.group_of(resource)}", "PersistentState", 1)
        return bool(self.stored(f"resources/{resource}", "PersistentState", group_state))

    def holds(self, resource: str) -> list[str]:
        return self.stored(f"resources/{resource}", "StartHolds", [])

    def lacks_files(self, resource: str, node: str) -> bool:
        """Whether the resource has lost its stored files, and waits for another node."""
        return str(self.stored(f"resources/{resource}", "FilesOn", self.nodes[node]["Id"])) != self.nodes[node]["Id"]

    def is_wanted(self, resource: str) -> bool:
        return resource in self.resources and all(self.switched_on(name) and not self.holds(name) for name in self.dependencies(resource))

    def wanted(self, group: str) -> set[str]:
        return set(filter(self.is_wanted, self.services(group)))

    def in_maintenance(self, group: str) -> bool:
        keys = ["cluster", f"groups/{group}", *(f"resources/{name}" for name in self.members(group))]
        return any(self.stored(key, "Maintenance") for key in keys)

    def node_in_maintenance(self, node: str) -> bool:
        return bool(self.nodes.get(node, {}).get("MaintenanceSeconds"))

    def is_paused(self, node: str) -> bool:
        return bool(self.nodes.get(node, {}).get("Paused"))

    def has_tried(self, group: str, node: str) -> bool:
        return bool(self.stored(f"groups/{group}", "TriedOn", 0) & (1 << (int(self.nodes[node]["Id"]) - 1)))

    def is_vetoed(self, resource: str, node: str) -> bool:
        return bool(self.stored(f"resources/{resource}/Feedback/{self.nodes[node]['Id']}", "Veto"))

    def allows(self, resource: str, node: str) -> bool:
        is_possible = node in self.nodes and node in self.resources[resource].get("PossibleOwners", [node])
        return is_possible and not self.is_vetoed(resource, node) and not self.lacks_files(resource, node)

    def awaiting_files(self) -> set[str]:
        """The resources that an interrupted restore has created, and keeps offline."""
        return {name for name in self.resources if "files" in self.holds(name)}

    def other_settings(self) -> dict[str, object]:
        """Returns the settings that are neither in an export nor among the orders."""
        return {"the keys of applications": self.keys_below("apps"), "the alert recipients": self.keys_below("alerts/recipients"),
                "the addresses of the nodes": {name: node.get("Addresses") for name, node in self.nodes.items()},
                "the feedback": {key: values for key, values in self.database.items() if "/Feedback/" in key}}

    def orders(self, without: Container[str] = ()) -> dict[str, object]:
        """The settings that a restore leaves alone, except those of the objects in `without`."""
        found: dict[str, object] = {"the list of nodes": sorted(self.nodes), "the list of revoked certificates": sorted(self.keys_below("revoked")),
                                    "Maintenance of the cluster": bool(self.stored("cluster", "Maintenance"))}
        found |= {f"Paused of {node}": self.is_paused(node) for node in self.nodes}
        found |= {f"the maintenance of {node}": self.node_in_maintenance(node) for node in self.nodes}
        for table in "groups", "resources":
            for name in (name for name in self.definition[table] if name not in without):
                found[f"Maintenance of {name}"] = bool(self.stored(f"{table}/{name}", "Maintenance"))
                state = self.switched_on(name) if table == "resources" else self.stored(f"groups/{name}", "PersistentState")
                found[f"the wanted state of {name}"] = state
        return found


def defined(values: dict) -> dict:
    return {name: value for name, value in values.items() if name != "PersistentState" and value not in ([], "")}


def differences(old: Configuration, new: Configuration) -> list[tuple[str, str, str]]:
    """Returns (table, object, property) for each difference between the definitions. The property is empty if only one side has the object."""
    found = []
    for table, objects in old.definition.items():
        for name in sorted(objects.keys() | new.definition[table].keys()):
            first, second = objects.get(name), new.definition[table].get(name)
            if first is None or second is None:
                found.append((table, name, ""))
            else:
                found += [(table, name, key) for key in sorted(first.keys() | second.keys()) if first.get(key) != second.get(key)]
    return found


def new_resources(old: Configuration, new: Configuration) -> set[str]:
    """The resources that a change from `old` to `new` creates. A resource is replaced if its type changes, or if it enters or leaves a parallel group."""
    def identity(config: Configuration, name: str) -> tuple:
        return config.resources.get(name, {}).get("Type"), config.is_parallel(config.group_of(name)) and config.group_of(name)

    return {name for name in new.resources if identity(old, name) != identity(new, name)}


def describe(changes: list[tuple[str, str, str]]) -> str:
    return ", ".join(".".join(filter(None, change)) for change in changes)
