"""PostgreSQL of Debian, as it is, on {disk, file system, address, systemd-unit}: what it committed survives every way to lose its node.

HOLDFAST_LAB_REPEAT=20 cuts the power of the owner so often; every cut prints its figures.
"""

from __future__ import annotations

import os

import pytest
from holdfast_lab import config
from holdfast_lab.cluster import Client, LabCluster

LAB = {"nodes": 2, "product": True, "luns": (64, 512)}
CUTS = int(os.environ.get("HOLDFAST_LAB_REPEAT", "1").split(",")[0])
VERSION = config.POSTGRESQL
GROUP, UNIT, PORT = "db", f"postgresql@{VERSION}-main", 5432
CONFIG = {
    "postgresql.conf": f"""
data_directory = '/srv/db/main'
hba_file = '/etc/postgresql/{VERSION}/main/pg_hba.conf'
ident_file = '/etc/postgresql/{VERSION}/main/pg_ident.conf'
external_pid_file = '/var/run/postgresql/{VERSION}-main.pid'
unix_socket_directories = '/var/run/postgresql'
listen_addresses = '*'
shared_buffers = 32MB
""",
    "pg_hba.conf": "local all all trust\nhost all all 10.77.0.0/16 trust\n",
    "start.conf": "manual\n",
}


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab)
    for name, text in CONFIG.items():
        lab.each(lambda node: node.put(f"/etc/postgresql/{VERSION}/main/{name}", text, persist=True))  # noqa: B023
    first = made.nodes[0]
    disk = lab.attach_data()[first.name][1]
    first.check(f"mkswap -q {disk} && sync")
    first.check(f"holdfast -y group create {GROUP} --template postgresql Version={VERSION} Device={disk} Address={made.address}", timeout=60)
    assert "contains swap" in first.check(f"! holdfast -y group prepare {GROUP} 2>&1", timeout=120)
    first.check(f"dd if=/dev/zero of={disk} bs=1M count=1 oflag=direct && ! holdfast group prepare {GROUP} && ! blkid -p {disk}", timeout=120)
    assert "the new file system on /srv/db" in first.check(f"holdfast -y group prepare {GROUP}", timeout=180)
    first.check(f"cp -a /var/lib/postgresql/{VERSION}/main /srv/db/ && sync", timeout=120)
    assert "the existing file system" in first.check(f"holdfast -y group prepare {GROUP}", timeout=120)
    first.check(f"holdfast --wait 120 group online {GROUP}", timeout=150)
    owner = made.wait_owner(first, GROUP)
    sql(owner, "CREATE TABLE records (number bigint PRIMARY KEY, data text)")
    return made


def sql(node, text: str) -> str:
    return node.check(f"psql -h /var/run/postgresql -U postgres -qAtc '{text}'", timeout=60)


@pytest.fixture
def client(cluster, tmp_path, figures):
    def make(what: str) -> Client:
        return Client(cluster, tmp_path / what.replace("/", "-"), figures, what, "postgres_client.py", PORT)

    return make


def start_seconds(node) -> float:
    """How long its last start took, recovery included."""
    begun, ended = (int(node.check(f"systemctl show --value -p {name} {UNIT}")) for name in
                    ("InactiveExitTimestampMonotonic", "ActiveEnterTimestampMonotonic"))  # fmt: skip
    return (ended - begun) / 1e6


def test_a_wrong_data_directory_on_one_node(cluster):
    """The template sets ConfigFiles and DataDirectoryCommand."""
    owner, other = cluster.owner_and_other(GROUP)
    path = f"/etc/postgresql/{VERSION}/main/postgresql.conf"
    owner.check(f"holdfast group drill {GROUP}", timeout=90)
    other.put(path, CONFIG["postgresql.conf"].replace("/srv/db", f"/var/lib/postgresql/{VERSION}"))
    assert f"{path} differs" in owner.check(f"! holdfast group drill {GROUP}", timeout=90)
    error = owner.check(f"! holdfast --wait 180 group move {GROUP} {other.name} 2>&1", timeout=210)
    assert "is outside the file systems of the group" in error
    assert cluster.owner(owner, GROUP) is owner
    assert sql(owner, "SELECT count(*) FROM records").strip() == "0"
    other.put(path, CONFIG["postgresql.conf"])


def test_a_planned_move(cluster, client):
    owner, other = cluster.owner_and_other(GROUP)
    with client("planned move") as writer:
        other.check(f"holdfast --wait 60 group move --no-hold {GROUP} {other.name}", timeout=120)
        cluster.wait_owner(other, GROUP, other_than=owner)
        writer.progress()
    assert "database system was shut down at" in other.check(f"tail -n 20 /var/log/postgresql/postgresql-{VERSION}-main.log"), "it had to recover"


def test_killed_postgres_and_killed_cluster_service(cluster, client, figures):
    owner, _ = cluster.owner_and_other(GROUP)
    with client("postmaster killed") as writer:
        owner.check("kill -KILL $(head -1 /srv/db/main/postmaster.pid)")
        writer.progress()
    assert cluster.wait_owner(owner, GROUP) is owner, "it is restarted where it was"
    with client("holdfastd killed") as writer:
        owner.check("kill -KILL $(pidof holdfastd)")
        writer.progress()
    cluster.wait_all()


def test_a_restart_on_one_machine(cluster, client, figures):
    """What the power cuts are compared with: PostgreSQL killed under load and started again, without any cluster."""
    owner, _ = cluster.owner_and_other(GROUP)
    owner.check("holdfast --wait 60 resource offline db-service", timeout=90)
    owner.check(f"systemctl start {UNIT}", timeout=90)
    with client("one machine, no cluster") as writer:
        owner.check(f"systemctl kill -s KILL {UNIT}; systemctl start {UNIT}", timeout=90)
        writer.progress()
    figures(f"one machine, no cluster: start with recovery {start_seconds(owner):.1f} s")
    owner.check(f"systemctl stop {UNIT} && holdfast --wait 90 resource online db-service", timeout=120)


def test_power_cuts_of_the_owner(cluster, client, figures):
    for round_ in range(CUTS):
        cluster.wait_all()
        owner, other = cluster.owner_and_other(GROUP)
        with client(f"power cut {round_ + 1}/{CUTS} of {owner.name}") as writer:
            owner.power_cut()
            cluster.wait_owner(other, GROUP, other_than=owner)
            writer.progress()
        recovery, outage = start_seconds(other), writer.report["longest_outage"]
        timeout = cluster.timeout_ms / 1000
        figures(f"  heartbeat timeout {timeout:.1f} s + PostgreSQL's start {recovery:.1f} s + {outage - recovery - timeout:.1f} s")
        owner.boot()
        cluster.wait_member(owner)
