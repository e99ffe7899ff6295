"""What the cluster says of its decisions, and whether it keeps to it: why, whatif, what resources say of nodes."""
from __future__ import annotations

from hfcluster import wait_for
from scenario import make_group, online_on


def others(cluster, owner: str) -> list:
    return [n for n in cluster.nodes if n.name != owner]


def reasons(node, group: str) -> dict[str, dict]:
    return {n["node"]: n for n in node.json("why", "group", group)["nodes"]}


def test_a_forecast_comes_true(three):
    make_group(three, "web", 100)
    owner = online_on(three, "web", three.nodes[0])
    rest = others(three, owner)
    # Or it depends on how busy the two are at that moment.
    rest[0].cli("group", "set", "web", f"PreferredOwners={owner},{rest[1].name}")
    before = rest[0].status()["groups"]
    moves = {m["group"]: m for m in rest[0].json("whatif", "--fail", owner)["moves"]}
    assert moves["web"]["from"] == owner and moves["web"]["to"] == rest[1].name, moves
    assert [g["generation"] for g in rest[0].status()["groups"]] == [g["generation"] for g in before], "it changed something"
    three.node(owner).power_loss()
    three.wait_members(rest)
    assert online_on(three, "web", rest[0]) == moves["web"]["to"]
    # Afterwards it is told from the first sign on. Without journald only the locker knows who decided, and it may have heard
    # of the silence from the third node.
    locker = three.nodes[rest[0].status()["quorum"]["owner"] - 1]
    told = locker.json("postmortem", "web")
    assert (told["from"], told["to"]) == (owner, rest[1].name), told
    first = told["first_cause"]
    if "regroups: heartbeat-timeout" in first:
        first = next(n for n in rest if n is not locker).cli("events").stdout
    assert "was not heard" in first, told
    assert {"detection", "arbitration", "recovery", "placement"} <= {step["name"] for step in told["steps"]}, told
    assert reasons(rest[0], "web")[owner] == {"node": owner, "can": False, "why": "is down", "problem": "is down"}
    three.node(owner).power_on()
    three.wait_members(three.nodes, 40)


def test_a_node_without_the_network_comes_last(three):
    make_group(three, "web", 100)
    owner = online_on(three, "web", three.nodes[0])
    here = three.node(owner)
    bad, good = others(three, owner)
    bad.port("a", False)
    wait_for("the others know", lambda: "web-ip" in reasons(here, "web")[bad.name].get("why", ""), 15)
    here.cli("group", "move", "web")
    assert online_on(three, "web", here) == good.name
    bad.port("a", True)
    wait_for("the others know that it is back", lambda: "web-ip" not in reasons(here, "web")[bad.name].get("why", ""), 15)


def test_a_resource_speaks_against_a_node(three):
    make_group(three, "web", 100)
    owner = online_on(three, "web", three.nodes[0])
    here = three.node(owner)
    bad, good = others(three, owner)
    here.cli("resource", "feedback", "web-srv", "--node", bad.name, "--veto", "--text", "its replica is old")
    told = reasons(here, "web")
    assert not told[bad.name]["can"] and "its replica is old" in told[bad.name]["why"], told
    refused = here.cli("group", "move", "web", bad.name, check=False)
    assert refused.returncode == 1 and "its replica is old" in refused.stderr
    here.cli("group", "move", "web")
    assert online_on(three, "web", here) == good.name
    here.cli("resource", "feedback", "web-srv", "--node", bad.name)
    assert reasons(here, "web")[bad.name]["can"]
