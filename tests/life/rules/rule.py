"""The interface of a rule."""
from __future__ import annotations

from collections.abc import Iterable

from history import History, Outcome
from rig import Rig


class Rule:
    """An instance lives as long as its cluster. Each check returns one sentence for each violation."""

    name = ""

    def __init__(self, rig: Rig, history: History) -> None:
        self.rig, self.history = rig, history

    def pending(self, outcome: Outcome) -> Iterable[str]:
        """Checks the conditions that must come true within the time limit. Called repeatedly during a step."""
        return ()

    def check(self, outcome: Outcome) -> Iterable[str]:
        """Checks the whole step. Called once, when the cluster is at rest."""
        return ()
