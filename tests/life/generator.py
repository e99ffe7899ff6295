"""Chooses the steps of a life from a seed."""
from __future__ import annotations

import random
from collections.abc import Iterator

from actions import ACTIONS, Action, new_service_group, repair
from administrator import FEATURES, Administrator
from runner import Runner

#: The number of actions after which the generator draws a new subset of actions and features.
PHASE_ACTIONS = 25


def generate(runner: Runner, chance: random.Random) -> Iterator[str]:
    """Yields steps without end. The caller must run each step before it takes the next."""
    admin = Administrator(runner, chance)
    while True:
        admin.features = {feature for feature in FEATURES if chance.random() < 0.4}
        actions = [action for action in ACTIONS if chance.random() < 0.45] or ACTIONS
        for _ in range(PHASE_ACTIONS):
            if not admin.nodes_on():
                yield f"boot {' '.join(admin.shuffled(admin.config.nodes)[:chance.randint(1, 3)])}"
            elif len(admin.config.resources) < 2:
                yield from new_service_group(admin)
            elif chance.random() < 0.15:
                yield from repair(admin)
            else:
                action = chance.choices(actions, [action.weight for action in actions])[0]
                yield from perform(admin, action, actions) if action.single_command else action.steps(admin)


def perform(admin: Administrator, action: Action, actions: list[Action]) -> Iterator[str]:
    """Runs the command of an action plainly, twice, after an interrupted attempt, or together with another command."""
    chance = admin.chance
    for line in action.steps(admin):
        draw = chance.random()
        if draw < 0.06:
            yield f"interrupt {chance.choice((0.03, 0.06, 0.2, 0.5))} {line}"
        elif draw < 0.1:
            yield line
        elif draw < 0.22:
            other = action if chance.random() < 0.6 else chance.choice([other for other in actions if other.single_command])
            line = " & ".join([line, *other.steps(admin)])
        yield line
