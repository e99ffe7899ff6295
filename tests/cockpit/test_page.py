"""The page in Cockpit as people use it: what it shows, and that it says what comes of a change before it makes it."""
from __future__ import annotations

import os
import signal

from hfcluster import wait_for

HOSTILE = "<img src=x onerror=document.title='taken'>"
OWNER = "[data-key=web] td[data-label=Node]"


def test_whole_page(two, desk, pictures):
    """Every view once, a move, a way back, and the truth after the services behind it were restarted."""
    n1 = two.nodes[0]
    # What only n1 noted is known here, so the group comes to it.
    n1.cli("group", "move", "web", "n2")
    here, there = "n2", "n1"
    n1.cli("resource", "set", "web-srv", f"Description={HOSTILE}")
    n1.cli("group", "set", "web", "FailoverThreshold=5")
    page = desk.open()
    page.picture(pictures / "overview.png")

    # A move: shown first, then done. The keyboard is enough, and the focus comes back.
    page.run("document.querySelector('[aria-label=\"Move… web\"]').focus()")
    page.press("Enter")
    page.wait_text(f"web moves from {here} to {there}", "dialog")
    page.picture(pictures / "move.png")
    for _ in range(6):
        page.press("Tab")
        assert page.run("document.activeElement === document.body || !!document.activeElement.closest('dialog')"), page.focused()
    while page.focused() != "Move web":
        page.press("Tab")
    page.press("Enter")
    page.wait_text("Moved web", "#news")
    page.wait_text(there, OWNER)
    assert page.focused() == "Move… web"
    assert two.group_online("web", n1) == there
    page.wait_text("web-srv", ".events")

    page.click("web")
    page.wait_text("web-srv", ".graph")
    assert page.run("document.querySelector('.graph [data-from=web-srv]').dataset.to") == "web-ip"
    page.wait_text("Candidate nodes")
    page.picture(pictures / "group.png")
    page.click("Why is web-ip Online?")
    page.wait_text("Recent events", "dialog")
    page.press("Escape")
    wait_for("the dialog is closed", lambda: not page.run("!!document.querySelector('dialog')"), 5)

    page.click("Failovers")
    page.wait_text(there, "[data-key^='web@']")
    page.run("document.querySelector('[data-key^=\"web@\"] a').click()")
    page.wait_text("placement", "svg")
    assert page.run("document.querySelectorAll('svg .bar').length") >= 3
    page.picture(pictures / "failover.png")

    page.click("Changes")
    page.wait_text(HOSTILE)
    page.picture(pictures / "changes.png")
    before = n1.json("log", "--limit", "2")[1]["sequence"]
    page.click(f"Roll back to update {before}…")
    page.wait_text("This makes 1 change at once", "dialog")
    page.picture(pictures / "rollback.png")
    page.click("Roll back the configuration")
    page.wait_text(f"as after update {before}", "#news")
    assert n1.json("group", "show", "web")["properties"]["FailoverThreshold"] != "5"

    page.click("Quorum")
    page.wait_text("Registered keys")
    page.picture(pictures / "quorum.png")
    page.click("Check")
    page.click("Check now")
    page.wait_text("n2", "table", 60)
    page.picture(pictures / "check.png")

    # What stands behind it is restarted.
    page.click("Overview")
    old = desk.bus.pid()
    os.kill(old, signal.SIGKILL)
    two.nodes[1].cli("group", "move", "web", here)
    page.wait_text(here, OWNER)
    assert desk.bus.pid() != old
    n1.stop()
    page.wait_text("Cannot reach holdfastd", "#trouble")
    page.picture(pictures / "away.png")
    n1.start()
    wait_for("nothing is wrong any more", lambda: page.text("#trouble") == "", 30, 0.1)
    owner = wait_for("web is online", lambda: two.group_online("web", two.nodes[1]), 20)
    page.wait_text(owner, OWNER)
    assert page.run("document.title") == "Holdfast cluster" and not page.run("!!document.querySelector('img')")
    assert page.problems == []
