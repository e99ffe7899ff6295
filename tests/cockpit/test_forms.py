"""The forms: creating a service, editing properties, adding and deleting resources, and related groups."""
from __future__ import annotations

import json
import signal

import pytest
from hfcluster import wait_for

pytestmark = pytest.mark.long

HOSTILE = "<img src=x onerror=document.title='taken'>"
SECRET = "hunter2-s3cret"
TEMPLATE = """# A <b>sleeping</b> program.
[parameters]
Seconds = { help = "how long the program sleeps", default = "100000" }
Password = "password of the program"

[groups."{group}"]

[resources."{group}-app"]
Group = "{group}"
Type = "generic-program"
CommandLine = "/bin/sleep {Seconds}"
Environment = ["DB_PASSWORD={Password}"]
"""


@pytest.fixture(autouse=True)
def restore_configuration(two, desk):
    n1 = two.nodes[0]
    before = n1.cli("cluster", "export").stdout
    yield
    for group in n1.status()["groups"]:
        if group["name"] != "web" and not group["instance_of"]:
            n1.cli("group", "offline", group["name"])
    n1.exec("holdfast", "--yes", "apply", "-", input=before, env=desk.bus.environment)
    assert desk.browser.problems == [] and "defect" not in desk.browser.text("#news")


def stored(cluster, kind, name):
    return cluster.nodes[0].json("cluster", "export")[kind].get(name)


def add_program(node, name, group, *properties):
    node.cli("resource", "create", name, "--group", group, "--type", "generic-program", "CommandLine=/bin/sleep 100000", *properties)


def everything(page):
    """Returns the markup, the values of all controls and the stored drafts."""
    return page.run("document.documentElement.outerHTML + JSON.stringify(sessionStorage) + "
                    "[...document.querySelectorAll('input, textarea')].map(it => it.value)")


def test_create_and_delete_with_the_keyboard(two, desk):
    (desk.bus.templates / "aaa.toml").write_text(TEMPLATE)
    page = desk.open()

    def tab_to(name):
        wait_for(f"Tab reaches {name}", lambda: page.focused() == name or page.press("Tab"), 20, 0)

    tab_to("Create a group…")
    page.press("Enter")
    wait_for("the first field has the focus", lambda: page.focused().startswith("Choose a template"))
    page.press("ArrowDown")
    page.wait_text("A <b>sleeping</b> program.", "dialog")
    page.press("Tab")
    page.send("Input.insertText", text=HOSTILE)
    page.press("Enter")
    page.wait_text("Password is required", "dialog")
    assert page.run("document.activeElement.type") == "password"
    page.send("Input.insertText", text=SECRET)
    assert SECRET not in page.run("JSON.stringify(sessionStorage)")
    page.press("Enter")
    page.wait_text("/bin/sleep 100000", ".preview")
    assert page.focused() == "Preview" and SECRET not in everything(page)
    assert stored(two, "groups", HOSTILE) is None
    tab_to("Create the group")
    page.press("Enter")
    page.wait_text(f"Created group {HOSTILE}", "#news")
    assert stored(two, "resources", f"{HOSTILE}-app")["Environment"] == [f"DB_PASSWORD={SECRET}"]
    assert stored(two, "groups", HOSTILE)["PersistentState"] == 0
    page.wait_text(HOSTILE, ".graph title")
    assert not page.run("!!document.querySelector('img')")

    tab_to(f"Delete… {HOSTILE}")
    page.press("Enter")
    page.wait_text(f"Resource {HOSTILE}-app is deleted", "dialog")
    add_program(two.nodes[1], "late", HOSTILE)
    tab_to(f"Delete {HOSTILE}")
    page.press("Enter")
    page.wait_text("The cluster has changed meanwhile", "dialog")
    assert "Resource late is deleted" in page.text("dialog") and stored(two, "resources", "late")
    page.press("Enter")
    page.wait_text("Deleted group", "#news")
    assert stored(two, "groups", HOSTILE) is None and page.run("document.title") == "Holdfast cluster"


