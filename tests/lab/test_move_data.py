"""`group prepare --move-data` and `--undo` with Debian's PostgreSQL and MariaDB. The tests of each database build on each other."""
import json
from contextlib import contextmanager

import pytest
from holdfast_lab import config, servers
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "servers": True, "product": True, "luns": (64, 512, 512), "node_memory": 1024, "clock_divisor": 8}
VERSION = config.POSTGRESQL
UNIT = f"postgresql@{VERSION}-main"
DATA = f"/var/lib/postgresql/{VERSION}/main"
ETC = f"/etc/postgresql/{VERSION}/main"
STEPS = "/usr/share/holdfast/templates/steps"
PREPARE = "holdfast --yes --wait 600 group prepare"
DB_ADDRESS, MARIA_ADDRESS = "10.77.1.80", "10.77.1.81"


def run(node, command):
    return node.check(f"exec 2>&1; cd /; {command}", timeout=1200).strip()


def psql(node, statement):
    return run(node, f'runuser -u postgres -- psql -qAtc "{statement}"')


def refusal(node, arguments):
    return run(node, f"! {PREPARE} {arguments}")


def files_in(node, directory):
    return run(node, f"find {directory} -type f -printf '%p %U:%G %m\\n' -exec sha256sum {{}} + | sort")


@contextmanager
def changed(node, change, undo):
    run(node, change)
    try:
        yield
    finally:
        run(node, undo)


@contextmanager
def after_program(node, program, arguments, action):
    """Runs `action` after each call of `program` whose arguments match the pattern."""
    wrapper = f"/usr/sbin/{program}"
    node.put(wrapper, f'#!/bin/sh\n/usr/bin/{program} "$@" || exit\ncase "$*" in {arguments}) {action};; esac\n', mode=0o755)
    try:
        yield
    finally:
        run(node, f"rm {wrapper}")


def kill_after(node, program, arguments):
    """Kills the command and its current step."""
    with after_program(node, program, arguments, "kill -KILL $(cat /run/prepare.pid) $PPID"):
        output = run(node, f"{PREPARE} db --move-data & echo $! >/run/prepare.pid; wait $!; echo status $?")
    assert output.endswith("status 137"), output


@pytest.fixture(scope="module")
def nodes(lab):
    servers.allow_ssh(lab)
    disks = lab.attach_data(replacement_timeout=120)[lab.nodes[0].name]
    LabCluster.formed(lab, heartbeat_timeout_ms=9000)
    first = lab.nodes[0]
    lab.each(lambda node: run(node, f"systemctl enable postgresql mariadb && systemctl start {UNIT} mariadb"))
    psql(first, "CREATE USER app PASSWORD 'secret'; CREATE TABLE test AS SELECT 1 AS n; GRANT ALL ON test TO app")
    run(first, "mariadb -e \"CREATE DATABASE shop; CREATE TABLE shop.test AS SELECT 1 AS n; GRANT ALL ON shop.* TO app IDENTIFIED BY 'secret'\"")
    run(first, f"holdfast -y group create db --template postgresql Version={VERSION} Address={DB_ADDRESS} Device={disks[1]}")
    run(first, f"holdfast -y group create maria --template mariadb Address={MARIA_ADDRESS}/24 Device={disks[2]}")
    return lab.nodes


def test_refusals_change_nothing(lab, nodes):
    first, second = nodes

    def state():
        return [files_in(node, ETC) + run(node, f"systemctl show -P MainPID {UNIT}; ls /var/backups") for node in nodes]

    before = state()
    for node, change, undo, cause in (
        (first, f"chmod g+w {STEPS}", f"chmod g-w {STEPS}", "another user can change"),
        (first, f"truncate -s 1G {DATA}/large", f"rm {DATA}/large", "the shared disk has room for"),
        (first, f"ln -s /opt {DATA}/pg_tblspc/20000", f"rm {DATA}/pg_tblspc/20000", "links to /opt"),
        (first, f"echo listen_addresses=localhost >{ETC}/conf.d/a.conf", f"rm {ETC}/conf.d/a.conf", "conf.d/a.conf"),
        (first, "holdfast resource set db-service Unit=postgresql@51-main", f"holdfast resource set db-service Unit={UNIT}", "51-main is not installed"),
        (first, "holdfast cluster maintenance", "holdfast cluster maintenance --off", "cluster is in maintenance"),
        (first, "holdfast cluster maintenance resource:db-service", "holdfast cluster maintenance --off resource:db-service", "is in maintenance"),
        (second, "sed -i.old 's/^postgres:x:/&9/' /etc/passwd", "mv /etc/passwd.old /etc/passwd", "ids differ"),
        (second, "runuser -u postgres createdb own", "runuser -u postgres dropdb own", f"on {second.name}, this node has its own databases"),
    ):
        with changed(node, change, undo):
            assert cause in refusal(first, "db --move-data")
    for clients in ("10.0.0.0/33", "all", "10.0.0.0/8 trust"):
        assert "expected Clients=SUBNET" in refusal(first, f"db --move-data 'Clients={clients}'")
    assert "no node has changes" in refusal(first, "db --undo")
    assert "will be down" in run(first, "! holdfast group prepare db --move-data")
    assert DATA in " ".join(json.loads(run(first, f"{PREPARE} db --move-data --dry-run --json"))["plan"])
    assert state() == before
    with open(lab.storage.lun_image(1), "rb") as disk:
        assert not any(disk.read(1 << 20))


