"""The quorum moves to another node or LUN while the cluster works: no update is lost, nothing goes offline, everybody finds it."""
from __future__ import annotations

import pytest
from hfcluster import Cluster, Failure, Writer, wait_for


def test_the_quorum_moves_to_any_node_that_reaches_it():
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        for name in ("n3", "n2", "n1"):
            n2.cli("quorum", "move", name)
            assert n2.json("quorum", "status")["owner_name"] == name

        n3.block_portal(c.target.url.split("/")[2].split(":")[0])
        wait_for("n1 knows", lambda: not any(n.get("reaches_lun") for n in n1.status()["nodes"] if n["name"] == "n3"))
        with pytest.raises(Failure, match="n3 cannot reach the quorum LUN"):
            n2.cli("quorum", "move", "n3")
        n3.unblock_portal()
        wait_for("n1 knows", lambda: all(n.get("reaches_lun") for n in n1.status()["nodes"]))
        n2.cli("quorum", "move", "n3")


def test_the_quorum_moves_to_another_lun(tmp_path):
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        second = c.target.add_lun(2, 48)
        (tmp_path / "state").write_text("first")
        n1.start_app(f"CheckpointFiles={tmp_path / 'state'}")
        wait_for("its file is kept", lambda: n1.json("checkpoint", "list")[0]["versions"])
        n3.kill_all()
        c.wait_members([n1, n2])

        with Writer(n2) as writer:
            wait_for("it writes", lambda: len(writer.took) > 5)
            n1.cli("quorum", "replace", second)
            before = len(writer.took)
            wait_for("it goes on", lambda: len(writer.took) > before + 5)
        for node in (n1, n2):
            wait_for("it is noted", lambda: f'device = "{second}"' in node.config.read_text())  # noqa: B023
            wait_for("it is reached", lambda: node.json("quorum", "status")["device"] == second)  # noqa: B023
        assert n1.status()["resources"][0]["state_text"] == "Online"

        # Who was away finds the way at the old one. Then that may go, and everybody starts from the new one alone.
        n3.start()
        c.wait_members(c.nodes, 60)
        wait_for("n3 knows", lambda: f'device = "{second}"' in n3.config.read_text())
        for node in c.nodes:
            node.kill_all()
        c.target.remove_lun(1)
        for node in c.nodes:
            node.start()
        c.wait_members(c.nodes, 60)
        assert n3.json("db", "get", "apps/shop") == {"Number": str(len(writer.took))}
        assert n3.json("checkpoint", "list")[0]["versions"]
        n3.cli("quorum", "verify", "--config", str(n3.config))


def test_what_does_not_fit_is_refused():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        small, used, itself = c.target.add_lun(2, 16), c.target.add_lun(3, 48, b"somebody's data"), c.target.url
        for device, why in ((small, "needed"), (used, "contains other data"), (c.target.url[:-1] + "9", "opened"),
                            ("/srv/quorum", "the same LUN on every node")):
            try:
                n1.cli("quorum", "replace", device)
            except Failure as refused:
                assert why in str(refused), refused
            else:
                raise AssertionError(f"{device} was taken")
        assert n1.json("quorum", "status")["device"] == itself
        n1.cli("db", "set", "apps/shop", "Number=1")


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF


def plant(image: str, text: bytes) -> None:
    """The newest log record with `text` gets a byte there that no release can read, and a checksum that says all is well."""
    with open(image, "r+b") as lun:
        data = lun.read()
        at = data.rfind(b"HFLR", 0, data.rfind(text))
        record = bytearray(data[at:at + 80 + int.from_bytes(data[at + 60:at + 64], "little")])
        record[record.rfind(text)] = 0xFF
        record[64:68] = bytes(4)
        record[64:68] = crc32c(bytes(record)).to_bytes(4, "little")
        lun.seek(at)
        lun.write(record)


def test_an_update_that_nobody_can_replay(tmp_path):
    """Nodes that know it start as if nothing had happened. Where none does, they say what is wrong, and one documented step helps."""
    with Cluster(2) as c:
        n1, n2 = c.nodes
        for number in range(5):
            n1.cli("group", "create", f"g{number}")
        saved = str(tmp_path / "saved")
        n1.cli("backup", "create", saved)

        def groups() -> list[str]:
            return [group["name"] for group in n1.status()["groups"]]

        for known in (True, False):
            text = f"a value that was planted {known}"
            n2.cli("db", "set", "apps/shop", f"Note={text}")
            for node in c.nodes:
                replica = node.folder / "state/replica.db"
                wait_for("the replica has it", lambda: text.encode() in b"".join(p.read_bytes() for p in replica.parent.glob("replica.db*")))  # noqa: B023
            for node in c.nodes:
                node.kill_all()
            plant(c.target.image, text.encode())
            if not known:
                for node in c.nodes:
                    for file in (node.folder / "state").glob("replica.db*"):
                        file.unlink()
                n1.start()
                wait_for("it says why it does not start", lambda: "'holdfast quorum rebuild' on the node" in n1.log.read_text(), 60)
                n1.kill_all()
                n1.json("quorum", "rebuild", "--from", saved, "--yes", "--force", "--config", str(n1.config))
            for node in c.nodes:
                node.start()
            c.wait_members(c.nodes, 60)
            wait_for("all groups are there", lambda: groups() == [f"g{number}" for number in range(5)], 20)
            if known:
                assert n1.json("db", "get", "apps/shop")["Note"] == text