def test_every_template_has_its_form(two, desk):
    page = desk.open()
    page.click("Create a group…")
    templates = json.loads(desk.bus.call("/org/holdfast/Cluster1", "", "Templates")[0])
    assert sorted(template["name"] for template in templates) == sorted(path.stem for path in desk.bus.templates.glob("*.toml"))
    for template in templates:
        page.choose("Template", template["name"])
        for parameter in template["parameters"]:
            assert page.value(parameter["name"]) == "" and parameter["help"][1:] in page.text("dialog")
    page.choose("Template", "mirror")
    assert page.run("document.querySelectorAll('.disks').length") == 2
    page.choose("Template", "address")
    page.fill(Name="proxy", Address="10.99.1.100", Unit="nginx")
    page.click("Preview")
    page.wait_text("resource 'web-ip' has the same Address", "dialog [role=alert]")
    assert page.value("Unit") == "nginx"


def test_edit_while_another_administrator_edits(two, desk, pictures):
    n2 = two.nodes[1]
    n2.cli("group", "set", "web", "FailoverPeriod=3")
    page = desk.open("groups/web")
    page.click("Edit… web")
    page.fill(Description="mine", FailbackWindowStart="24", FailoverPeriod="")
    page.choose("AutoFailbackType", "Allow")
    page.click("n2")
    page.click("Preview")
    page.wait_text("Enter 0 to 23.", "dialog")
    assert page.run("document.activeElement.labels[0].innerText") == "FailbackWindowStart"
    page.picture(pictures / "edit-invalid.png")
    page.fill(FailbackWindowStart="22")
    page.click("Preview")
    page.wait_text("3 → (default)", ".preview")
    assert "(default) → Allow" in page.text(".preview")
    page.picture(pictures / "edit-preview.png")

    n2.cli("group", "set", "web", "Description=theirs", "FailoverThreshold=9")
    page.click("Save")
    page.wait_text("Description is now theirs", "dialog [role=alert]")
    assert stored(two, "groups", "web")["Description"] == "theirs"
    assert (page.value("Description"), page.value("FailoverThreshold")) == ("mine", "9")
    page.click("Preview")
    page.wait_text("theirs → mine", ".preview")
    n2.cli("group", "set", "web", "FailoverThreshold=8")
    page.confirm("Save")
    assert stored(two, "groups", "web") == {"Description": "mine", "FailbackWindowStart": 22, "AutoFailbackType": 1, "PreferredOwners": ["n2"],
                                            "FailoverThreshold": 8, "PersistentState": 1}

    page.click("Cluster properties…")
    page.fill(TimeZone="Europe/Berlin")
    page.click("Preview")
    page.confirm("Save")
    assert two.nodes[0].json("cluster", "export")["cluster"]["TimeZone"].startswith("CET-1CEST")


def test_secrets_stay_hidden_and_unchanged(two, desk, pictures):
    n1 = two.nodes[0]
    n1.cli("resource", "set", "web-srv", f"Environment=KEY={SECRET}")
    page = desk.open("groups/web")
    page.click("Edit… web-srv")
    page.fill(RestartDelay="2s")
    assert SECRET not in everything(page)
    page.click("Preview")
    page.confirm("Save")
    resource = stored(two, "resources", "web-srv")
    assert (resource["Environment"], resource["RestartDelay"]) == ([f"KEY={SECRET}"], 2000)

    page.click("Edit… web-srv")
    page.choose("Environment", "Add entries")
    page.fill(**{"New Environment": "LIST=a=1,b=2"})
    page.picture(pictures / "edit-secret.png")
    page.click("Preview")
    page.wait_text("keeps its hidden entries", ".preview")
    n1.cli("resource", "set", "web-srv", f"Environment=KEY={SECRET}2")
    page.click("Save")
    page.wait_text("has changed since you opened this form", "dialog [role=alert]")
    page.click("Preview")
    page.confirm("Save")
    assert stored(two, "resources", "web-srv")["Environment"] == [f"KEY={SECRET}2", "LIST=a=1,b=2"]
    page.wait_text("Restart to apply: Environment")
    page.click("Restart… web-srv")
    page.confirm("Restart web-srv")
    wait_for("no change is pending", lambda: "Restart to apply" not in page.text("main"))

    page.click("Changes")
    page.wait_text("Environment: (hidden)", "main")
    page.click(page.buttons("main")[1])
    page.wait_text("Environment=(hidden)", "dialog")
    assert SECRET not in everything(page)


