"""Reads the journal of a node from its disk image, for a node that cannot answer."""

from __future__ import annotations

import subprocess
import tempfile
from pathlib import Path

#: The second directory is that of a node with a persistent root.
JOURNAL_DIRECTORIES = ("/var/log/journal", "/upper/var/log/journal")


def read_journal(image: Path) -> bytes:
    """Returns the journal as text, or the reason why it cannot be read. Does not change the image, and never raises."""

    def run(*argv: str | Path) -> bytes:
        return subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=120).stdout

    try:
        with tempfile.TemporaryDirectory(dir=image.parent) as scratch:
            copy = Path(scratch) / "disk"
            run("cp", "--sparse=always", image, copy)
            run("/sbin/e2fsck", "-y", "-E", "journal_only", copy)  # After a power cut, the newest metadata is only in ext4's journal.
            for directory in JOURNAL_DIRECTORIES:
                run("/sbin/debugfs", "-R", f'rdump {directory} "{scratch}"', copy)
            files = [f"--file={path}" for path in Path(scratch).rglob("*.journal*")]
            if not files:
                return f"Cannot read the journal: {image} has no journal files\n".encode()
            return run("journalctl", "--no-pager", "-o", "short-precise", *files)
    except (OSError, subprocess.TimeoutExpired) as error:
        return f"Cannot read the journal from {image}: {error}\n".encode()
