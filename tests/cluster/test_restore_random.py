"""Apply turns a random valid configuration into a related one, and rollback and restore turn it back. All groups are offline."""
from __future__ import annotations

import copy
import os
import random
import time

import pytest
from hfcluster import Cluster
from restoring import apply, definition, exported, last_update, make_backup

GROUPS = ("blue", "green", "shop", "mail", "cache")
RESOURCES = tuple(f"r{number}" for number in range(8))
NODES = ("n1", "n2")
PROGRAM = "generic-program"
#: For each type that manages a unique object: the property that names the object, and its values.
UNIQUE = {"ip-address": ("Address", [f"10.99.1.{100 + number}" for number in range(len(RESOURCES))]),
          "physical-disk": ("Device", [f"naa.6001405000000000000000000000000{number}" for number in range(len(RESOURCES))])}
FIRST_SEED = int(os.environ.get("HOLDFAST_SEED", "0"))


class Configurations:
    """Draws valid configurations. They share few names and values, so that two of them differ by renames, swaps and moves."""

    def __init__(self, seed: int) -> None:
        self.chance = random.Random(seed)

    def shuffled(self, items) -> list:
        return self.chance.sample(list(items), len(items))

    def sometimes(self, probability: float) -> bool:
        return self.chance.random() < probability

    def some(self, names, least: int) -> list[str]:
        """Returns names in random order, and some of them in upper case."""
        return [name.upper() if self.sometimes(0.1) else name for name in self.shuffled(names)[:self.chance.randint(least, len(names))]]

    def draw(self, like: dict | None = None) -> dict:
        """Most resources that are also in `like` keep their type."""
        groups = {name: {"PersistentState": 0} | ({"Parallel": 1} if self.sometimes(0.2) else {}) for name in self.some(GROUPS, 1)}
        resources = {}
        for name in self.some(RESOURCES, 3):
            group, earlier = self.chance.choice(list(groups)), (like or {}).get("resources", {}).get(name)
            kind = earlier["Type"] if earlier and self.sometimes(0.8) else self.chance.choice((PROGRAM, *UNIQUE))
            resources[name] = {"Group": group, "Type": PROGRAM if "Parallel" in groups[group] else kind}
        self.add_parameters(resources)
        self.add_dependencies(resources)
        self.add_relations(groups)
        self.add_owners(groups, resources)
        types = {PROGRAM: {"SeparateMonitor": 1}} if self.sometimes(0.2) else {}
        return {"types": types, "groups": groups, "resources": resources}

    def add_parameters(self, resources: dict) -> None:
        for kind, (key, values) in UNIQUE.items():
            users = [settings for settings in resources.values() if settings["Type"] == kind]
            for settings, value in zip(users, self.shuffled(values[:len(users)])):
                settings |= {key: value} | ({"PrefixLength": "24", "Network": "a"} if key == "Address" else {})
        for settings in resources.values():
            if settings["Type"] == PROGRAM:
                settings["CommandLine"] = f"/bin/sleep {self.chance.randint(1000, 1001)}"

    def add_dependencies(self, resources: dict) -> None:
        """A resource depends only on earlier resources, so there is no cycle."""
        names = list(resources)
        for index, name in enumerate(names):
            providers = [other for other in names[:index] if resources[other]["Group"] == resources[name]["Group"] and self.sometimes(0.5)]
            if providers:
                resources[name]["Dependencies"] = ["|".join(providers)] if self.sometimes(0.2) else providers

    def add_relations(self, groups: dict) -> None:
        """A group has at most one relation, to an earlier group."""
        names = list(groups)
        for index, name in enumerate(names[1:], 1):
            other = self.chance.choice(names[:index])
            relations = ["Dependencies"]
            if "Parallel" in groups[other] or "Parallel" not in groups[name]:
                relations.append("Requires")
            if "Parallel" not in groups[other] | groups[name]:
                relations += ["SameNodeAs", "ApartFrom", "PreferApartFrom"]
            if self.sometimes(0.6):
                relation = self.chance.choice(relations)
                groups[name][relation] = other if relation == "SameNodeAs" else [other]

    def add_owners(self, groups: dict, resources: dict) -> None:
        """Restricts resources to one common node, unless two groups must run apart."""
        node, restricts = self.chance.choice(NODES), not any("ApartFrom" in settings for settings in groups.values())
        for settings in resources.values():
            if self.sometimes(0.4):
                settings["PossibleOwners"] = [node] if restricts else self.shuffled(NODES)
        for settings in groups.values():
            if "Parallel" not in settings and self.sometimes(0.3):
                settings["PreferredOwners"] = self.shuffled(NODES)

    def permuted(self, configuration: dict) -> dict:
        """Renames the groups, and exchanges the addresses and the disks."""
        result = copy.deepcopy(configuration)
        names = dict(zip(result["groups"], self.some(GROUPS, len(GROUPS))))
        for settings in (*result["groups"].values(), *result["resources"].values()):
            for key in {"Group", "SameNodeAs"} & settings.keys():
                settings[key] = names[settings[key]]
            for key in {"Dependencies", "Requires", "ApartFrom", "PreferApartFrom"} & settings.keys() if "Type" not in settings else ():
                settings[key] = [names[name] for name in settings[key]]
        self.add_parameters(result["resources"])
        return result | {"groups": {names[name]: settings for name, settings in result["groups"].items()}}

    def pair(self) -> tuple[dict, dict]:
        first = self.draw()
        return first, self.permuted(first) if self.sometimes(0.3) else self.draw(like=first)


@pytest.mark.parametrize("count", [10, pytest.param(1000, marks=pytest.mark.long)])
def test_random_pairs(count, record_property):
    """To repeat one pair first, set HOLDFAST_SEED to its seed."""
    with Cluster(len(NODES)) as cluster:
        began, settings = time.monotonic(), {"cluster": cluster.nodes[0].json("cluster", "export")["cluster"]}
        for seed in range(FIRST_SEED, FIRST_SEED + count):
            first, second = (settings | configuration for configuration in Configurations(seed).pair())
            node = cluster.nodes[seed % len(NODES)]
            try:
                apply(node, first)
                assert exported(node) == definition(first)
                for way_back in ("rollback", last_update(node)), ("backup", "restore", make_backup(node)):
                    apply(node, second)
                    assert exported(node) == definition(second)
                    node.cli("--yes", *way_back)
                    assert exported(node) == definition(first)
            except AssertionError:
                print(f"seed {seed}\nfirst: {first}\nsecond: {second}")
                raise
        record_property("seconds", round(time.monotonic() - began))
