"""The daily backup: what its timer runs on every node."""
from __future__ import annotations

import time

from hfcluster import Cluster, wait_for


def test_backups_are_rotated_and_a_failure_is_told():
    with Cluster(1) as cluster:
        node, folder = cluster.nodes[0], cluster.folder / "backups"

        def back_up(check: bool = True):
            return node.cli("backup", "create", "--scheduled", check=check)

        def warnings() -> list[str]:
            return [warning for warning in node.status()["warnings"] if "backup" in warning]

        node.cli("cluster", "set", f"BackupFolder={folder}", "BackupKeep=2")
        back_up()
        newest, = folder.iterdir()
        assert node.json("backup", "inspect", str(newest))["good"]
        assert (newest.stat().st_mode & 0o777, folder.stat().st_mode & 0o777) == (0o600, 0o700)
        assert abs(node.json("node", "show", "n1")["backup_time_ms"] / 1000 - time.time()) < 60

        ending = newest.name.split("Z", 1)[1]
        newest.unlink()
        others = ["notes.backup", "20200101T000000Z-another-cluster-1.backup"]
        for name in [*others, *(f"{year}0101T000000Z{ending}" for year in (2020, 2998, 2999))]:  # the clock was wrong once
            (folder / name).touch()
        written = back_up().stdout.split("/")[-1].strip()
        assert {file.name for file in folder.iterdir()} == {*others, written, f"29990101T000000Z{ending}"}

        node.cli("cluster", "set", f"BackupFolder={folder}/notes.backup/below")
        assert back_up(check=False).returncode == 1
        assert "the last backup of node 'n1' failed" in warnings()[0]
        assert "not an absolute path" in node.cli("cluster", "set", "BackupFolder=backups").stdout
        assert "Warning" not in node.cli("cluster", "set", f"BackupFolder={folder}").stdout
        back_up()
        assert not warnings()

        node.cli("db", "set", "nodes/1", f"BackupTime={int(time.time() - 8 * 86400) * 1000}", "--type", "number")
        wait_for("an old one is told of", lambda: "for a week" in "".join(warnings()))
        node.cli("cluster", "set", "BackupKeep=0")
        assert not back_up().stdout and not warnings()
