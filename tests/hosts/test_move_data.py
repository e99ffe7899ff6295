"""`group prepare --move-data` refuses while the service still runs, or it completes."""
from contextlib import contextmanager

import pytest
from hosts import Site
from services import MariaDB, PostgreSQL

long = pytest.mark.long
OWN = f"{MariaDB.config_directory}/60-own.cnf"
DROP_IN = "/etc/systemd/system/mariadb.service.d/own.conf"
PG_CONF = f"{PostgreSQL.config_directory}/postgresql.conf"


@pytest.fixture
def single():
    with Site(nodes=1) as site:
        yield site


def ready(kind, site, parameters=""):
    """Returns the database and its node, just before the move."""
    database = kind(site)
    database.install()
    database.create_data()
    database.create_group(parameters)
    return database, site.nodes[0]


def prepare(database, arguments="--move-data"):
    return f"holdfast group prepare {database.group} --yes {arguments} {database.move_parameters if 'move' in arguments else ''} 2>&1"


def refusal(database):
    """Returns the output of a refusal that has left each node's service and files alone."""
    state = (f"systemctl show -p MainPID,ActiveState,UnitFileState {database.unit}; ls /var/backups\n"
             f"find {database.config_directory} -type f -exec sha256sum {{}} + | sort")
    before = database.site.each(state)
    done = database.site.nodes[0].run(prepare(database))
    assert done.returncode == 1 and database.site.each(state) == before, done.stdout
    return done.stdout


def assert_moves(database):
    output = database.site.nodes[0].sh(prepare(database))
    assert database.query("CALL add_row(1); SELECT count(*) FROM written") == "1"
    return output


@contextmanager
def file(node, path, text):
    node.write(path, text)
    node.sh("systemctl daemon-reload")
    yield
    node.sh(f"rm {path}; systemctl daemon-reload")


def test_mariadb_is_refused_if_the_cluster_could_not_start_it(single):
    database, node = ready(MariaDB, single)
    node.sh("systemctl enable mariadb.socket")
    assert "systemctl disable --now mariadb.socket" in refusal(database)
    node.sh("systemctl disable --now mariadb.socket; holdfast resource set maria-fs MountPoint=/home/maria")
    assert "ProtectHome" in refusal(database)
    node.write(DROP_IN, "[Service]\nProtectHome=no\n")
    assert "systemctl daemon-reload" in refusal(database)
    node.sh("systemctl daemon-reload")
    assert_moves(database)


@long
def test_units_that_start_the_service_at_boot(single):
    database, node = ready(MariaDB, single)
    with file(node, "/etc/systemd/system/sockets.target.d/own.conf", "[Unit]\nWants=mariadb.service\n"):
        assert "sockets.target would start mariadb at boot" in refusal(database)
    # This dependency hides behind the link of the enabled unit, so it shows only once the unit is disabled.
    with file(node, "/etc/systemd/system/multi-user.target.d/own.conf", "[Unit]\nWants=mariadb.service\n"):
        assert "multi-user.target would start mariadb at boot" in node.sh(f"! {prepare(database)}")
        assert database.admin(node, "SELECT @@datadir") == "/var/lib/mysql/"
    assert_moves(database)


@long
@pytest.mark.parametrize("setting", ["ProtectSystem=strict", "ReadOnlyPaths=/srv", "InaccessiblePaths=-/srv/maria", "TemporaryFileSystem=/srv"])
def test_a_mount_point_that_the_unit_cannot_write(single, setting):
    database, node = ready(MariaDB, single)
    with file(node, DROP_IN, f"[Service]\n{setting}\n"):
        assert "cannot write to /srv/maria/data" in refusal(database)
    with file(node, DROP_IN, "[Service]\nProtectSystem=strict\nReadWritePaths=/var/lib/mysql /run/mysqld /tmp -/srv/maria/data\n"):
        assert_moves(database)


@long
def test_an_enforcing_apparmor_profile(single):
    """Regular files stand for the kernel's interface. The query overwrites the first lines of .access, and the answer follows them."""
    database, node = ready(MariaDB, single)
    node.sh("mount -t tmpfs tmpfs /sys/kernel/security")

    def load(mode, allowed):
        node.write("/sys/kernel/security/apparmor/profiles", f"other (enforce)\nmariadbd ({mode})\n")
        node.write("/sys/kernel/security/apparmor/.access", "\n" * 200 + f"allow {allowed:#010x}\ndeny 0x00000000\naudit 0x00000000\nquiet 0x00000000\n")

    load("enforce", 4)
    assert "AppArmor profile mariadbd" in refusal(database)
    assert node.sh("head -n 1 /sys/kernel/security/apparmor/.access").startswith("label\0mariadbd\0\2/srv/maria/data/")
    for mode, allowed in ("complain", 0), ("enforce", 6):
        load(mode, allowed)
        node.sh(prepare(database, "--move-data --dry-run"))


