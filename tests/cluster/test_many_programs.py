"""Programs that need no disk and no address are kept from running twice by time alone, however many a node has."""
import pathlib
import signal

import pytest
from hfcluster import Cluster, wait_for

pytestmark = pytest.mark.serial

# Each looks at its predecessor first. One that is frozen or killed does not sleep on.
PROGRAM = """#!/bin/sh
read -r before <"$1"
case $(cat "/proc/$before/wchan") in *nanosleep*) echo "$1" >>overlaps ;; esac
echo $$ >"$1"
exec sleep 1000
"""
FAULTS = {"cut_off": lambda c: c.partition(c.nodes[:1], c.nodes[1:]), "hangs": lambda c: c.nodes[0].signal_service(signal.SIGSTOP)}


@pytest.mark.parametrize("count", [100, pytest.param(500, marks=pytest.mark.long)])
@pytest.mark.parametrize("fault", FAULTS)
def test_none_starts_before_its_predecessor_is_held(fault, count):
    with Cluster(3, control_groups=True) as c:
        program, file = c.folder / "program", c.folder / "groups.toml"
        program.write_text(PROGRAM)
        program.chmod(0o755)
        notes = [c.folder / f"pid{i}" for i in range(count)]
        file.write_text("[cluster]\nClusterLogLevel = 3\n" + "".join(
            f'[groups.g{i}]\nPersistentState = 1\nPreferredOwners = ["n1"]\n[resources.p{i}]\nGroup = "g{i}"\nType = "generic-program"\n'
            f'CommandLine = "{program} {note}"\nCurrentDirectory = "{c.folder}"\n' for i, note in enumerate(notes)))

        def sleepers():
            pids = [note.read_text().strip() for note in notes if note.exists()]
            waits = [pathlib.Path(f"/proc/{pid}/wchan") for pid in pids]
            return {wait for wait in waits if wait.exists() and "nanosleep" in wait.read_text()}

        c.nodes[0].cli("apply", str(file), "--yes")
        wait_for("all run", lambda: len(sleepers()) == count, 120, 0.5)
        first = sleepers()
        FAULTS[fault](c)
        wait_for("all run elsewhere", lambda: len(sleepers() - first) == count, 120, 0.5)
        overlaps = c.folder / "overlaps"
        assert not overlaps.exists(), f"{len(overlaps.read_text().split())} ran twice"
