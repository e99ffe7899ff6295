"""Measures how long PostgreSQL and NFS clients with open connections wait after a power cut. HOLDFAST_LAB_REPEAT sets the number of cuts.

Each client has its own virtual IP, so one cut measures writing and waiting clients, with and without tickle ACKs.
"""

from __future__ import annotations

import contextlib
import json
import statistics
import subprocess
import time

import pytest
from holdfast_lab import config
from holdfast_lab.cluster import HERE, LabCluster
from test_postgresql import CONFIG, CUTS, UNIT, VERSION, sql
from test_storage_changes import UNMASK_NFS

LAB = {"nodes": 3, "product": True, "luns": (64, 512, 256)}
CLIENTS = [(mode, tickles) for tickles in (1, 0) for mode in ("writing", "waiting")]
# Notes the time when a write has reached the server's disk.
NFS_WRITE = "echo x >&9 && sync /proc/self/fd/9 && echo $EPOCHREALTIME >/run/served$1"


@pytest.fixture(scope="module")
def cluster(lab):
    return LabCluster.formed(lab)


def address_of(cluster, group, client):
    return cluster.lab.free_ip("front", CLIENTS.index(client) + (10 if group == "nas" else 20))


def create(node, group, name, kind, properties):
    node.check(f"holdfast resource create {group}-{name} --group {group} --type {kind} {properties}")


def create_storage(cluster, group, lun, contents):
    first = cluster.nodes[0]
    disk = cluster.lab.attach_data()[first.name][lun]
    first.check(f"mkfs.ext4 -q -F -d {contents} {disk} && sync && holdfast group create {group} PersistentState=0", timeout=180)
    create(first, group, "disk", "physical-disk", f"Device={disk} PossibleOwners=node1,node2")
    create(first, group, "files", "filesystem", f"MountPoint=/srv/{group} Dependencies={group}-disk")


def create_addresses(cluster, group, properties=""):
    for i, client in enumerate(CLIENTS):
        create(cluster.nodes[0], group, f"ip{i}", "ip-address", f"Address={address_of(cluster, group, client)} TickleAcks={client[1]} {properties}")


def clock_ahead(node):
    """Returns how far the clock of the node is ahead of this machine's, from the fastest of several questions."""
    def ask():
        asked, theirs = time.time(), float(node.check("date +%s.%N"))
        return time.time() - asked, theirs - (asked + time.time()) / 2

    return min(ask() for _ in range(5))[1]


def watch(served, count, timeout):
    """Returns when each client was served, as soon as `count` clients are served, or after `timeout`."""
    until = time.time() + config.patient(timeout)
    while len(times := served()) < count and time.time() < until:
        time.sleep(5)  # each question takes processor time from the failover
    return times


def measure(cluster, group, figures, start_clients, timeout):
    """`start_clients(owner)` is a context that cuts the power. It yields the time, and a function that returns when each client was served.

    `timeout` limits the outage of a client with tickle ACKs. The start of a systemd unit does not count, because Holdfast cannot influence it.
    """
    runs = {client: [] for client in CLIENTS}
    for _ in range(CUTS):
        owner, other = cluster.owner_and_other(group)
        with start_clients(owner) as (cut, served):
            watch(served, 1, 120 + timeout)
            cluster.wait_owner(other, group, other_than=owner)
            times = watch(served, len(CLIENTS), timeout)
        assert all(client in times for client in CLIENTS if client[1]), f"only {list(times)} were served"
        story, ahead = json.loads(other.check(f"holdfast postmortem {group} --json", timeout=90)), clock_ahead(other)
        assert story["steps"][-1]["name"] == "clients"
        for client, at in times.items():
            run = {"outage": at - cut, **config.support.outage_phases(story, cut + ahead, at + ahead)}
            assert not client[1] or run["outage"] - run.get("systemd-unit", 0) < config.patient(timeout), (client, run)
            runs[client].append(run)
        owner.boot()
        cluster.wait_all()
    for (mode, tickles), found in runs.items():
        medians = ", ".join(f"{name} {statistics.median(run.get(name, 0) for run in found):.2f}" for name in max(found, key=len, default=[]))
        figures(f"{group}, {mode}, TickleAcks={tickles}: served after {len(found)} of {CUTS} cuts; {medians}")
    cluster.nodes[0].check(f"holdfast --wait 90 group offline {group}", timeout=120)


def wait_until_shared(cluster, owner, connections):
    other = next(node for node in cluster.nodes if node is not owner)
    cluster.wait("the connections are shared", lambda: cluster.status(other)["counters"]["client-connections"] >= connections)
    time.sleep(2)  # the count can include an older list