@long
@pytest.mark.parametrize("state", ["restart", "stop"])
def test_mariadb_options_from_every_source(single, state):
    database, node = ready(MariaDB, single)
    node.sh(f"systemctl {state} mariadb")
    data = "find /var/lib/mysql -printf '%P %s %T@\\n' | sort"
    before = node.sh(data)
    node.write("/etc/default/mariadb", "MYSQLD_OPTS=--innodb-log-group-home-dir=/opt/redo\n")
    for path, text, cause in (
        (OWN, "[mysqld]\ninnodb_log_group_home = /opt/redo", "innodb-log-group-home-dir is /opt/redo"),
        (DROP_IN, "[Service]\nEnvironmentFile=/etc/default/mariadb", "innodb-log-group-home-dir is /opt/redo"),
        (DROP_IN, "[Service]\nEnvironment='A=$(\"x\" %%s' 'MYSQLD_OPTS=--skip-grant-tables --aria-log-dir-path=/var/lib/mysql'", "aria-log-dir-path is"),
        (DROP_IN, "[Service]\nExecStart=\nExecStart=/usr/sbin/mariadbd --datadir=/var/lib/mysql", "datadir is set after"),
        (DROP_IN, "[Service]\nEnvironment=MYSQLD_OPTS=--defaults-file=/dev/null", "datadir is set after"),
        (DROP_IN, "[Service]\nExecStart=\nExecStart=/usr/bin/mariadbd-safe", "cannot be determined"),
        (OWN, "[mysqld]\nport = abc", "cannot be determined"),
        (OWN, "[mysqld]\nlog_bin = /var/log/mysql/bin", "log-bin is /var/log/mysql/bin"),
        (OWN, "[mysqld]\nlog-basename = /var/log/db", "log-basename is /var/log/db"),
        (OWN, "[mysqld]\ninnodb_data_file_path = ibdata1:12M;/opt/ibdata2:12M", "innodb-data-file-path is"),
        (OWN, "[mysqld]\nskip-networking", "skip-networking is set"),
        (OWN, "[mysqld]\nwsrep_on = ON", "wsrep-on is set"),
        (OWN, "[mysqld]\nssl_key = /var/lib/mysql/key.pem", "ssl-key is /var/lib/mysql/key.pem"),
        (f"{MariaDB.config_directory}/zzz.cnf", "[mysqld]\nbind-address = 127.0.0.1", "bind-address is set after"),
    ):
        with file(node, path, text + "\n"):
            assert cause in refusal(database), text
    assert state != "stop" or node.sh(data) == before
    assert_moves(database)


@long
def test_the_running_mariadb_differs_from_its_files(single):
    database, node = ready(MariaDB, single)
    with file(node, OWN, "[mysqld]\ninnodb_log_group_home_dir = /opt/redo\n"):
        node.sh("systemctl stop mariadb; install -d -o mysql /opt/redo; mv /var/lib/mysql/ib_logfile0 /opt/redo; systemctl start mariadb")
    assert "innodb_log_group_home_dir is /opt/redo" in refusal(database)
    with file(node, OWN, f"[mysqld]\nbind-address = {node.address}\n"):
        node.sh("systemctl stop mariadb; mv /opt/redo/ib_logfile0 /var/lib/mysql; systemctl start mariadb")
    assert f"listens on '{node.address}'" in refusal(database)
    node.sh("systemctl restart mariadb")
    with file(node, OWN, "[mysqld]\nmax_conections = 10\n"):
        assert "max_conections" in refusal(database)

    database.admin(node, "INSTALL SONAME 'server_audit'; ALTER USER root@localhost IDENTIFIED BY 'secret'")
    node.write(OWN, "[mysqld]\nserver_audit_logging = OFF\n")
    assert "/root/.my.cnf" in refusal(database)
    node.write("/root/.my.cnf", "[client]\npassword = secret\n", "600")
    assert_moves(database)


@long
def test_skip_bind_address_keeps_the_address_of_the_node(single):
    database, node = ready(MariaDB, single)
    node.write(OWN, "[mysqld]\nskip-bind-address\n")
    node.sh("systemctl restart mariadb")
    assert_moves(database)
    assert single.client.sh(database.client_command.replace(database.address, node.address), "SELECT 1") == "1"


@long
def test_the_hints_lead_out_of_an_absolute_log_bin(single):
    database, node = ready(MariaDB, single)
    node.write(OWN, "[mysqld]\nlog_bin = /var/lib/mysql/mysql-bin\n")
    node.sh("systemctl restart mariadb")
    assert "relative path" in refusal(database)
    node.write(OWN, "[mysqld]\nlog_bin = mysql-bin\n")
    node.sh("systemctl restart mariadb")
    statement = "PURGE BINARY LOGS TO 'mysql-bin.000002'"
    assert statement in refusal(database)
    database.admin(node, statement)
    assert_moves(database)