def test_add_and_delete_a_resource(two, desk):
    page = desk.open("groups/web")
    page.click("Add a resource…")
    page.choose("Type", "generic-program")
    page.fill(Name="worker", CommandLine="/bin/sleep 100000", Dependencies="nothing")
    page.click("Preview")
    page.wait_text("the dependency 'nothing' does not exist", "dialog [role=alert]")
    page.fill(Dependencies="web-srv", PendingTimeout="30")
    page.click("Preview")
    page.wait_text("PendingTimeout=30 means 30 ms", ".preview")
    page.click("Back")
    page.fill(PendingTimeout="30s")
    page.click("Preview")
    page.wait_text("starts at once", ".preview")
    page.confirm("Add the resource")
    page.wait_text("Online", "tr[data-key=worker]")
    assert page.run("document.querySelector('.graph [data-from=worker]').dataset.to") == "web-srv"
    page.wait_text("worker", "[data-key='Recent events']")
    assert "Delete… worker" not in page.buttons()
    page.click("Take offline… worker")
    page.confirm("Take worker offline")
    page.click("Delete… worker")
    page.confirm("Delete worker")
    assert stored(two, "resources", "worker") is None and stored(two, "resources", "web-srv")


def test_input_survives_a_lost_connection(two, desk):
    n1 = two.nodes[0]
    page = desk.open("groups/web")
    page.click("Edit… web")
    page.fill(Description="kept", FailoverThreshold="4")
    page.click("Preview")
    page.wait_text("kept", ".preview")
    n1.stop()
    try:
        page.wait_text("The connection to the cluster is lost", "dialog")
        page.click("Save")
        page.wait_text("Cannot reach holdfastd", "dialog [role=alert]")
        assert page.value("Description") == "kept"
    finally:
        n1.start()
    two.wait_members(two.nodes)

    # Cockpit reloads the page when it reconnects. The draft must not undo a change that was made meanwhile.
    n1.cli("group", "set", "web", "FailoverThreshold=7")
    page.run("document.body.dataset.ready = 'no'; location.reload()")
    wait_for("the page is reloaded", lambda: page.run("document.body?.dataset.ready") == "yes", 40, 0.1)
    page.click("Edit… web")
    assert (page.value("Description"), page.value("FailoverThreshold")) == ("kept", "7")
    page.click("Preview")
    page.wait_text("kept", ".preview")

    n1.signal_service(signal.SIGSTOP)
    try:
        page.click("Save")
        page.wait_text("Your input is kept", "dialog", 30)
        page.wait_text("holdfastd", "dialog [role=alert]", 40)
    finally:
        n1.signal_service(signal.SIGCONT)
    two.wait_members(two.nodes, 60)
    page.click("Preview")
    page.confirm("Save")
    assert stored(two, "groups", "web")["Description"] == "kept"


def test_a_lost_answer_is_not_applied_twice(two, desk):
    page = desk.open("groups/web")
    page.click("Edit… web")
    page.fill(Description="once")
    page.click("Preview")
    page.wait_text("once", ".preview")
    # The real call reaches the cluster. Only its answer is replaced, by the error of a closed connection.
    page.run("""import("./cluster.js").then(({ Cluster: { prototype } }) => {
        const { ask } = prototype;
        prototype.ask = async function(method, type, args) {
            const answer = await ask.call(this, method, type, args);
            if (method === "ConfigureIfUnchanged" && !args.at(-1))
                throw { problem: "disconnected" };
            return answer;
        };
    })""")
    page.click("Save")
    page.wait_text("The change may have been applied", "dialog [role=alert]")
    page.click("Preview")
    page.wait_text("Description is now once", "dialog [role=alert]")
    page.click("Preview")
    page.wait_text("There is nothing to save", "dialog [role=alert]")


