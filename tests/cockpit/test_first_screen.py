"""The overview says what runs, what has happened, and which view or button helps."""
from __future__ import annotations

import contextlib
import json
import re
import time

import pytest
from desk import Desk
from hfcluster import Cluster, Failure, wait_for
from scenario import make_group

HOSTILE = "<img src=x> it's: holdfast log"
PROBLEMS, NOTES = "[data-key=Problems]", "[data-key=Notes]"
# Replaces the problems in each later reading of the status by one note, whose text and hint are HINT.
SET_HINT = """import("./cluster.js").then(({ Cluster }) => {
    const ask = window.realAsk ??= Cluster.prototype.ask;
    Cluster.prototype.ask = async function(method, ...rest) {
        const answer = await ask.call(this, method, ...rest);
        if (method === "Overview")
            answer.health.problems = [{ severity: "note", code: "unknown", text: HINT, next: HINT, services: ["web"], details: [] }];
        return answer;
    };
    document.dispatchEvent(new Event("visibilitychange"));
})"""


def clock(ms):
    return time.strftime("%H:%M:%S", time.localtime(ms // 1000))


def test_a_node_is_down(pictures):
    """To refresh the picture in the manual, run: pngquant --nofs -f -o docs/guides/cockpit.png 128 node-down.png"""
    with Cluster(2) as cluster:
        cluster.folder.chmod(0o755)
        n1, n2 = cluster.nodes
        for name, last_byte, node in (("web", 100, "n1"), ("db", 101, "n2")):
            make_group(cluster, name, last_byte)
            if cluster.owner_of(name, n1) != node:
                n1.cli("group", "move", name, node)
        with contextlib.closing(Desk(cluster, n1)) as desk:
            page = desk.browser
            page.size(1280, 900)
            desk.open(in_shell=True)

            def shows(*texts):
                def check():
                    screen = desk.first_screen()
                    if missing := [text for text in texts if text not in screen]:
                        raise Failure(f"{missing} is not in: {screen}")
                    return screen
                return wait_for("the first screen is complete", check, 60, 0.5)

            assert "failed over" not in shows("running on n2 10.99.1.101", "running on n1 10.99.1.100")
            n2.power_loss()
            wait_for("db is online on n1", lambda: cluster.group_online("db", n1) == "n1", 30)
            moved = next(group for group in n1.status()["groups"] if group["name"] == "db")["reason_time_ms"]
            left = next(event for event in map(json.loads, n1.cli("--json", "events").stdout.splitlines()) if event["kind"] == "NODE_REMOVED")
            down = rf"Down since [\d -]*{clock(left['wall_time_ms'])}:? n2 was not heard for 1000 ms"
            screen = shows("db and web are not protected. 1 problem needs attention.", "db and web are running. db failed over from n2 at",
                           "running on n1 10.99.1.101", "running on n1 10.99.1.100", "warning node 'n2' is down", "n2 Down Down since")
            page.picture(pictures / "node-down.png")
            assert clock(moved) in screen and screen.count("failed over") == 2
            assert len(re.findall(down, screen)) == 2, screen
            assert "holdfast " not in screen.partition("Notes")[0] and "service" not in screen.lower()

            desk.open()
            page.wait_text("Down since", PROBLEMS)
            assert page.run(f"document.querySelectorAll('{PROBLEMS} .badge').length") == 1
            page.click("the Failovers view")
            page.wait_text("node 'n2' left the cluster", "tr[data-key^='db@']")
            page.click("Nodes")
            page.wait_text("n2 was not heard", "tr[data-key=n2]")
            page.click("Overview")
            page.click(page.text("tr[data-key=db] [data-label=Details] a"))
            page.wait_text("From n2 to n1", "main")
            assert re.fullmatch(r"db, [\d-]+ [\d:]+", page.text("main h2"))
            assert page.problems == []


@pytest.mark.long
def test_a_stopped_node(two, desk):
    """A planned stop is not a failover, and a restart of the local holdfastd loses the time."""
    n1, n2 = two.nodes
    if two.owner_of("web", n1) != "n2":
        n1.cli("group", "move", "web", "n2")
    page = desk.open()
    n2.stop()
    try:
        page.wait_text("running on n1", "tr[data-key=web]")
        page.wait_text("Down since", "tr[data-key=n2]")
        assert "it was stopped" in page.text("tr[data-key=n2]") and "failed over" not in page.text("main")
        n1.stop()
        n1.start()
        page.wait_text("No heartbeat since holdfastd started on n1", "tr[data-key=n2]", 60)
    finally:
        n2.start()
    two.wait_members(two.nodes)
    page.wait_text("Up", "tr[data-key=n2]")
    assert page.text("tr[data-key=n2] [data-label=Details]") == "" and page.problems == []


@pytest.mark.long
def test_a_departure_without_its_event(two, desk):
    """holdfastd keeps only its newest events."""
    n2 = two.nodes[1]
    page = desk.open()
    page.run("""import("./cluster.js").then(({ Cluster }) => {
        const call = Cluster.prototype.call;
        Cluster.prototype.call = async function(method, ...rest) {
            return method === "PlainEvents" ? "" : call.call(this, method, ...rest);
        };
    })""")
    n2.power_loss()
    try:
        page.wait_text("n2 has failed, or cannot be reached", "tr[data-key=n2]")
        assert re.search(r"Last heartbeat at about [\d -]*\d\d:\d\d\n", page.text("tr[data-key=n2]"))
    finally:
        n2.power_on()
    two.wait_members(two.nodes)


@pytest.mark.long
def test_hints_for_a_user_without_rights(two):
    with contextlib.closing(Desk(two, two.nodes[0], "nobody")) as desk:
        desk.bus.start_polkit()
        page = desk.open()
        page.wait_text("Read-only", "header")
        hint = "Run: holdfast cluster check. Test it with: holdfast group move web. Check it with: holdfast quorum status"
        page.run(SET_HINT.replace("HINT", json.dumps(hint)))
        page.wait_text("Next: Run: holdfast cluster check. Test it with: holdfast group move web. Check it in the Quorum view", NOTES)


@pytest.mark.long
def test_hints_lead_to_buttons(two, desk, pictures):
    """The name of the group looks like HTML and like a hint."""
    n1 = two.nodes[0]
    n1.cli("group", "create", HOSTILE, "PersistentState=0")
    page = desk.open()
    page.click(f"Add a resource to {HOSTILE}…")
    page.wait_text(HOSTILE, "dialog h2")
    page.confirm("Cancel")
    n1.cli("resource", "create", "job", "--group", HOSTILE, "--type", "generic-program", "CommandLine=/bin/sleep 100000", "RestartAction=0")
    page.click(f"Bring {HOSTILE} online…")
    page.confirm(f"Bring {HOSTILE} online")
    n1.cli("cluster", "maintenance", f"group:{HOSTILE}")
    page.click("End maintenance…")
    page.confirm("End maintenance")
    assert not any(group["maintenance"] for group in n1.status()["groups"])

    n1.cli("resource", "set", "job", "CommandLine='/no/such: holdfast log'")
    n1.cli("resource", "restart", "job", check=False)
    page.wait_text("/no/such: holdfast log", PROBLEMS)
    page.picture(pictures / "failed-group.png")
    assert f"{HOSTILE} is down" in page.text(".summary") and "web is running" in page.text(".summary")
    assert "the Changes view" not in page.text("main") and not page.run("!!document.querySelector('img')")
    page.click("Go to the problems")
    assert page.run(f"!!document.activeElement.closest('{PROBLEMS}')")
    page.click(f"the view of {HOSTILE}")
    page.wait_text("/no/such", "[data-key=State]")
    assert page.text("main h2") == HOSTILE and "Next:" not in page.text("[data-key=State]")
    n1.cli("group", "offline", HOSTILE)
    n1.cli("--yes", "group", "delete", HOSTILE, "--force")
    assert page.problems == []


@pytest.mark.long
def test_wording_of_hints(two, desk):
    """Covers hints of holdfastd whose faults are costly to cause. A command remains if the page cannot do the same."""
    n1 = two.nodes[0]
    standby = "n2" if wait_for("web is online", lambda: two.group_online("web", n1), 30) == "n1" else "n1"
    page = desk.open()
    for hint, shown in {
        "Check its cables, then run: holdfast cluster check": "Check its cables, then open the Check view",
        "Check its Device with 'holdfast disk list'. Map the LUN": "Check its Device in the Disks view. Map the LUN",
        "Correct it, then run: holdfast resource restart web-srv": "Correct it, then choose: Restart web-srv…",
        "Run the checks now with: holdfast group drill": "Run the checks now with: Drill web…",
        "If this lasts, run on another node: holdfast cluster check": None,
        "Correct the array, then repeat: holdfast cluster check --disk SPARE": None,
        "Run: holdfast group offline web && holdfast group online web": None,
        "If so, run on the node that has the data: holdfast group prepare web --move-data": "If so, choose on the node that has the data: Prepare storage…",
        "If it already runs, use: holdfast cluster check": "If it already runs, open the Check view",
        "Lift the quarantine with: holdfast node resume n2": None,
        f"Test it with: holdfast group move web {standby}": "Test it with: Move web…",
    }.items():
        page.run(SET_HINT.replace("HINT", json.dumps(hint)))
        page.wait_text(hint, NOTES)
        assert page.text(f"{NOTES} small:last-of-type") == f"Next: {shown or hint}"
        assert page.run(f"document.querySelectorAll('{NOTES} :is(a, button)').length") == (1 if shown else 0)
    page.click("Move web…")
    page.confirm(f"Move web to {standby}", 60)
    assert two.owner_of("web", n1) == standby and page.problems == []