def test_interruptions_and_the_way_back(nodes):
    first, second = nodes
    psql(second, "ALTER SYSTEM SET listen_addresses = '*'")  # This setting stays behind with the standby's data.
    before = [files_in(node, ETC) for node in nodes]
    kill_after(first, "cp", "*.holdfast-copy")
    run(first, "test -d /srv/db/.holdfast-copy && test ! -e /srv/db/data")
    with after_program(first, "cp", "*.holdfast-copy", f"systemctl start {UNIT}"):
        assert "has changed during the copy" in refusal(first, "db --move-data")
    psql(first, "INSERT INTO test VALUES (2)")

    kill_after(first, "mv", "*.holdfast-copy?data")
    copy = files_in(first, "/srv/db/data/global")
    run(first, f"systemctl start {UNIT}")
    psql(first, "INSERT INTO test VALUES (3)")
    assert "has changed since it was copied" in refusal(first, "db --move-data")
    assert psql(first, "SELECT sum(n) FROM test") == "6"
    assert files_in(first, "/srv/db/data/global") == copy

    run(first, "mv /srv/db/data /srv/db/data.old")
    kill_after(first, "mv", f"*new?{ETC}/postgresql.conf")
    run(first, "holdfast --wait 600 group offline db")
    assert f"is not a copy of {DATA} on this node" in refusal(second, "db --move-data")
    run(first, "holdfast --wait 600 group offline db")
    rules = files_in(first, f"{ETC}/pg_hba.conf")
    assert f"Connected from {second.name} to {DB_ADDRESS}" in run(first, f"{PREPARE} db --move-data")
    assert files_in(first, f"{ETC}/pg_hba.conf") == rules
    assert psql(first, "SHOW data_directory") == "/srv/db/data"
    assert psql(first, "SHOW listen_addresses") == f"localhost,{DB_ADDRESS}"
    assert psql(first, "SELECT sum(n) FROM test") == "6"
    psql(first, "INSERT INTO test VALUES (4)")

    assert "does not have the original data" in refusal(second, "db --undo")
    run(first, f"{PREPARE} db --undo")
    assert [files_in(node, ETC) for node in nodes] == before
    assert [psql(node, "SHOW data_directory") for node in nodes] == [DATA, DATA]
    assert psql(first, "SELECT sum(n) FROM test") == "6"


def test_the_shared_data_is_chosen_after_the_way_back(nodes):
    first, second = nodes
    assert "has changed since it was copied" in refusal(first, "db --move-data")
    run(first, f"systemctl stop {UNIT} && mv {DATA} {DATA}.old")
    for node in nodes:
        run(node, f"echo \"listen_addresses = ''\" >>{ETC}/postgresql.conf")
    block = "nft 'add table inet test; add chain inet test out { type filter hook output priority 0; }; add rule inet test out tcp dport 5432 drop'"
    with changed(second, block, "nft delete table inet test"):
        assert "does not answer on port 5432" in refusal(first, "db --move-data")
    assert psql(first, "SELECT sum(n) FROM test") == "10"
    assert "no longer exists" in refusal(first, "db --undo")
    run(first, f"mkdir {DATA}")
    assert "has no PostgreSQL data" in refusal(first, "db --undo")


def test_a_repeat_admits_clients_without_an_outage(nodes):
    first, second = nodes
    query = f"PGPASSWORD=secret psql -h {DB_ADDRESS} -U app postgres -Atc 'SELECT sum(n) FROM test'"
    assert "no pg_hba.conf entry" in run(second, f"! {query}")
    started = psql(first, "SELECT pg_postmaster_start_time()")
    for _ in range(2):
        assert json.loads(run(first, f"{PREPARE} --json --move-data -- db Clients=10.77.1.0/24"))["warnings"] == []
    assert run(second, f"grep 10.77.1.0 {ETC}/pg_hba.conf") == "host all all 10.77.1.0/24 scram-sha-256"
    assert psql(first, "SELECT pg_postmaster_start_time()") == started
    assert run(second, query) == "10"
    run(first, f"holdfast --wait 600 group move --no-hold db {second.name}")
    assert run(first, query) == "10"
    assert psql(second, "SHOW listen_addresses") == DB_ADDRESS


