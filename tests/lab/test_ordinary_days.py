"""The PostgreSQL of the first-cluster guide lives through an update, an edit, a full disk and a power cut. The tests build on each other."""
import json

import pytest
from first_cluster import ADDRESS, MACHINES, UNIT, follow_first_cluster
from holdfast_lab import config, servers
from manual import SLOW_SSH

LAB = MACHINES
PACKAGE = f"postgresql-{config.POSTGRESQL}"
ETC = f"/etc/postgresql/{config.POSTGRESQL}/main"
PSQL = f"PGPASSWORD=secret PGCONNECT_TIMEOUT=20 timeout 120 /usr/lib/postgresql/{config.POSTGRESQL}/bin/psql -h {ADDRESS} -U app -qAtc"


def run(node, command):
    return node.check(f"exec 2>&1; cd /; {command}", timeout=1200).strip()


def await_status(node, pattern):
    node.wait(f"the status has '{pattern}'", f"holdfast status | grep -E {json.dumps(pattern)}", 900, 5)
    print(run(node, "holdfast status"))


def add_row(node, number):
    run(node, f"{PSQL} 'CALL add_row({number})'")


@pytest.fixture(scope="module")
def nodes(lab):
    follow_first_cluster(lab)
    procedure = "CREATE PROCEDURE add_row(n int) LANGUAGE plpgsql AS 'BEGIN INSERT INTO rows VALUES (n); END'"
    run(lab.nodes[1], f'{PSQL} "CREATE TABLE rows (number int); {procedure}"')
    return lab.nodes


def test_an_update(nodes, tmp_path):
    n1, n2 = nodes
    # An emulated machine would need minutes to decompress the package.
    tree = servers.unpack_package(PACKAGE, tmp_path)
    config.tool("rm", "-r", tree / f"usr/lib/postgresql/{config.POSTGRESQL}/lib/bitcode")
    config.tool("dpkg-deb", "-Znone", "--build", tree, tmp_path / "update.deb")
    n1.put("/root/update.deb", tmp_path / "update.deb", timeout=600)
    run(n1, "systemd-run --unit update -p RemainAfterExit=yes -E DEBIAN_FRONTEND=noninteractive apt-get install -y --reinstall /root/update.deb")
    await_status(n2, f"changing.*waiting for the update of package {PACKAGE}")
    n1.wait("apt has finished", "systemctl show -P SubState update | grep -E 'exited|failed'", 900, 5)
    run(n1, "systemctl is-active update")
    await_status(n2, "db is protected.$")
    add_row(n2, 1)
    assert "deleted" not in run(n1, f"readlink /proc/$(systemctl show -P MainPID {UNIT})/exe")
    assert json.loads(run(n1, "holdfast resource show db-service --json"))["restarts"] == 0


def test_an_edit_and_its_copy(nodes):
    n1, n2 = nodes
    run(n1, f"echo 'work_mem = 7MB' >{ETC}/conf.d/tuning.conf && systemctl reload {UNIT}")
    assert "tuning.conf" in run(n1, "! holdfast group drill db")
    await_status(n2, "next: .*holdfast group copy-config db")
    run(n1, f"holdfast group copy-config db --yes {SLOW_SSH}")
    await_status(n2, "db is protected.$")


def test_a_full_disk(nodes):
    n1, n2 = nodes
    run(n1, "fallocate -l $(($(stat -f -c '%a * %S' /srv/db) - 1000000)) /srv/db/dump")
    run(n1, "for i in $(seq 10); do runuser -u postgres -- psql -c 'CREATE TABLE t (); DROP TABLE t' -c 'SELECT pg_switch_wal()' || break; done")
    await_status(n2, "CRITICAL for db: .* /srv/db is full")
    run(n2, f"! {PSQL} 'SELECT 1'")
    run(n1, "rm /srv/db/dump")
    await_status(n2, "db is protected.$")
    add_row(n2, 2)
    run(n1, "mountpoint /srv/db")


def test_a_power_cut(nodes):
    n1, n2 = nodes
    n1.power_cut()
    n2.wait("the client is served", f"{PSQL} 'CALL add_row(3)'", 900, 5)
    assert run(n2, f"{PSQL} \"SELECT count(DISTINCT number), current_setting('work_mem') FROM rows\"") == "3|7MB"
    await_status(n2, "WARNING for db: Node 'n1' is down")
