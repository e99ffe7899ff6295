"""One archive about all nodes: those that ssh gets to, one whose service alone answers, and one that is down."""
from __future__ import annotations

import json
import pathlib
import tarfile

from hfcluster import Cluster
from machines import Machines

SECRET = "tr0ub4dor"


def content(archive: pathlib.Path) -> dict[str, str]:
    """Each file by its place below the one folder of the archive."""
    with tarfile.open(archive) as tar:
        return {m.name.split("/", 1)[1]: tar.extractfile(m).read().decode(errors="replace") for m in tar.getmembers() if m.isfile()}


def test_a_folder_a_node_and_the_reason_for_what_is_missing():
    with Cluster(4) as c, Machines(c, own_files=True) as machines:
        n1, n2, n3, n4 = c.nodes
        n1.start_app(f"Environment=DB_PASSWORD=two {SECRET},DATABASE_URL=postgres://shop:{SECRET}@db,LICENCE={SECRET}")
        n3.folder.joinpath("no-ssh").touch()
        n4.folder.joinpath("no-ssh").touch()
        n4.stop()
        c.wait_members([n1, n2, n3])
        archive = c.folder / "all.tar.gz"
        done = machines.holdfast(n1, "report", "--all-nodes", "--around", "app@20261220T020304", "--output", str(archive), "--json")
        assert done.returncode == 0, done
        found, said = content(archive), json.loads(done.stdout)
        missing = {entry["part"]: entry["reason"] for entry in said["missing"]}
        assert set(said["parts"]) == set(found)
        for node in ("n1", "n2"):
            assert {f"{node}/status.json", f"{node}/ip-address.txt", f"{node}/holdfast.toml"} <= set(found), missing
            assert json.loads(found[f"{node}/status.json"])["node_name"] == node
        assert "10.99.1.2/24" in found["n2/ip-address.txt"], "n2 has looked at itself"
        assert json.loads(found["n3/status.json"])["node_name"] == "n3"
        assert "Connection refused" in missing["n3/"] and "n3/ip-address.txt" not in found
        assert "Cannot query node 'n4'" in missing["n4/status.json"] and missing["n4/status.json"] in found["CONTENTS.txt"]
        assert SECRET not in "".join(found.values()), [name for name, text in found.items() if SECRET in text]
