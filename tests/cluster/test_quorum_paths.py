"""The quorum LUN has two paths from each node. The one in use is cut: updates go on by the other one, and nobody leaves."""
from __future__ import annotations

import os

from hfcluster import PATIENCE, Cluster, Writer, wait_for

#: How often the path is cut; more than this for figures.
CUTS = int(os.environ.get("HOLDFAST_CUTS", "4"))


def path_in_use(node) -> str:
    """Address of the portal, or nothing."""
    return next((p["name"].split("/")[2].split(":")[0] for p in node.json("quorum", "status")["paths"] if p["in_use"]), "")


def test_the_path_in_use_is_cut():
    with Cluster(3, second_portal=True) as c:
        n1 = c.nodes[0]
        n1.start_app()
        before = n1.status()
        waits = []
        with Writer(n1) as writer:
            for _ in range(CUTS):
                owner = c.node(next(n["name"] for n in n1.status()["nodes"] if n["quorum_owner"]))
                wait_for("one path is in use", lambda: path_in_use(owner))  # noqa: B023
                used, so_far = path_in_use(owner), len(writer.took)
                owner.block_portal(used)
                wait_for("the other one is in use", lambda: path_in_use(owner) not in ("", used))  # noqa: B023
                wait_for("updates go on", lambda: len(writer.took) > so_far + 5)  # noqa: B023
                waits.append(max(writer.took[so_far:]))
                assert any(p["error"] for p in owner.json("quorum", "status")["paths"])
                wait_for("people are told", lambda: any("one is left" in w for w in owner.status()["warnings"]))  # noqa: B023
                owner.unblock_portal()
                wait_for("both work", lambda: not any(p["error"] for p in owner.json("quorum", "status")["paths"]), 40)  # noqa: B023
        after = n1.status()
        print(f"updates waited {sorted(waits)[len(waits) // 2]:.2f} s (median), {max(waits):.2f} s (worst of {len(waits)})")
        assert sorted(waits)[len(waits) // 2] < PATIENCE, waits
        assert [n["incarnation"] for n in after["nodes"]] == [n["incarnation"] for n in before["nodes"]], "a node was removed"
        assert after["groups"][0]["generation"] == before["groups"][0]["generation"], "the group was touched"
        assert after["resources"][0]["restarts"] == 0
