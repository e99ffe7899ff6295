"""Chooses the steps of a life from a seed. Each phase mixes a random subset of the actions and features (swarm testing)."""
from __future__ import annotations

import random

from actions import ACTIONS, Action, Steps, mark, new_service_group, repairs, set_group
from administrator import FEATURES, Administrator
from areas import AREAS
from runner import Runner

ROUNDS_PER_PHASE = 6


class Generator:
    def __init__(self, runner: Runner, chance: random.Random) -> None:
        self.admin, self.chance = Administrator(runner, chance), chance
        self.actions = ACTIONS

    def steps(self) -> Steps:
        """Yields steps without end. The caller must run each step before it takes the next."""
        while True:
            yield from self.begin_phase()
            for _ in range(ROUNDS_PER_PHASE):
                yield from self.round()

    def begin_phase(self) -> Steps:
        """Draws the subsets, and brings the new features into the configuration."""
        admin, chance = self.admin, self.chance
        area = chance.choices(list(AREAS.values()), [area.weight for area in AREAS.values()])[0]
        admin.features = {feature for feature in FEATURES if chance.random() < (0.65 if feature in area.features else 0.12)}
        self.actions = [action for action in ACTIONS if chance.random() < (0.8 if action.steps in area.actions else 0.08)] or ACTIONS
        yield from self.repair(1)
        if chance.random() < 0.7:
            for group in admin.shuffled(admin.config.groups):
                yield admin.command("group", "offline", group)
                yield admin.command("group", "delete", group, "--force")
        if "AntiAffinityClassNames" in admin.features:
            yield admin.command("cluster", "set", f"ClusterEnforcedAntiAffinity={chance.choice((0, 1, 1))}")
        for _ in range(chance.choice((2, 2, 3))):
            yield from new_service_group(admin) if len(admin.config.groups) < 3 else set_group(admin)
        yield from mark(admin)

    def round(self) -> Steps:
        """Often begins with a fault. Runs a few actions, and then repairs most of the damage."""
        faults = [action for action in self.actions if action.fault]
        if faults and self.chance.random() < 0.6:
            yield from self.perform(self.choose(faults))
        for _ in range(self.chance.randint(2, 4)):
            yield from self.perform(self.choose(self.actions))
        yield from self.repair(0.75)

    def repair(self, probability: float) -> Steps:
        yield from self.boot_if_all_are_off()
        for line in repairs(self.admin):
            if self.chance.random() < probability:
                self.admin.last_booted = line.split()[1] if line.startswith("boot ") else self.admin.last_booted
                yield line

    def choose(self, actions: list[Action]) -> Action:
        return self.chance.choices(actions, [action.weight for action in actions])[0]

    def boot_if_all_are_off(self) -> Steps:
        if not self.admin.nodes_on():
            yield f"boot {' '.join(self.admin.shuffled(self.admin.config.nodes)[:self.chance.randint(1, 3)])}"

    def perform(self, action: Action) -> Steps:
        """Runs a single command plainly, after an interrupted attempt, twice, or together with another command."""
        yield from self.boot_if_all_are_off()
        for line in action.steps(self.admin):
            draw = self.chance.random() if action.single_command else 1
            if draw < 0.06:
                yield f"interrupt {self.chance.choice((0.03, 0.06, 0.2, 0.5))} {line}"
            elif draw < 0.1:
                yield line
            elif draw < 0.28:
                other = action if self.chance.random() < 0.7 else self.choose([other for other in self.actions if other.single_command])
                line = " & ".join([line, *other.steps(self.admin)])
            yield line
