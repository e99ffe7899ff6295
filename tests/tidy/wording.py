#!/usr/bin/python3
"""Reports retired words in user-visible text and in the names and comments of linted code. Arguments limit the check to these paths."""
import fnmatch
import re
import sys
from collections.abc import Iterator

from lint_scope import ROOT, exempt_files, project_files

RETIRED = re.compile(r"\b(" + "|".join((
    "anew", "mend(s|ed|ing)?", "fore(told|tells?|sight)", "whoever", "nobody", "somebody", "all the same", "lies? (on|in|below)", "go(es)? on",
    "(is|are|was|were) (not )?told", "(cannot|could not) be ended", "stands in", "patience", "manners", "objections?", "obstacles?", "postbox",
    "chores?", "midwife", "bur(ial|ying)", "hopeless", "doomed", "culprits?", "newborn", "strangers?", "surroundings", "last (words|gasp)",
    "closer look", "teeth", "hasty")) + r")\b", re.IGNORECASE)
VAGUE_START = re.compile(r"(it|its|what|who) \S", re.IGNORECASE)

#: Names and phrases that releases parse or publish.
ALLOWED = re.compile(r'--patience|(lun|path)-mend|"[Oo]bstacles"|holdfast_node_obstacles|teeth\)|and last gasp by|its node was evicted|nobody is registered')

CODE = ("*.c", "*.cc", "*.cpp", "*.h", "*.hpp", "*.inc", "*.js")
TEXT = ("*.md", "packaging/*", "run", "tests/runner/*", "tests/lab/demo.py", "daemon/frontends/cockpit/*")
LITERAL = r'"(?:[^"\\\n]|\\.)*"'
TOKEN = re.compile(rf"""\#include.*|//.*|/\*[\s\S]*?\*/|'(?:[^'\\]|\\.)'|(?P<text>R"\([\s\S]*?\)"|`[^`]*`|{LITERAL}(?:\s*{LITERAL})*)""")


def matches(name: str, patterns: tuple[str, ...]) -> bool:
    return any(fnmatch.fnmatch(name, pattern) for pattern in patterns)


def retired_words(text: str) -> list[str]:
    """Also finds words inside snake_case and CamelCase names."""
    words = re.sub(r"_|(?<=[A-Za-z])(?=[A-Z][a-z])", " ", ALLOWED.sub("", text))
    return [match[0] for match in RETIRED.finditer(words)]


def messages(source: str) -> Iterator[tuple[int, str]]:
    """Yields the line number and text of each string literal of several words. Adjacent literals count as one."""
    for token in TOKEN.finditer(source):
        text = re.sub(r'"\s*"', "", token["text"] or "")[1:-1]
        if " " in text:
            yield source.count("\n", 0, token.start()) + 1, text


def problems(name: str, source: str, exempt: bool) -> list[str]:
    if name.endswith(".md"):  # Code spans quote names that cannot change.
        source = re.sub(r"(`+)[^`]+\1", lambda span: "``" + "\n" * span[0].count("\n"), source)
    is_code = matches(name, CODE)
    linted = is_code and not exempt and not name.startswith("kmod/")
    visible = list(messages(source)) if is_code and "tests/" not in name else []
    lines = list(enumerate(source.splitlines(), 1)) if linted or not is_code else []
    found = {(line, f"Replace the retired wording '{word}'") for line, text in visible + lines for word in retired_words(text)}
    found |= {(line, f"Name the subject of '{text[:40]}'") for line, text in visible if VAGUE_START.match(ALLOWED.sub("", text))}
    return [f"{name}:{line}: {problem}" for line, problem in sorted(found)]


def main() -> int:
    exempt = exempt_files()
    names = [name for name in project_files(*sys.argv[1:]) if matches(name, CODE + TEXT)]
    found = [problem for name in names for problem in problems(name, (ROOT / name).read_text(), name in exempt)]
    print("\n".join(found) or f"wording: {len(names)} files have no retired words")
    return int(bool(found))


if __name__ == "__main__":
    sys.exit(main())
