"""The steps of a life, and their text form. README.md describes the syntax."""
from __future__ import annotations

import dataclasses
import pathlib
import re
import shlex

SINGLE_WORD_VERBS = ("apply", "confirm", "rollback")
#: A step with this value of --confirm includes the timed undo.
UNDO_TIME = "2s"
OPTIONS_WITH_VALUE = ("--node", "--group", "--type", "--unset", "--for", "--confirm", "--score", "--program", "--address", "--remove", "--limit", "--dir")


@dataclasses.dataclass
class Command:
    """One call of holdfast. The fields after `words` are set when the call has finished."""

    node: str
    words: list[str]
    status: int | None = None
    output: dict = dataclasses.field(default_factory=dict)
    error: dict = dataclasses.field(default_factory=dict)

    @property
    def verb(self) -> str:
        return " ".join(self.words[:1 if self.words[0] in SINGLE_WORD_VERBS else 2])

    @property
    def arguments(self) -> list[str]:
        """The positional arguments."""
        start = len(self.verb.split())
        return [word for before, word in zip(self.words[start - 1:], self.words[start:]) if word[:2] != "--" and before not in OPTIONS_WITH_VALUE]

    @property
    def target(self) -> str:
        return next(iter(self.arguments), "")

    @property
    def properties(self) -> dict[str, str]:
        return dict(word.split("=", 1) for word in self.arguments if "=" in word)

    @property
    def is_undone(self) -> bool:
        """Whether the cluster undoes the command within its step."""
        return self.has_applied and self.option("--confirm") == UNDO_TIME

    @property
    def has_applied(self) -> bool:
        """A restore that has to skip files exits with 1, although it has restored the configuration."""
        return self.status == 0 or (self.verb == "backup restore" and "files" in self.output)

    def option(self, name: str) -> str | None:
        return self.words[self.words.index(name) + 1] if name in self.words else None

    def __str__(self) -> str:
        return f"holdfast {' '.join(self.words)}"


@dataclasses.dataclass
class Step:
    """One line of a script: an event such as `cut-power n1`, or one or more commands."""

    text: str
    event: str = ""
    arguments: list[str] = dataclasses.field(default_factory=list)
    commands: list[Command] = dataclasses.field(default_factory=list)
    interrupt_after: float | None = None


def parse_step(text: str) -> Step:
    step, words = Step(text), shlex.split(text, comments=True)
    if words[0] == "interrupt":
        step.interrupt_after, words = float(words[1]), words[2:]
    if not words[0].endswith(":"):
        step.event, step.arguments = words[0], words[1:]
        return step
    for before, word in zip(["&", *words], words):
        if before == "&":
            step.commands.append(Command(word.removesuffix(":"), []))
        elif word != "&":
            step.commands[-1].words.append(word)
    return step


@dataclasses.dataclass
class Script:
    #: The comments of the form "# name: value" before the first step.
    header: dict[str, str]
    nodes: int
    lines: list[str]


def read_script(path: pathlib.Path) -> Script:
    header, lines = {}, []
    for line in map(str.strip, path.read_text().splitlines()):
        if not lines and (field := re.fullmatch(r"# ([a-z]+): (.+)", line)):
            header[field[1]] = field[2]
        elif line and not line.startswith("#"):
            lines.append(line)
    if not lines or not re.fullmatch(r"nodes [23]", lines[0]):
        raise ValueError(f"Cannot read {path}: the first step must be 'nodes 2' or 'nodes 3'")
    return Script(header, int(lines[0].split()[1]), lines[1:])
