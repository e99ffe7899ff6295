"""A PostgreSQL service on a shared disk, which is created, moved and deleted only in a browser.

Commands on the nodes only prepare them as the template asks, and check the results.
"""

from __future__ import annotations

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from holdfast_lab import config, servers
from holdfast_lab.cluster import LabCluster
from test_postgresql import CONFIG, VERSION, sql

sys.path += [str(config.REPOSITORY / "tests" / name) for name in ("cluster", "cockpit")]
from browser import Browser  # noqa: E402

PORT = 9090
DATA_LUN, SPARE_LUN, PRIVATE_LUN = 1, 2, 3


def copy_cockpit(tree):
    """Copies this machine's Cockpit, which suits the guests because they run the same Debian release."""
    files = [Path(name) for name in config.tool("dpkg", "-L", "cockpit-bridge", "cockpit-ws").splitlines() if name.startswith("/usr/")]
    for path in filter(Path.is_file, files):
        target = tree / path.relative_to("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, target)
    # The loader searches /usr/lib last, so a guest prefers its own libraries.
    libraries = subprocess.run(["ldd", "/usr/bin/cockpit-bridge", "/usr/lib/cockpit/cockpit-ws"], capture_output=True, text=True).stdout
    for library in set(re.findall(r"=> (/\S+)", libraries)):
        shutil.copy(library, tree / "usr/lib")


@pytest.fixture(scope="module")
def lab_options(product, tmp_path_factory):
    if product is None:
        pytest.skip("no build to install (HOLDFAST_BUILD or HOLDFAST_STAGE)")
    tree = tmp_path_factory.mktemp("cockpit") / "root"
    shutil.copytree(product, tree, symlinks=True)
    copy_cockpit(tree)
    return {"nodes": 2, "product": tree, "luns": (64, 512, 48, 32)}


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab)
    first, second = made.nodes
    servers.allow_ssh(lab)
    for name, text in CONFIG.items():
        text = text.replace("/srv/db", f"/var/lib/postgresql/{VERSION}")
        lab.each(lambda node: node.put(f"/etc/postgresql/{VERSION}/main/{name}", text))  # noqa: B023
    disks = lab.attach_data()
    second.check(f"echo 1 >/sys/block/{Path(disks[second.name][PRIVATE_LUN]).name}/device/delete")
    first.check(f"mkswap -q {disks[first.name][SPARE_LUN]} && sync")
    first.check("systemd-run --unit=cockpit-test --setenv=HOME=/root dbus-run-session -- /usr/lib/cockpit/cockpit-ws --no-tls "
                f"--address={first.ip('front')} --port={PORT} --local-session=/usr/bin/cockpit-bridge")
    first.wait("Cockpit listens", f"ss -Hltn | grep :{PORT}")
    return made


@pytest.fixture
def page(cluster, tmp_path):
    browser = Browser(cluster.lab.outside([]), tmp_path)
    try:
        browser.size(1040, 900)
        browser.open(f"http://{cluster.nodes[0].ip('front')}:{PORT}/cockpit/@localhost/holdfast/index.html")
        browser.wait_text("Create a group", timeout=90)
        yield browser
    finally:
        browser.close()


def test_postgresql_in_the_browser(cluster, page):
    first, second = cluster.nodes
    identity = {lun.number: "naa." + lun.naa.removeprefix("naa.") for lun in cluster.lab.storage.luns}
    pictures = config.ARTIFACTS / "cockpit"
    pictures.mkdir(parents=True, exist_ok=True)

    def offered_disks():
        page.click("Create a group…")
        page.choose("Template", "postgresql")
        page.wait_text("Unavailable disks", "dialog", 90)
        page.run("document.querySelector('.disks details').open = true")
        return page.run("Object.fromEntries([...document.querySelectorAll('.option')].map(it => [it.dataset.key, it.querySelector('small').innerText]))")

    offered = offered_disks()
    assert set(offered) == {identity[DATA_LUN], identity[SPARE_LUN]}
    assert offered[identity[DATA_LUN]] == "512 MiB, empty" and "swap" in offered[identity[SPARE_LUN]]
    assert f"{identity[PRIVATE_LUN]}\n{second.name}: " in page.text(".disks details")
    page.fill(Name="db", Address=cluster.address, Version=str(VERSION), Device=identity[SPARE_LUN])
    page.click("Preview")
    page.wait_text("swap", ".preview .note", 60)
    page.click("Back")
    page.run(f"document.querySelector('[data-key=\"{identity[DATA_LUN]}\"]').click()")
    page.picture(pictures / "lab-create.png")
    page.click("Preview")
    page.wait_text(identity[DATA_LUN], ".preview", 60)
    page.confirm("Create the group", 60)

    page.click("Prepare storage… db")
    page.click("Preview")
    page.confirm("Format empty disks and prepare", 240)
    page.wait_text("Mounted the new file system on /srv/db", "#news")

    # Data on the disk is never overwritten.
    first.check("mkdir /srv/db/data")
    page.click("Prepare storage… db")
    page.choose("Existing data", f"Move the database of {first.name}, and start the group")
    page.fill(Clients="10.77.1.0/24")
    page.click("Preview")
    page.wait_text("/srv/db/data already exists", "dialog [role=alert]", 180)
    first.check("rmdir /srv/db/data")
    page.click("Preview")
    page.wait_text(f"Copy /var/lib/postgresql/{VERSION}/main of {first.name} to /srv/db/data", ".preview", 180)
    page.wait_text("will be down", ".preview")
    page.picture(pictures / "lab-prepare.png")
    page.confirm("Format empty disks and prepare", 600)
    page.wait_text(f"{second.name} has connected to its virtual IP", "#news")
    second.check(f"grep '10.77.1.0/24 scram-sha-256' /etc/postgresql/{VERSION}/main/pg_hba.conf")
    assert cluster.owner(first, "db") is first
    sql(first, "CREATE TABLE test AS SELECT 42 AS answer")

    page.click("Move… db")
    page.wait_text(f"db moves from {first.name} to {second.name}", "dialog", 60)
    page.confirm("Move db", 120)
    page.wait_text(f"on {second.name}", "main .title", 60)
    assert cluster.owner(first, "db") is second
    assert first.check(f"psql -h {cluster.address} -U postgres -qAtc 'SELECT answer FROM test'", timeout=60).strip() == "42"
    assert first.run("mountpoint -q /srv/db").rc != 0
    page.picture(pictures / "lab-group.png")

    page.click("Disks")
    page.wait_text("resource db-disk", f"tr[data-key='{identity[DATA_LUN]}']", 90)
    assert f"{second.name}: not attached" in page.text(f"tr[data-key='{identity[PRIVATE_LUN]}']")
    page.click("Overview")
    assert set(offered_disks()) == {identity[SPARE_LUN]}
    assert "belongs to resource 'db-disk'" in page.text(".disks details")
    page.confirm("Cancel")

    page.click("db")
    page.click("Take offline… db")
    page.confirm("Take db offline", 120)
    page.click("Delete… db")
    page.wait_text("The data on the shared disks is kept", "dialog", 60)
    page.confirm("Delete db", 60)
    page.wait_text("0 groups")
    status = cluster.status(second)
    assert status["groups"] == [] and status["resources"] == []
    for node in cluster.nodes:
        assert node.run(f"pgrep -x postgres || mountpoint -q /srv/db || ip -o addr | grep -F ' {cluster.address}/'").rc != 0
    assert "PG_VERSION" in config.tool("/sbin/debugfs", "-R", "ls /data", cluster.disk_image)
    assert page.problems == []
