#!/usr/bin/python3
"""flake8 over all Python, shellcheck over all shell scripts. Exit status 1: something is wrong."""
from __future__ import annotations

import re
import subprocess
import sys

from lint_scope import ROOT, project_files

SHELL = re.compile(rb"#!.*\b(sh|bash|dash)\b")
#: The formatter of the newer files puts a space before the colon of a slice.
FLAKE8 = ["flake8", "--max-line-length=160", "--extend-ignore=E203"]


def scripts() -> tuple[list[str], list[str]]:
    """Every script of the tree, as Python and as shell."""
    python, shell = [], []
    for name in project_files():
        path = ROOT / name
        if path.is_symlink() or not path.is_file():
            continue
        with path.open("rb") as file:
            first = file.readline(80)
        if path.suffix == ".py" or (first.startswith(b"#!") and b"python" in first):
            python.append(name)
        elif SHELL.match(first):
            shell.append(name)
    return python, shell


def main() -> int:
    python, shell = scripts()
    failed = [subprocess.run([*command, *names], cwd=ROOT).returncode != 0
              for command, names in ((FLAKE8, python), (["shellcheck", "--severity=warning"], shell)) if names]
    if not any(failed):
        print(f"scripts: {len(python)} in Python and {len(shell)} in shell are clean")
    return int(any(failed))


if __name__ == "__main__":
    sys.exit(main())
