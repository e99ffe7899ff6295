#!/usr/bin/python3
"""Selects the files that clang-tidy and tsc check. As a program, validates the exemption list."""
import pathlib
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXEMPTIONS = "tests/tidy/exempt.txt"
NEVER_EXEMPT = ("base/", "daemon/core/", "daemon/model/")


def git(root: pathlib.Path, *arguments: str) -> list[str]:
    return subprocess.run(["git", *arguments], cwd=root, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def project_files(*patterns: str) -> list[str]:
    """Returns the matching files, including files that are not committed yet."""
    return sorted({name for name in git(ROOT, "ls-files", "--cached", "--others", "--exclude-standard", *patterns) if (ROOT / name).exists()})


def exempt_files(root: pathlib.Path = ROOT) -> set[str]:
    return set((root / EXEMPTIONS).read_text().splitlines())


def exemption_problems(root: pathlib.Path) -> list[str]:
    exempt = sorted(exempt_files(root))
    problems = [f"{name} does not exist. Update its path or remove the line." for name in exempt if not (root / name).is_file()]
    problems += [f"{name} cannot be exempt. Remove the line." for name in exempt if name.startswith(NEVER_EXEMPT)]
    commits = git(root, "log", "--format=%H", "--diff-filter=AM", "--", EXEMPTIONS)
    limit = min((len(git(root, "show", f"{commit}:{EXEMPTIONS}")) for commit in commits), default=len(exempt))
    if len(exempt) > limit:
        problems.append(f"The list has grown from {limit} to {len(exempt)} files. Remove the new lines.")
    return problems


if __name__ == "__main__":
    sys.exit("\n".join(f"{EXEMPTIONS}: {problem}" for problem in exemption_problems(ROOT)) or 0)