def test_postgresql(cluster, figures, tmp_path):
    first = cluster.nodes[0]
    for node in cluster.nodes[:2]:
        for name, text in CONFIG.items():
            node.put(f"/etc/postgresql/{VERSION}/main/{name}", text, persist=True)
    create_storage(cluster, "db", 1, f"/var/lib/postgresql/{VERSION}")
    create_addresses(cluster, "db")
    create(first, "db", "service", "systemd-unit", f"Unit={UNIT} Dependencies=db-files," + ",".join(f"db-ip{i}" for i in range(len(CLIENTS))))
    first.check("holdfast --wait 120 group online db", timeout=150)
    sql(cluster.wait_owner(first, "db"), "CREATE TABLE records (number bigint PRIMARY KEY, data text)")

    def acknowledged(client):
        offset = time.time() - time.monotonic()
        return [float(line.split()[0]) + offset for line in (tmp_path / str(client)).read_text().splitlines()]

    @contextlib.contextmanager
    def start_clients(owner):
        with contextlib.ExitStack() as stack:
            for client in CLIENTS:
                log = tmp_path / str(client)
                log.unlink(missing_ok=True)
                program = HERE / ("postgres_client.py" if client[0] == "writing" else "postgres_waiter.py")
                # Faster retries would starve the recovery, because PostgreSQL forks for each connection.
                process = stack.enter_context(cluster.lab.outside_popen(
                    ["/usr/bin/python3", str(program), "--connect", f"{address_of(cluster, 'db', client)}:5432", "--interval", "0.2",
                     "--io-timeout", "3600", "--connect-timeout", "1", "--retry-pause", "1", "--log", str(log)], stdout=subprocess.DEVNULL))
                stack.callback(process.kill)
            cluster.wait("all clients are served", lambda: all(map(acknowledged, CLIENTS)))
            wait_until_shared(cluster, owner, 2)
            cut = time.time()
            owner.power_cut()
            yield cut, lambda: {client: later[0] for client in CLIENTS if (later := [at for at in acknowledged(client) if at > cut + 1])}

    measure(cluster, "db", figures, start_clients, 45)


def test_nfs(cluster, figures):
    """Version 3 with the default options. A frozen file system makes the server keep the replies of the waiting clients."""
    first, machine = cluster.nodes[0], cluster.nodes[2]
    first.check("mkdir -p /run/empty")
    create_storage(cluster, "nas", 2, "/run/empty")
    create(first, "nas", "export", "nfs-export", "Clients=10.77.0.0/16 ExportOptions=rw,sync,no_subtree_check,no_root_squash Dependencies=nas-files")
    create_addresses(cluster, "nas", "Dependencies=nas-export")

    def unmask():
        cluster.lab.each(lambda node: node.check(UNMASK_NFS, timeout=60), cluster.nodes)  # the lab boots without them

    unmask()
    first.check("holdfast --wait 180 group online nas", timeout=210)
    machine.put("/root/write", f"exec 9>>/mnt/$1/file$1; touch /run/open$1; read -r </run/go$1; {NFS_WRITE}")
    for i, client in enumerate(CLIENTS):
        machine.check(f"mkdir -p /mnt/{i} && mkfifo /run/go{i} && mount -t nfs -o vers=3,nolock {address_of(cluster, 'nas', client)}:/srv/nas /mnt/{i}",
                      timeout=90)

    def write(mode):
        machine.check("; ".join(f"echo >/run/go{i}" for i, client in enumerate(CLIENTS) if client[0] == mode))

    @contextlib.contextmanager
    def start_clients(owner):
        unmask()
        machine.check("rm -f /run/open? /run/served?; for i in 0 1 2 3; do systemd-run --quiet bash /root/write $i; done", timeout=60)
        machine.wait("the files are open", "ls /run/open0 /run/open1 /run/open2 /run/open3")
        wait_until_shared(cluster, owner, 2)
        ahead = clock_ahead(machine)
        owner.check("fsfreeze --freeze /srv/nas")
        write("waiting")
        owner.wait("the server has both requests", "test $(ps -C nfsd -o stat= | grep -c D) -ge 2")
        time.sleep(0.3)  # until the delayed TCP acknowledgements have left
        cut = time.time()
        owner.power_cut()
        write("writing")
        yield cut, lambda: {CLIENTS[int(line[0])]: float(line[2:]) - ahead
                            for line in machine.run("grep -H . /run/served?").out.replace("/run/served", "").split()}

    measure(cluster, "nas", figures, start_clients, 200)