@long
@pytest.mark.parametrize("state", ["restart", "stop"])
def test_postgresql_settings_from_every_source(single, state):
    database, node = ready(PostgreSQL, single)
    etc, data = database.config_directory, database.original_data
    node.sh(f"systemctl {state} {database.unit}\n"
            f"echo \"include_if_exists '/etc/postgresql/site.conf'\" >>{PG_CONF}; echo \"include_if_exists 'local.settings'\" >>{PG_CONF}")
    listen = f"listen_addresses = 'localhost,{node.address}'"
    for path, text, cause in (
        ("/etc/postgresql/site.conf", listen, "listen_addresses is set"),
        (f"{etc}/local.settings", listen, "local.settings" if state == "restart" else "listen_addresses is set"),
        (f"{data}/postgresql.auto.conf", listen, "listen_addresses is set"),
        (f"{etc}/pg_ctl.conf", "pg_ctl_options = '-o --listen_addresses=localhost'", "listen_addresses is set"),
        (f"{etc}/pg_ctl.conf", "pg_ctl_options = '-D /opt'", "cannot be determined"),
        (f"/etc/systemd/system/{database.unit}.service.d/own.conf", "[Service]\nExecStart=\nExecStart=/opt/start", "cannot be determined"),
        ("/etc/postgresql/site.conf", f"data_directory = '{data}'", "data_directory is set"),
        (f"{etc}/conf.d/own.conf", f"ssl_key_file = '{data}/server.key'", f"ssl_key_file is {data}/server.key"),
        (f"{etc}/conf.d/own.conf", f"hba_file = '{data}/pg_hba.conf'", "is in the data directory"),
        (f"{etc}/conf.d/own.conf", "hba_file = 'pg_hba.conf'", "does not exist"),
        (f"{etc}/conf.d/own.conf", "work_mme = 1MB", "work_mme"),
    ):
        with file(node, path, text + "\n"):
            assert cause in refusal(database), text
    node.write("/etc/postgresql/site.conf", f"listen_addresses = 'localhost,{database.address}'\n")
    assert_moves(database)


@long
def test_the_running_postgresql_differs_from_its_files(single):
    database, node = ready(PostgreSQL, single)
    for setting, cause in ("listen_addresses = '*'", "listens on '*'"), ("port = 5433", "port 5433"):
        with file(node, f"{database.config_directory}/conf.d/own.conf", setting + "\n"):
            node.sh(f"systemctl restart {database.unit}")
        assert cause in refusal(database)
    node.sh(f"systemctl restart {database.unit}")
    assert_moves(database)


@long
def test_a_data_directory_command_that_would_stop_the_start(single):
    database, node = ready(PostgreSQL, single, "DataDirectoryCommand='echo /var/lib/postgresql'")
    assert "DataDirectoryCommand prints '/var/lib/postgresql'" in refusal(database)
    node.sh("""holdfast resource set db-service 'DataDirectoryCommand=sh -c "echo \\"/srv/db/data\\" $1" sh '"''" """)
    assert_moves(database)


@long
@pytest.mark.parametrize("kind", [PostgreSQL, MariaDB])
def test_a_standby_and_the_way_back(site, kind):
    database, first = ready(kind, site)
    second = site.nodes[1]
    own, header, key = (OWN, "[mysqld]\n", "ssl_key") if kind is MariaDB else (f"{kind.config_directory}/conf.d/own.conf", "", "ssl_key_file")
    with file(second, own, f"{header}{key} = '{kind.original_data}/server.key'\n"):
        assert "on n2, ssl" in refusal(database)
    second.write(own, f"{header}max_connections = 50\n")
    files = f"find {kind.config_directory} -type f -exec sha256sum {{}} + | sort"
    before = site.each(files)
    assert f"holdfast group copy-config {database.group}" in assert_moves(database)
    first.sh(prepare(database))
    first.sh(f"holdfast group move --no-hold {database.group} n2")
    assert database.rows() == {1}

    first.sh(prepare(database, "--undo"))
    assert site.each(files) == before
    assert site.each(f"systemctl is-active {database.unit}") == ["active"] * 2
    assert site.client.run(f"ping -c 1 -W 1 {database.address}").returncode == 1


@long
def test_the_service_is_protected_when_the_command_returns(site):
    database, first = ready(PostgreSQL, site)
    assert f"holdfast group prepare {database.group} --move-data" in first.sh("holdfast status")
    assert "--move-data" in database.health()["next"]
    database.move_parameters += "' '"  # A pasted value can end with a blank.
    # The owner learns the needs late, and the standby must then be checked again.
    first.sh("sed -i '2a [ $1 = version ] || sleep 5' /usr/libexec/holdfast/needs/postgresql@")
    shown = first.sh(f"{prepare(database)} && holdfast status")
    assert f"{database.group} is protected." in shown and "has never run" not in shown
    assert any(item.startswith("Needs=") for item in database.resource_status()["published"])
