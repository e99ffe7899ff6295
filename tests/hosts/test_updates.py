"""Debian's package updates end with the new program running, and need no command."""
import os
import re

import pytest
from host_image import POSTGRESQL, SERVICE_PACKAGES
from hosts import in_parallel
from services import MariaDB, Nginx, PostgreSQL, Writer
from support import ROOT, wait_for
from updates import UNATTENDED_UPGRADE, UNRELATED, UPGRADE, Updates

long = pytest.mark.long


def package_of(service):
    return SERVICE_PACKAGES[service.kind][0]


def problems(site, code):
    return [problem for problem in site.status()["health"]["problems"] if problem["code"] == code]


def await_update(updates, service, node, number):
    """Waits until only `node` runs the service, from the new program, and the cluster has nothing left to do."""
    def is_done():
        published = service.resource_status()["published"]
        return (updates.running(node, service) == {number} and service.health()["state"] == "protected" and service.is_served()
                and not any(item.startswith("Update=") for item in published) and any(item.startswith("Needs=") for item in published))

    wait_for(f"{node.name} runs update {number}", is_done, 120, 0.5)
    assert service.owner() is node
    assert [other.name for other in service.site.running_nodes() if updates.running(other, service)] == [node.name]
    assert service.resource_status()["restarts"] == 0


def begin_update(updates, service, node, phase):
    updates.hold(node, package_of(service), phase)
    apt = node.start(UPGRADE)
    wait_for(f"dpkg reaches the phase {phase}", lambda: updates.is_held(node, package_of(service), phase), 120, 0.3)
    return apt


def finish(apt):
    output = apt.communicate()[0]
    assert apt.returncode == 0, output


def await_wait(service):
    wait_for("the status names the package", lambda: package_of(service) in service.health()["cause"], 30, 0.3)
    assert service.health()["state"] == "changing"


@pytest.mark.parametrize("kind", [PostgreSQL, pytest.param(MariaDB, marks=long)])
def test_the_service_waits_only_for_its_own_package(site, kind):
    database, updates, owner = kind(site).protect(), Updates(site), site.nodes[0]
    with Writer(database) as writer:
        number = updates.publish(database, unrelated=True)
        updates.hold(owner, UNRELATED, "configure")
        apt = begin_update(updates, database, owner, "unpack")
        await_wait(database)
        assert "OnlinePending" in owner.sh(f"holdfast why resource {database.resource}")
        assert not updates.running(owner, database)
        updates.release(owner, package_of(database), "unpack")
        wait_for("dpkg reaches the other package", lambda: updates.is_held(owner, UNRELATED, "configure"), 120, 0.3)
        writer.await_row()
        assert updates.running(owner, database) == {number}
        updates.release(owner, UNRELATED, "configure")
        finish(apt)
        await_update(updates, database, owner, number)
    assert not writer.lost()
    assert owner.sh("holdfast events --json").count('"new_value":"Failed"') == 0


@long
@pytest.mark.parametrize("kind", [PostgreSQL, MariaDB])
def test_updates_on_the_owner_the_standby_and_both(site, kind):
    database, updates = kind(site).protect(), Updates(site)
    owner, standby = site.nodes
    with Writer(database) as writer:
        for count in range(int(os.environ.get("HOLDFAST_UPDATE_ROUNDS", "2"))):
            command = (UPGRADE, UNATTENDED_UPGRADE)[count % 2]
            for nodes in [owner], [standby], [owner, standby]:
                number = updates.publish(database)
                in_parallel(nodes, lambda node: node.sh(command))
                if owner in nodes:
                    running = number
                await_update(updates, database, owner, running)
                writer.await_row()
    assert not writer.lost()
    assert standby.sh(f"ls -A {database.mount_point} 2>/dev/null || true") == ""
    print(f"{database.kind}: {len(writer.acknowledged)} rows, outages in s: {[round(outage, 1) for outage in writer.outages()]}")
    owner.power_cut()
    database.await_served()
    assert updates.running(standby, database) == {number} and not writer.lost()


@long
def test_a_package_that_restarts_its_unit_succeeds(site):
    web, updates = Nginx(site).protect(), Updates(site)
    number = updates.publish(web)
    for output in site.each(f"{UPGRADE} 2>&1"):
        assert "canceled" not in output and "Could not execute" not in output
    await_update(updates, web, site.nodes[0], number)


@long
def test_the_group_moves_at_the_timeout(site):
    database, updates = PostgreSQL(site).protect(), Updates(site)
    owner, standby = site.nodes
    owner.sh(f"holdfast resource set {database.resource} PackageTimeout=3")
    updates.publish(database)
    apt = begin_update(updates, database, owner, "configure")
    wait_for("the standby serves", lambda: database.owner() is standby and database.is_served(), 60, 0.5)
    assert "PackageTimeout" in database.group_status()["reason"]
    wait_for("the status names the update", lambda: f"update of {package_of(database)} has not finished" in database.health()["cause"], 60, 0.5)
    updates.release(owner, package_of(database), "configure")
    finish(apt)
    database.await_protected()
    assert database.owner() is standby


@long
@pytest.mark.parametrize("kind", [PostgreSQL, MariaDB])
def test_the_group_starts_in_place_if_each_node_is_updating(site, kind):
    database, updates = kind(site).protect(), Updates(site)
    owner, standby = site.nodes
    owner.sh(f"holdfast resource set {database.resource} PackageTimeout=3")
    number = updates.publish(database)
    runs = [begin_update(updates, database, standby, "unpack")]
    wait_for("the status names the update", lambda: "has not finished" in database.health()["cause"], 60, 0.5)
    runs.append(begin_update(updates, database, owner, "unpack"))
    database.await_served()
    assert database.owner() is owner and updates.is_held(owner, package_of(database), "unpack")
    for node, apt in zip((standby, owner), runs):
        updates.release(node, package_of(database), "unpack")
        finish(apt)
    await_update(updates, database, owner, number)