def test_related_and_parallel_groups(two, desk, pictures):
    n1 = two.nodes[0]
    groups = {"cache": "Parallel=1", "db": "PersistentState=0", "app": "Requires=cache,db", "helper": "SameNodeAs=web", "batch": "ApartFrom=web"}
    for name, setting in groups.items():
        n1.cli("group", "create", name, setting)
        add_program(n1, f"{name}-run", name)
    page = desk.open()
    for name in ("cache", "cache@n1", "cache@n2", "helper", "batch"):
        wait_for(f"{name} can only be stopped", lambda: page.buttons(f"tr[data-key='{name}']") == [f"Take offline… {name}"])  # noqa: B023
    assert "n1, n2" in page.text("tr[data-key=cache]")
    assert "Cannot start until db is online" in page.text("tr[data-key=app]") and "Bring online… app" not in page.buttons()
    page.picture(pictures / "related.png")
    page.click("Drain… n1")
    page.wait_text("n1 takes no groups", "dialog")
    assert "cache@n1" not in page.text("dialog")
    page.confirm("Cancel")

    page.click("app")
    page.wait_text("'db'", "[data-key=State]")
    page.picture(pictures / "waiting.png")
    page.click("cache")
    page.wait_text("Required by", "[data-key='Related groups']")
    page.picture(pictures / "parallel.png")
    page.click("Add a resource…")
    assert "generic-program" in page.choices("Type") and not {"ip-address", "physical-disk", "filesystem"} & set(page.choices("Type"))
    page.confirm("Cancel")
    page.click("Edit… cache")
    page.fill(Description="on every node")
    assert "PreferredOwners" not in page.run("document.querySelector('dialog').textContent").replace("if PreferredOwners", "")
    page.click("Preview")
    page.confirm("Save")

    page.click("cache@n2")
    page.click("Take offline… cache@n2")
    page.confirm("Take cache@n2 offline")
    assert not [name for name in page.buttons("main") if name.startswith(("Edit", "Delete", "Add", "Move"))]
    page.click("Bring online… cache@n2")
    page.wait_text("starts on n2", "dialog")
    assert not page.run("!!document.querySelector('dialog select')")
    page.confirm("Bring cache@n2 online")

    page.run("location.hash = '#/groups/db'")
    page.click("Delete… db")
    page.wait_text("db is removed from Requires of group app", "dialog")
    page.confirm("Delete db")
    assert stored(two, "groups", "app")["Requires"] == ["cache"]


@pytest.mark.parametrize("width, dark", [(1040, False), (1040, True), (360, False)])
def test_forms_at_every_size(two, desk, pictures, width, dark):
    n1 = two.nodes[0]
    n1.cli("group", "create", "shop")
    for name, needs in {"queue-a": "", "queue-b": "", "settings": "", "a-database-with-a-very-long-name": "settings",
                        "api": "queue-a|queue-b,a-database-with-a-very-long-name", "front": "api,settings"}.items():
        add_program(n1, name, "shop", f"Dependencies={needs}")
    n1.cli("resource", "create", "broken", "--group", "shop", "--type", "generic-program", "CommandLine=/bin/false", "RestartAction=0", "Dependencies=api")
    desk.browser.size(width, 800, dark)
    page = desk.open("groups/shop")

    def check(name):
        assert page.run("[document.documentElement, ...document.querySelectorAll('dialog')].every(it => it.scrollWidth <= it.clientWidth)"), name
        page.picture(pictures / f"{name}-{width}{'-dark' if dark else ''}.png")

    page.wait_text("broken", "[data-key=State]")
    page.wait_text("Online", "tr[data-key=front]")
    assert page.run("document.querySelectorAll('.edge').length + ' ' + document.querySelectorAll('.edge.alternative').length") == "7 2"
    page.wait_text("front", "[data-key='Recent events']")
    check("graph")
    page.click("Edit… api")
    page.value("CommandLine")
    check("edit")
    page.confirm("Cancel")
    page.click("Overview")
    page.click("Create a group…")
    page.choose("Template", "postgresql")
    page.fill(Name="db", Address="10.99.1.80", Version="15", Device="naa.6001405a29669255cbad6c3a4a7f935e")
    page.wait_text("disk is attached to all nodes", "dialog")
    check("create")
    assert page.run(f"{page.field('MountPoint')}.placeholder") == "Default: /srv/db"
    page.click("Preview")
    page.wait_text("postgresql@15-main", ".preview")
    check("create-preview")
