"""The form of an OCF agent, and the readiness problems in a preview."""
from __future__ import annotations

import json
import pathlib

import pytest
from bus import NAME, PATH
from desk import Desk
from hfcluster import wait_for
from test_forms import HOSTILE, SECRET, everything, restore_configuration, stored  # noqa: F401

pytestmark = pytest.mark.long

DESCRIPTIONS = {"config": "Path", "options": "Options", "url": "Server", "pin": "Password of the card", "dbpass": "Login", "license": "API key",
                "port": f"<![CDATA[{HOSTILE}]]>"}
META_DATA = "".join(f'<parameter name="{name}"><shortdesc>{text}</shortdesc></parameter>' for name, text in DESCRIPTIONS.items())


@pytest.fixture
def desk(two, tmp_path, monkeypatch):
    """Gives holdfast-dbus, but not the nodes, two more agents. Each records its process id."""
    agents = tmp_path / "resource.d/test"
    agents.mkdir(parents=True)
    for name in ("lib", "resource.d/heartbeat"):
        (tmp_path / name).symlink_to(f"/usr/lib/ocf/{name}")
    for name, body in {"shop": f"cat <<'END'\n<resource-agent>{META_DATA}</resource-agent>\nEND", "hung": "exec sleep 1000"}.items():
        (agents / name).write_text(f"#!/bin/sh\necho $$ >{tmp_path}/{name}.pid\n{body}\n")
        (agents / name).chmod(0o755)
    monkeypatch.setenv("OCF_ROOT", str(tmp_path))
    made = Desk(two, two.nodes[0])
    yield made
    made.close()


def add_agent(cluster, agent, parameters):
    cluster.nodes[0].cli("group", "create", "site", "PersistentState=0")
    cluster.nodes[0].cli("resource", "create", "app", "--group", "site", "--type", "ocf-agent", f"Agent={agent}", f"Parameters={parameters}")
    return stored(cluster, "resources", "app")["Parameters"]


def test_add_an_agent(two, desk, tmp_path, pictures):
    page = desk.open("groups/web")
    page.click("Add a resource…")
    page.choose("Type", "ocf-agent")
    page.choose("Agent", "ocf:heartbeat:symlink")
    page.fill(Name="link", link=f"{tmp_path}/a,b=c")
    page.click("Preview")
    page.wait_text("target is required", "dialog")
    page.picture(pictures / "agent.png")
    assert not list(tmp_path.glob("*.pid"))

    page.choose("Agent", "ocf:test:shop")
    page.wait_text(HOSTILE, "dialog")
    page.click("Preview")
    page.wait_text("On n1, n2: 'link': there is no agent ocf:test:shop", ".readiness")
    page.click("Back")
    page.choose("Agent", "ocf:heartbeat:symlink")
    page.fill(target=str(tmp_path))
    page.click("Preview")
    page.wait_text("Parameter link is set to", ".preview")
    assert page.text(".readiness") == ""
    page.confirm("Add the resource")
    wait_for("the agent has created the link", (tmp_path / "a,b=c").is_symlink, 30)
    two.nodes[0].cli("resource", "offline", "link")


def test_edit_keeps_the_hidden_parameters(two, desk, pictures):
    before = add_agent(two, "ocf:test:shop", f"config=/srv/a,options=-v --password {SECRET},url=db://me:{SECRET}@host,pin={SECRET},license={SECRET},"
                                             f"dbpass=a,{SECRET}\\,{SECRET}=b,unknown={SECRET}")
    page = desk.open("groups/site")
    page.click("Edit… app")
    assert page.value("config") == "/srv/a" and SECRET not in everything(page)
    page.fill(config="/srv/b", port="81")
    page.choose("unknown", "Remove the value")
    assert "/srv/" not in page.run("JSON.stringify(sessionStorage)")
    page.picture(pictures / "agent-edit.png")
    page.click("Preview")
    page.confirm("Save")
    assert stored(two, "resources", "app")["Parameters"] == ["config=/srv/b", *before[1:-1], "port=81"]

    page.click("Edit… app")
    page.fill(port="82")
    two.nodes[1].cli("resource", "set", "app", f"Parameters=pin={SECRET},config=/srv/theirs")
    page.click("Preview")
    page.wait_text("has changed since you opened this form", "dialog [role=alert]")
    assert page.value("config") == "/srv/theirs"
    page.click("Preview")
    page.confirm("Save")
    assert stored(two, "resources", "app")["Parameters"] == [f"pin={SECRET}", "config=/srv/theirs", "port=82"]


def test_only_administrators_get_parameters(two, desk, tmp_path):
    add_agent(two, "ocf:test:shop", f"config=/srv/a,pin={SECRET}")
    bus = desk.bus
    bus.start_polkit()
    form = ("AgentForm", "ss", "ocf:test:shop", "app")
    for call in (form, ("Drill", "s", "web"), ("Disks",)):
        assert "polkit" in bus.refused("nobody", PATH, NAME, *call)
    assert "expected ocf:PROVIDER:TYPE" in bus.call(PATH, "", "AgentForm", "ss", "ocf:test:../test/shop", "")[0]
    assert not list(tmp_path.glob("*.pid"))
    answer = bus.call(PATH, "", *form, user="daemon")[0]
    assert "/srv/a" in answer and SECRET not in answer
    assert "/srv/a" not in bus.call(PATH, "", "Settings", "ss", "resource", "app")[0]
    # Without the answer of Settings, a position could mean another item.
    keep = json.loads(answer)["parameters"][1]["keep"]
    assert "Parameters" in bus.refused("root", PATH, NAME, "Configure", "ssasa{sas}b", "resource-set", "app", "0", "1", "Parameters", "1", *keep, "false")


def test_an_agent_that_hangs(two, desk, tmp_path):
    add_agent(two, "ocf:test:hung", f"pin={SECRET}")
    page = desk.open("groups/site")
    page.click("Edit… app")
    page.wait_text("Cannot read the parameters of ocf:test:hung", "dialog", 40)
    assert not pathlib.Path("/proc", (tmp_path / "hung.pid").read_text().strip()).exists() and SECRET not in everything(page)
    page.fill(**{"Other parameters": "port=81"})
    page.click("Preview")
    page.confirm("Save")
    assert stored(two, "resources", "app")["Parameters"] == [f"pin={SECRET}", "port=81"]


def test_preview_of_a_service_that_cannot_run(two, desk, pictures):
    page = desk.open()
    page.click("Create a group…")
    page.choose("Template", "postgresql")
    page.fill(Name="db", Address="172.31.7.80", Version="99", Device="naa.6001405a29669255cbad6c3a4a7f935e")
    page.click("Preview")
    for text in ("On n1, n2: 'db-disk'", "no interface in the network of 172.31.7.80", "'db-service'"):
        page.wait_text(text, ".readiness")
    page.picture(pictures / "readiness.png")
    assert "db-disk" not in json.dumps(two.nodes[0].status())
    page.click("Back")
    two.nodes[1].stop()
    try:
        page.click("Preview")
        page.wait_text("On n2: Cannot check the readiness", ".readiness", 40)
    finally:
        two.nodes[1].start()
    two.wait_members(two.nodes)