@long
@pytest.mark.parametrize("kind", [PostgreSQL, MariaDB])
def test_a_takeover_and_a_crash_do_not_wait_for_an_update(site, kind):
    database, updates = kind(site).protect(), Updates(site)
    owner, standby = site.nodes
    number = updates.publish(database)
    apt = begin_update(updates, database, standby, "unpack")
    owner.power_cut()
    database.await_served(60)
    wait_for("the start is complete", lambda: database.resource_status()["state_text"] == "Online", 30, 0.3)
    standby.sh(f"systemctl kill --signal=KILL --kill-whom=main {database.unit}")
    wait_for("the crash is counted", lambda: database.resource_status()["restarts"] == 1, 30, 0.3)
    database.await_served(60)
    updates.release(standby, package_of(database), "unpack")
    finish(apt)
    wait_for("the new program serves", lambda: updates.running(standby, database) == {number} and database.is_served(), 90, 0.5)
    database.query("CALL add_row(1)")
    assert database.resource_status()["restarts"] == 1


@long
def test_a_move_ends_the_wait(site):
    database, updates = PostgreSQL(site).protect(), Updates(site)
    owner, standby = site.nodes
    updates.publish(database)
    apt = begin_update(updates, database, owner, "unpack")
    await_wait(database)
    owner.sh("holdfast group move --no-hold db n2 --wait 60")
    assert database.is_served()
    updates.release(owner, package_of(database), "unpack")
    finish(apt)
    assert not updates.running(owner, database)


@long
@pytest.mark.parametrize("kind", [PostgreSQL, MariaDB])
def test_the_procedure_with_maintenance(site, kind):
    database, updates, owner = kind(site).protect(), Updates(site), site.nodes[0]
    owner.sh(f"holdfast cluster maintenance group:{database.group}")
    number = updates.publish(database)
    site.each(UPGRADE)
    wait_for("the status says that the update has finished", lambda: "has finished" in database.health()["cause"], 30, 0.5)
    assert not updates.running(owner, database)
    command = database.health()["next"].partition("run: ")[2]
    assert command == f"holdfast cluster maintenance --off group:{database.group}"
    owner.sh(command)
    await_update(updates, database, owner, number)


@long
def test_a_stop_without_an_update_is_a_failure(site):
    database, owner = PostgreSQL(site).protect(), site.nodes[0]
    owner.run(f"systemctl stop {database.unit}")
    wait_for("the failure is counted", lambda: database.resource_status()["restarts"] == 1, 30, 0.3)
    database.await_protected()
    owner.sh(f"holdfast cluster maintenance group:db; systemctl stop {database.unit}")
    wait_for("the status has the next step", lambda: "maintenance --off group:db" in str(problems(site, "resource-failed")), 30, 0.3)


@long
def test_the_hint_repairs_an_update_that_a_power_cut_interrupted(site):
    database, updates, standby = PostgreSQL(site).protect(), Updates(site), site.nodes[1]
    updates.publish(database)
    begin_update(updates, database, standby, "unpack")
    standby.power_cut()
    standby.power_on()
    updates.release(standby, package_of(database), "unpack")
    wait_for("the status names the update", lambda: "has not finished" in database.health()["cause"], 60, 0.5)
    standby.sh("export DEBIAN_FRONTEND=noninteractive; set +e; " + database.health()["next"].partition("run: ")[2] + " -y")
    database.await_protected()


@long
def test_a_replaced_library_gets_a_note(site):
    database, owner = PostgreSQL(site).protect(), site.nodes[0]
    owner.sh("library=$(realpath /usr/lib/*/libssl.so.3); cp $library $library.new; mv $library.new $library")
    assert "libssl.so.3" in owner.sh("holdfast group drill db")
    (note,) = problems(site, "resource-note")
    assert note["severity"] == "note" and database.health()["state"] == "protected"
    owner.sh(note["next"].partition("outage: ")[2])
    assert "libssl" not in owner.sh("holdfast group drill db") and not problems(site, "resource-note")


@long
def test_the_status_names_a_service_that_a_package_starts_on_the_standby(site):
    web, updates, standby = Nginx(site).protect(), Updates(site), site.nodes[1]
    updates.publish(web)
    apt = begin_update(updates, web, standby, "configure")
    standby.sh("systemctl start nginx")
    updates.release(standby, package_of(web), "configure")
    finish(apt)
    wait_for("the status says so", lambda: "already running outside the cluster" in web.health()["cause"], 60, 0.5)


@long
def test_the_steps_for_a_new_major_version(site):
    """Debian has one major version, so the steps convert the data into a database cluster with another name."""
    database, (owner, standby) = PostgreSQL(site).protect(), site.nodes
    database.query("CALL add_row(1)")
    text = (ROOT / "docs/guides/updates.md").read_text().replace("15", str(POSTGRESQL))
    for old, new in ("17-main", "17-new"), ("17/main", "17/new"), ("--short 17 main", "--short 17 new"), ("-v 17", "-v 17 --rename new"):
        text = text.replace(old, new)
    commands = re.findall(r"n1# (.*)", text.replace("17", str(POSTGRESQL)))
    assert len(commands) == 6
    for command in commands:
        owner.sh(command + " --yes" * command.startswith("holdfast"))
    database.await_protected()
    site.each(f"pg_dropcluster {POSTGRESQL} main")
    owner.power_cut()
    database.await_served()
    assert database.rows() == {1} and standby.sh("pg_lsclusters --no-header").split()[:4] == [str(POSTGRESQL), "new", "5432", "online"]
