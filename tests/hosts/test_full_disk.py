"""The status names a full disk, which neither moves the group nor counts against its node."""
import pytest
from services import MariaDB, PostgreSQL
from support import Failure, wait_for

long = pytest.mark.long


def resource(node, name):
    return next(found for found in node.status()["resources"] if found["name"] == name)


def space_warnings(site):
    return [problem["code"] for problem in site.status()["health"]["problems"] if problem["code"].startswith("disk-")]


def leave_free(database, mebibytes):
    point = database.mount_point
    database.owner().sh(f"rm -f {point}/dump; fallocate -l $(($(stat -f -c '%a * %S' {point}) - ({mebibytes} << 20))) {point}/dump")


def test_a_database_on_a_full_disk_stays_and_returns(site):
    database, (owner, standby) = PostgreSQL(site).protect(), site.nodes
    database.query("CALL add_row(1)")
    wait_for("the standby shows the space", lambda: resource(standby, "db-fs")["space"], 30, 0.5)
    assert "MiB free" in standby.sh("holdfast status") and not space_warnings(site)
    leave_free(database, 1)
    with pytest.raises(Failure):
        for _ in range(10):
            database.admin(owner, "CREATE TABLE t (); DROP TABLE t; SELECT pg_switch_wal()")
    wait_for("the status names the disk", lambda: database.health()["state"] == "down" and "is full" in database.health()["cause"], 60, 0.3)
    assert "is full" in owner.sh("holdfast why resource db-service")
    wait_for("the service has failed more often than its restarts allow",
             lambda: owner.sh("holdfast events --json").count('"new_value":"Failed"') > 4, 90, 1)
    assert database.owner() is owner and resource(owner, "db-service")["restarts"] == 0
    owner.sh(f"rm {database.mount_point}/dump")
    database.await_served(30)
    database.await_protected()
    assert database.owner() is owner and database.rows() == {1} and not space_warnings(site)


@long
def test_only_the_crossings_of_the_threshold_enter_the_database(site):
    database, (owner, standby) = MariaDB(site).protect(megabytes=1024), site.nodes
    owner.sh("holdfast resource set maria-fs FreeSpaceWarning=30 IsAlivePollInterval=500; holdfast group restart maria")

    def free_mebibytes():
        return (resource(standby, "maria-fs")["space"] or {}).get("free_bytes", 0) / 2**20

    def await_free(mebibytes):
        leave_free(database, mebibytes)
        wait_for(f"the standby shows {mebibytes} MiB", lambda: abs(free_mebibytes() - mebibytes) < 1, 30, 0.3)

    await_free(600)
    published = resource(owner, "maria-fs")["published"]
    await_free(400)
    assert resource(owner, "maria-fs")["published"] == published and not space_warnings(site)
    await_free(200)
    wait_for("the status warns", lambda: space_warnings(site) == ["disk-space-low"], 30, 0.3)
    database.await_protected()
    owner.sh("holdfast resource set maria-fs FreeSpaceWarning=10")
    wait_for("the warning ends", lambda: not space_warnings(site), 30, 0.3)

    standby.sh("systemctl start holdfast-metrics")
    scrape = "curl -sf http://localhost:7421/metrics"
    wait_for("the metrics have the space", lambda: 'holdfast_filesystem_free_inodes{resource="maria-fs",group="maria"}' in standby.run(scrape).stdout, 30, 0.5)

    owner.sh(f"mkdir {database.mount_point}/many; cd $_; seq $(stat -f -c %d .) | xargs touch")
    wait_for("the status names the inodes", lambda: "has no free inodes" in owner.sh("holdfast status"), 30, 0.5)


@long
def test_other_failures_still_move_the_group(site):
    database, (owner, standby) = PostgreSQL(site).protect(megabytes=1024), site.nodes
    leave_free(database, 80)
    wait_for("the status warns", lambda: space_warnings(site) == ["disk-space-low"], 30, 0.5)
    owner.sh(f"echo nonsense >>{database.config_directory}/postgresql.conf; systemctl kill --signal=KILL --kill-whom=main {database.unit}")
    wait_for("the standby serves", lambda: database.owner() is standby and database.is_served(), 90, 0.5)
