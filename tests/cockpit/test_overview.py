"""The health on the first screen, the lists, maintenance, the drill and the filter for events."""
from __future__ import annotations

import contextlib

import pytest
from broken_clusters import FAULTS, broken, state_of
from desk import Desk
from hfcluster import Failure, wait_for

pytestmark = pytest.mark.long

GREEN = """document.querySelector('iframe[name$="/holdfast"]').contentDocument.querySelectorAll('.summary.good, [data-key=web] .good').length"""


@pytest.mark.parametrize("fault", FAULTS)
def test_the_first_screen_names_service_and_cause(fault, pictures):
    with broken(fault) as (cluster, state, cause), contextlib.closing(Desk(cluster, cluster.nodes[0])) as desk:
        page = desk.open(in_shell=True)
        wait_for(f"web is {state}", lambda: state_of(desk.node) == state, 90)

        def names_both():
            text = desk.first_screen().lower()
            if f"web is {state.replace('-', ' ')}" not in text or cause not in text:
                raise Failure(text)
            return True

        for width, height in ((1280, 720), (360, 640)):
            page.size(width, height)
            wait_for(f"the first screen says {cause!r}", names_both, 90, 0.5)
            page.picture(pictures / f"broken-{fault}-{width}.png")
        assert page.run(GREEN) == (1 if state == "protected" else 0)


def test_lists_and_events(two, desk, pictures):
    n2 = two.nodes[1]
    page = desk.open("nodes")
    for address in n2.status()["nodes"][1]["addresses"]:
        page.wait_text(address, "tr[data-key=n2]")
    page.click("Disks")
    page.wait_text("No disk was found", "main")
    page.click("Networks")
    n2.port("b", False)
    try:
        page.wait_text("down", "tr[data-key=b] .bad", 40)
        assert page.text("tr[data-key=b] [data-label='Does not hear']") == "n2"
    finally:
        n2.port("b", True)
    n2.stop()
    try:
        page.wait_text("not tested", "tr[data-key=a]")
        page.click("Disks")
        page.wait_text("Not checked on n2", "main")
    finally:
        n2.start()
    two.wait_members(two.nodes)

    page.click("Events")
    page.wait_text("web-srv", ".events")
    page.wait_text("cluster ready", ".events")
    assert "epoch" not in page.text(".events")
    page.picture(pictures / "events.png")
    page.run("document.querySelector('input').focus()")
    page.send("Input.insertText", text="N2 down")
    assert "n2" in page.text(".events") and "web-srv" not in page.text(".events")
    assert page.problems == []


def test_maintenance_and_drill(two, desk, pictures):
    n1 = two.nodes[0]
    page = desk.open("groups/web")
    page.wait_text("10.99.1.100", "tr[data-key=web-ip]")
    for button, read in (("{} maintenance… web", lambda: n1.status()["groups"][0]), ("Cluster maintenance…", n1.status)):
        for verb, state in (("Start", "in maintenance"), ("End", "protected")):
            page.click(button.format(verb))
            page.confirm(f"{verb} maintenance")
            assert read()["maintenance"] == (verb == "Start")
            page.wait_text(state, "main .title .badge")
    n1.cli("cluster", "maintenance", "resource:web-srv")
    page.click("End maintenance… web-srv")
    page.confirm("End maintenance")
    assert not any(resource["maintenance"] for resource in n1.status()["resources"])

    standby = "n2" if wait_for("web is online", lambda: two.group_online("web", n1), 20) == "n1" else "n1"
    page.click("Drill… web")
    page.wait_text("yes", f"dialog tr[data-key={standby}]", 60)
    page.press("Escape")
    n1.cli("node", "pause", standby)
    page.click("Drill… web")
    page.wait_text("paused", f"dialog tr[data-key={standby}]", 60)
    page.picture(pictures / "drill.png")
    assert page.text("dialog .good") == "" and page.problems == []
    n1.cli("node", "resume", standby)