def test_mariadb_refusals(nodes):
    first, second = nodes
    extra = "/etc/mysql/conf.d/extra.cnf"
    for node, change, undo, cause in (
        (first, f"printf '[mysqld]\\nlog_bin = /var/log/mysql/bin\\n' >{extra}", f"rm {extra}", "log-bin is /var/log/mysql/bin"),
        (first, f"printf '[mysqld]\\nlog-basename = /var/log/db\\n' >{extra}", f"rm {extra}", "log-basename is /var/log/db"),
        (first, "printf '[mysqld]\\nbind-address = 127.0.0.2\\n' >>/etc/mysql/mariadb.cnf", "sed -i /127.0.0.2/d /etc/mysql/mariadb.cnf", "is set after"),
        (first, "holdfast resource set maria-ip Address=172.31.7.80", f"holdfast resource set maria-ip Address={MARIA_ADDRESS}", "virtual IP cannot start"),
        (first, "systemd-run --unit=app -p Requires=mariadb.service sleep infinity", "systemctl stop app", "app.service is running"),
        (first, "mariadb -e \"CREATE TABLE shop.far (n int) DATA DIRECTORY '/var/tmp'\"", "mariadb -e 'DROP TABLE shop.far'", "far.isl"),
        (second, "mariadb -e 'CREATE DATABASE own'", "mariadb -e 'DROP DATABASE own'", "/var/lib/mysql/own"),
    ):
        with changed(node, change, undo):
            assert cause in refusal(first, "maria --move-data")
    assert "no use for Clients" in refusal(first, "maria --move-data Clients=10.77.1.0/24")


def test_an_enforcing_apparmor_profile(nodes, tmp_path):
    first, _ = nodes
    first.put("/root/apparmor_parser", servers.unpack_package("apparmor", tmp_path) / "sbin/apparmor_parser", mode=0o755)
    load = "/root/apparmor_parser --config-file /dev/null --policy-features /sys/kernel/security/apparmor/features --skip-cache --replace /root/profile"
    profile = ("/usr/sbin/mariadbd flags=(attach_disconnected) {\n"
               "capability, network, unix, signal, / r, /{dev,etc,proc,run,sys,tmp,usr,var}/{,**} rwlkmix, RULES }\n")
    first.put("/root/profile", profile.replace("RULES", ""))
    with changed(first, load, load.replace("--replace", "--remove")):
        assert "AppArmor profile /usr/sbin/mariadbd" in refusal(first, "maria --move-data")
        first.put("/root/profile", profile.replace("RULES", "/srv/maria/data/ r, /srv/maria/data/** rwk,"))
        run(first, f"{load} && {PREPARE} maria --move-data --dry-run")


def test_mariadb_and_the_way_back(nodes):
    first, second = nodes
    client = f"mariadb -h {MARIA_ADDRESS} -u app -psecret -NBe"
    second.put("/etc/mysql/mariadb.conf.d/60-tuning.cnf", "[mysqld]\nmax_connections = 50\n")
    before = [files_in(node, "/etc/mysql") for node in nodes]
    with after_program(second, "install", "*draft", "exit 1"):
        assert f"The group is online on {first.name}" in refusal(first, "maria --move-data")
    assert run(second, f"{client} 'SELECT sum(n) FROM shop.test'") == "1"
    first.wait("the status names the unconfigured standby", "holdfast status | grep 'WARNING for maria.*outside the file systems'", 300, 10)
    output = run(first, f"{PREPARE} maria --move-data")
    assert f"Connected from {second.name} to {MARIA_ADDRESS}" in output and "group copy-config maria" in output
    run(second, f"{client} 'INSERT INTO shop.test VALUES (2)'")
    run(first, f"holdfast --wait 600 group move --no-hold maria {second.name}")
    assert run(first, f"{client} 'SELECT sum(n), @@bind_address FROM shop.test'").split() == ["3", f"127.0.0.1,{MARIA_ADDRESS}"]

    with changed(first, "holdfast cluster maintenance group:maria", "holdfast cluster maintenance --off group:maria"):
        assert "is in maintenance" in refusal(first, "maria --undo")
    run(first, "holdfast group create app Requires=maria && holdfast resource create app --group app --type generic-program "
               "'CommandLine=/bin/sleep 1d' && holdfast --wait 600 group online app")
    extra = "/etc/mysql/mariadb.conf.d/70-moved.cnf"
    with changed(first, f"printf '[mysqld]\\ndatadir = /opt\\n' >{extra}", f"rm {extra}"):
        output = refusal(first, "maria --undo")
    assert "also stops the groups app" in output and "names /opt instead of /var/lib/mysql" in output
    run(first, f"{PREPARE} maria --undo")
    assert [files_in(node, "/etc/mysql") for node in nodes] == before
    for node in nodes:
        run(node, "systemctl is-enabled mariadb && systemctl is-active mariadb")
    assert run(first, "mariadb -NBe 'SELECT sum(n) FROM shop.test'") == "1"
