#!/usr/bin/python3
"""Checks the links of all pages. With a directory as its argument, checks that installed copy of the manual."""
import pathlib
import re
import sys

from lint_scope import ROOT, project_files


def prose(page: pathlib.Path) -> str:
    return re.sub(r"```.*?```", "", page.read_text(), flags=re.DOTALL)


def anchors(page: pathlib.Path) -> set[str]:
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", prose(page), re.MULTILINE)}


def broken_links(page: pathlib.Path, top: pathlib.Path) -> list[str]:
    """A link must lead to an existing file and heading inside `top`."""
    broken = []
    for link in re.findall(r"\]\((?!https?:)([^) ]+)\)", prose(page)):
        path, _, anchor = link.partition("#")
        target = (page.parent / path).resolve() if path else page
        if not target.exists() or not target.is_relative_to(top) or (anchor and anchor not in anchors(target)):
            broken.append(f"{page}: Cannot follow the link {link} inside {top}")
    return broken


def main() -> int:
    manual = pathlib.Path(sys.argv[1]).resolve() if sys.argv[1:] else ROOT / "docs"
    pages = list(manual.rglob("*.md")) if sys.argv[1:] else [ROOT / name for name in project_files("*.md")]
    broken = [link for page in pages for link in broken_links(page, manual if page.is_relative_to(manual) else ROOT)]
    print("\n".join(broken) or f"links: {len(pages)} pages have no broken links")
    return int(bool(broken) or not pages)


if __name__ == "__main__":
    sys.exit(main())
