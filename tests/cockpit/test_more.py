"""The page where it is harder: many groups, little room, little right, a node that dies."""
from __future__ import annotations

import json
import signal
import time

import pytest
from desk import Desk
from hfcluster import BUILD, Cluster, run, wait_for
from scenario import make_group, online_on

pytestmark = pytest.mark.long


def test_many_groups(two, desk, pictures):
    n1 = two.nodes[0]
    wanted = n1.json("cluster", "export")
    for number in range(1, 200):
        wanted["groups"][f"shop-{number}"] = {}
    n1.exec("holdfast", "--socket", str(n1.socket), "--yes", "apply", "-", input=json.dumps(wanted), env=desk.bus.environment)
    page = desk.open()
    page.wait_text("200 groups")
    assert page.run("document.querySelectorAll('tr[data-key^=shop]').length") < 30
    page.click("Show all 200 groups")
    assert page.run("document.querySelectorAll('tr[data-key^=shop]').length") == 199
    begun = time.monotonic()
    page.run("document.querySelector('input').focus()")
    page.send("Input.insertText", text="shop-17")
    page.wait_text("11 of 200 groups")
    page.send("Input.insertText", text="3")
    page.wait_text("1 of 200 groups")
    assert time.monotonic() - begun < 3 and page.run("document.activeElement.value") == "shop-173"
    page.picture(pictures / "many.png")
    for group in [name for name in wanted["groups"] if name != "web"]:
        del wanted["groups"][group]
    n1.exec("holdfast", "--socket", str(n1.socket), "--yes", "apply", "-", input=json.dumps(wanted), env=desk.bus.environment)
    page.wait_text("0 of 1 group")


@pytest.mark.parametrize("width, dark", [(414, False), (414, True), (1040, True)])
def test_every_size(two, desk, pictures, width, dark):
    two.nodes[0].cli("group", "move", "web")
    desk.browser.size(width, 900, dark)
    page = desk.open()
    views = {"": "Last events", "groups/web": "Candidate nodes", "failovers": "moved by an administrator", "changes": "Update",
             "quorum": "Registered keys", "check": "Check now", "nodes": "Addresses", "networks": "Hears", "disks": "Search again", "events": "web-srv"}
    for place, text in views.items():
        page.run(f"location.hash = '#/{place}'")
        page.wait_text(text, "main")
        assert page.run("document.documentElement.scrollWidth <= innerWidth"), f"{place} is wider than the page"
        page.picture(pictures / f"{place.replace('/', '-') or 'overview'}-{width}{'-dark' if dark else ''}.png")
    page.run("location.hash = '#/'")
    page.click("Take offline… web")
    page.wait_text("stops, and stays off", "dialog")
    page.picture(pictures / f"offline-{width}{'-dark' if dark else ''}.png")
    assert page.problems == []


def test_in_the_shell(two, desk, pictures):
    desk.browser.size(1280, 800)
    page = desk.open(in_shell=True)
    frame = "document.querySelector('iframe[name$=\"/holdfast\"]')?.contentDocument"
    wait_for("the page is in Cockpit", lambda: page.run(f"{frame}?.body.dataset.ready") == "yes", 40, 0.1)
    assert "Holdfast cluster" in page.text("nav, #nav-system-menu, body")
    page.picture(pictures / "shell.png")


def test_who_may_change(two, pictures):
    for user, told in (("nobody", "Turn on administrative access"), ("daemon", None)):
        desk = Desk(two, two.nodes[0], user)
        try:
            desk.bus.start_polkit()
            page = desk.open()
            if told:
                page.wait_text(told, "header")
                assert page.buttons() == [] and page.text("nav").split() == ["Overview", "Nodes", "Networks", "Quorum", "Events", "Failovers"]
                page.click("web")
                page.wait_text("Candidate nodes")
                assert page.buttons() == ["Why is web-ip Online?", "Why is web-srv Online?"]
                page.picture(pictures / "read-only.png")
                page.run("location.hash = '#/changes'")
                page.wait_text(told, "main")
                continue
            page.click("Take offline… web")
            page.wait_text("stops, and stays off", "dialog")
            page.click("Take web offline")
            page.wait_text("web is offline", "#news")
            page.click("Bring online… web")
            page.wait_text("web starts on", "dialog")
            page.click("Bring web online")
            page.wait_text("web is online", "#news")
            page.click("Create a group…")
            page.choose("Template", "None: an empty group")
            page.fill(Name="empty")
            page.click("Preview")
            page.confirm("Create the group")
            page.click("Delete… empty")
            page.confirm("Delete empty")
            page.click("Drain… n1")
            page.wait_text("n1 takes no groups until it is resumed", "dialog")
            page.click("Move everything off n1")
            page.wait_text("n1 is drained", "#news")
            page.click("Resume… n1")
            page.click("Let n1 take groups again")
            page.wait_text("n1 takes groups again", "#news")
        finally:
            desk.close()


def test_a_service_that_hangs(two):
    """Nobody takes for true what it said before."""
    n2 = two.nodes[1]
    desk = Desk(two, n2)
    try:
        page = desk.open()
        n2.signal_service(signal.SIGSTOP)
        page.wait_text("has not answered for several seconds. The page shows the state at", "#trouble", 30)
        n2.signal_service(signal.SIGCONT)
        wait_for("nothing is wrong any more", lambda: page.text("#trouble") == "", 60, 0.1)
        assert n2.is_member()
    finally:
        n2.signal_service(signal.SIGCONT)
        desk.close()


def test_a_failover_is_drawn(pictures):
    with Cluster(3) as cluster:
        cluster.folder.chmod(0o755)
        n1, n2, n3 = cluster.nodes
        make_group(cluster, "db", 101)
        n1.cli("group", "set", "db", "PreferredOwners=n2,n1,n3")
        n1.cli("group", "move", "db", "n2")
        online_on(cluster, "db", n1)
        desk = Desk(cluster, n1)
        try:
            page = desk.open("failovers")
            n2.power_loss()
            wait_for("db is online elsewhere", lambda: cluster.group_online("db", n1) in ("n1", "n3"), 20)
            page.wait_text("node 'n2' left the cluster", "main")
            page.run("document.querySelector('main a').click()")
            page.wait_text("detection", "svg")
            assert "the last heartbeat of n2" in page.text("main")
            page.picture(pictures / "power-loss.png")
            page.run("location.hash = '#/check'")
            page.click("Check now")
            page.wait_text("The check found problems", "main", 60)
            page.picture(pictures / "check-wrong.png")
        finally:
            desk.close()


def test_package(tmp_path):
    """Beside that of the cluster, which has nothing of Cockpit."""
    run("cpack", "-G", "DEB", "-B", str(tmp_path), cwd=BUILD, timeout=900)
    assert sorted(path.name.split("_")[0] for path in tmp_path.glob("*.deb")) == ["cockpit-holdfast", "holdfast"]
    (page,), (cluster,) = tmp_path.glob("cockpit-*.deb"), tmp_path.glob("holdfast_*.deb")
    assert "cockpit-bridge, holdfast (>=" in run("dpkg-deb", "-f", str(page), "Depends").stdout
    assert "/usr/share/cockpit/holdfast/manifest.json" in run("dpkg-deb", "-c", str(page)).stdout
    assert "share/cockpit" not in run("dpkg-deb", "-c", str(cluster)).stdout
