#!/usr/bin/python3
"""Runs ESLint on all JavaScript files, and checks the JSDoc types of the files that exempt.txt does not list."""
import pathlib
import re
import shutil
import subprocess
import sys

from lint_scope import ROOT, exempt_files, project_files

TOOLS = pathlib.Path(__file__).resolve().parent
MODULES = TOOLS / "node_modules"


def install_tools() -> None:
    wanted, installed = TOOLS / "package-lock.json", MODULES / "installed-lock.json"
    if not installed.exists() or installed.read_bytes() != wanted.read_bytes():
        subprocess.run(["npm", "ci", "--engine-strict", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=TOOLS, check=True)
        shutil.copy(wanted, installed)


def run_tool(root: pathlib.Path, tool: str, *arguments: str) -> str:
    """Returns the output of the tool if it failed, and an empty string otherwise."""
    done = subprocess.run([MODULES / ".bin" / tool, *arguments], cwd=root, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    return "" if done.returncode == 0 else done.stdout or f"{tool} exited with status {done.returncode}\n"


def findings(root: pathlib.Path, names: list[str], exempt: set[str]) -> str:
    install_tools()
    lint = run_tool(root, "eslint", "--config", str(TOOLS / "eslint.config.mjs"), "--max-warnings=0", *names)
    types = run_tool(root, "tsc", "--noEmit", "--allowJs", "--checkJs", "--strict", "--skipLibCheck", "--target", "es2022", "--module", "preserve",
                     *names)
    # tsc checks each imported file, so exempt files can only be left out of its report.
    return lint + "".join(message for message in re.split(r"(?m)^(?=\S)", types) if message.partition("(")[0] not in exempt)


if __name__ == "__main__":
    files = project_files("*.js", "*.mjs")
    if problems := findings(ROOT, files, exempt_files()):
        sys.exit(problems)
    print(f"javascript: {len(files)} files are clean")
