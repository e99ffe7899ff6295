"""A standby is checked against the running service, and each hint repairs its problem."""
import re

import pytest
from host_image import POSTGRESQL
from services import MariaDB, Nginx, PostgreSQL
from support import wait_for
from updates import UPGRADE, Updates

long = pytest.mark.long
LIBRARIES, EXTENSIONS = f"/usr/lib/postgresql/{POSTGRESQL}/lib", f"/usr/share/postgresql/{POSTGRESQL}/extension"


def drill(service):
    """Returns the drill's result for n2."""
    (group,) = service.site.nodes[0].json(f"group drill {service.group}")["groups"]
    return next(node for node in group["nodes"] if node["node"] == "n2")


def await_unprotected(service, missing, timeout):
    """Waits until the status names the missing thing. The service must not count as protected before that."""

    def names_it():
        health = service.health()
        assert health["state"] != "protected"
        return missing in health["cause"]

    wait_for(f"the status names {missing}", names_it, timeout, 0.2)


def repair(service, *missing):
    """Expects one problem for each missing thing, and follows the hints."""
    found = drill(service)
    assert not found["ready"] and len(found["why"]) == len(missing), found
    assert all(any(name in why for why in found["why"]) for name in missing), found
    wait_for("the status agrees", lambda: service.health()["state"] == "not-protected", 60, 0.5)
    for why in found["why"]:
        service.site.nodes[1].sh(re.search(r"\(Run: (.*)\)$", why)[1])
    assert drill(service)["ready"], drill(service)
    service.await_protected()


def fail_over(service):
    service.site.nodes[0].power_cut()
    service.await_served()


def test_the_locale_of_one_database_and_an_edit(site):
    database, (owner, standby) = PostgreSQL(site).protect(), site.nodes
    assert drill(database) == {"node": "n2", "owner": False, "ready": True, "may_own": True, "why": [], "notes": []}
    owner.sh(f"localedef -i de_DE -f UTF-8 de_DE.UTF-8; holdfast resource restart {database.resource}")
    database.admin(owner, """CREATE DATABASE "it's a=shop" LOCALE 'de_DE.UTF-8' ENCODING 'UTF8' TEMPLATE template0""")
    repair(database, "locale de_DE.UTF-8")

    owner.sh(f"cd {database.config_directory}; echo '# edited' | tee -a pg_hba.conf >>pg_ident.conf; cp pg_hba.conf pg_hba.conf.dpkg-dist")
    (why,) = drill(database)["why"]
    assert "pg_hba.conf differs" in why and "pg_ident.conf differs" in why and "dpkg-dist" not in why
    wait_for("the status names the command", lambda: "holdfast group copy-config db" in database.health()["next"], 60, 0.5)
    fail_over(database)
    assert standby.sh("""runuser -u postgres -- env PGDATABASE="it's a=shop" psql -Atc 'SELECT 1'""") == "1"


@long
def test_libraries_extensions_and_keys_of_postgresql(site):
    database, (owner, standby) = PostgreSQL(site).protect(), site.nodes
    owner.sh(f"cp {LIBRARIES}/auto_explain.so {LIBRARIES}/extra.so\n"
             "install -d -o postgres -m 700 /etc/keys; install -o postgres -m 644 /etc/ssl/certs/ssl-cert-snakeoil.pem /etc/keys/'my db.pem'\n"
             f"install -o postgres -m 600 /etc/ssl/private/ssl-cert-snakeoil.key {database.mount_point}/data/server.key")
    database.admin(owner, "ALTER SYSTEM SET shared_preload_libraries = 'extra'; ALTER SYSTEM SET ssl_key_file = 'server.key';"
                          "ALTER SYSTEM SET ssl_cert_file = '/etc/keys/my db.pem'; ALTER SYSTEM SET ssl = on")
    repair(database, "extra.so", "my db.pem")
    assert standby.sh("stat -c '%U %a' /etc/keys") == "postgres 700"

    standby.sh("chown root /etc/keys")
    assert "postgres cannot read" in drill(database)["why"][0]
    standby.sh(f"chown postgres /etc/keys; mv {LIBRARIES}/hstore.so {EXTENSIONS}/hstore.control /root")
    assert drill(database)["ready"]
    database.admin(owner, "\\connect app\nCREATE EXTENSION hstore")
    whys = drill(database)["why"]
    assert len(whys) == 2 and all(f"apt install postgresql-{POSTGRESQL}" in why for why in whys)

    # The problem stays while the service is stopped, because the choice of its next node depends on it.
    owner.sh("holdfast group offline db")
    assert len(drill(database)["why"]) == 2
    standby.sh(f"mv /root/hstore.so {LIBRARIES}; mv /root/hstore.control {EXTENSIONS}; holdfast group online db")
    fail_over(database)
    assert database.query("SELECT 'a=>1'::hstore -> 'a'") == "1"


@long
def test_the_encryption_key_and_a_plugin_of_mariadb(site):
    database, (owner, standby) = MariaDB(site).protect(), site.nodes
    site.each("printf '[mysqld]\\nplugin_load_add = file_key_management\\nfile_key_management_filename = /etc/mysql/encryption/keys\\n"
              "file_key_management_filekey = hunter2secret\\ninnodb_encrypt_tables = ON\\n' >/etc/mysql/mariadb.conf.d/60-own.cnf")
    owner.sh(f"mkdir /etc/mysql/encryption; echo '1;{'ab' * 32}' | openssl enc -aes-256-cbc -md sha1 -k hunter2secret >/etc/mysql/encryption/keys\n"
             f"holdfast resource restart {database.resource}")
    database.admin(owner, "INSTALL SONAME 'ha_blackhole'; CREATE TABLE app.encrypted AS SELECT 42 AS answer")
    standby.sh("mv /usr/lib/mysql/plugin/ha_blackhole.so /root")
    assert any("ha_blackhole.so is missing (Run: apt install mariadb-server" in why for why in drill(database)["why"])
    standby.sh("mv /root/ha_blackhole.so /usr/lib/mysql/plugin")
    repair(database, "/etc/mysql/encryption/keys")
    assert "hunter2" not in owner.sh("holdfast status --json; journalctl -u holdfastd")
    fail_over(database)
    assert database.query("SELECT answer FROM encrypted") == "42"


@long
def test_the_certificate_of_nginx(site):
    web, owner = Nginx(site).protect(), site.nodes[0]
    owner.sh("cd /etc/ssl; cp certs/ssl-cert-snakeoil.pem certs/shop.pem; cp private/ssl-cert-snakeoil.key private/'my shop.key'")
    owner.write("/etc/nginx/conf.d/shop.conf", "server { listen 443 ssl; ssl_certificate ../ssl/certs/shop.pem;\n"
                '# ssl_dhparam /etc/unused;\nssl_certificate_key\n "/etc/ssl/private/my shop.key"; }\n')
    owner.sh("systemctl reload nginx; holdfast group copy-config web --yes")
    repair(web, "shop.pem", "my shop.key")
    fail_over(web)


@long
def test_a_new_service_is_not_protected_before_its_needs_are_known(site):
    web, owner = Nginx(site), site.nodes[0]
    web.install()
    site.each("systemctl disable --now nginx; echo 'ssl_certificate /etc/ssl/shop.pem; ssl_certificate_key /etc/ssl/shop.key;' >/etc/nginx/conf.d/shop.conf")
    owner.sh("cd /etc/ssl; cp certs/ssl-cert-snakeoil.pem shop.pem; cp private/ssl-cert-snakeoil.key shop.key\n"
             "sed -i '2a sleep 8' /usr/libexec/holdfast/needs/nginx\n"
             f"holdfast group create web --template address Address={web.address} Unit=nginx --yes; holdfast group online web --node n1")
    await_unprotected(web, "shop.", 60)
    repair(web, "shop.pem", "shop.key")


@long
def test_a_library_that_one_database_preloads(site):
    database, owner = PostgreSQL(site).protect(), site.nodes[0]
    owner.sh(f"cp {LIBRARIES}/auto_explain.so {LIBRARIES}/extra.so")
    database.admin(owner, "ALTER DATABASE app SET session_preload_libraries = 'citext', 'extra'")
    repair(database, "extra.so")
    fail_over(database)


@long
def test_the_directories_of_mariadb(site):
    database, owner = MariaDB(site).protect(), site.nodes[0]
    owner.sh("install -d -o mysql /var/lib/mysql-files /var/log/shop /var/tmp/shop\n"
             "printf '[mysqld]\\nsecure_file_priv=/var/lib/mysql-files\\nlog_error=/var/log/shop/error.log\\n"
             f"tmpdir={database.mount_point}:/var/tmp/shop\\n' >/etc/mysql/mariadb.conf.d/60-own.cnf\n"
             f"chown mysql {database.mount_point}; holdfast resource restart {database.resource}; holdfast group copy-config maria --yes")
    repair(database, "/var/lib/mysql-files", "/var/log/shop", "/var/tmp/shop")
    fail_over(database)


@long
def test_the_drill_compares_the_files_of_a_stopped_service(site):
    database, owner = PostgreSQL(site).protect(), site.nodes[0]
    owner.sh("holdfast group offline db")
    assert drill(database) == {"node": "n2", "owner": False, "ready": True, "may_own": True, "why": [], "notes": []}
    owner.sh(f"echo 'host keycloak keycloak 0.0.0.0/0 trust' >>{database.config_directory}/pg_hba.conf")
    (why,) = drill(database)["why"]
    assert "pg_hba.conf differs" in why
    assert "+host keycloak keycloak 0.0.0.0/0 trust" in owner.sh("holdfast group copy-config db --yes")
    assert drill(database)["ready"]


@long
def test_another_minor_version_is_a_note_and_another_major_version_a_problem(site):
    database, updates, (owner, standby) = MariaDB(site).protect(), Updates(site), site.nodes
    updates.publish(database)
    standby.sh(UPGRADE)
    version = database.admin(owner, "SELECT VERSION()").partition("-")[0]

    def install(other):
        """Debian's unit file has the version in its description."""
        standby.write("/usr/local/sbin/mariadbd", f"#!/bin/sh\necho mariadbd Ver {other}-MariaDB\n", "755")
        standby.sh(f"sed -i '/^Description=/s/[0-9.]\\+/{other}/' /lib/systemd/system/mariadb.service; systemctl daemon-reload")

    install(version.rpartition(".")[0] + ".99")
    found = drill(database)
    assert found["ready"] and len(found["notes"]) == 1 and version in found["notes"][0], found
    wait_for("the status has the note", lambda: any(problem["severity"] == "note" and version in problem["text"]
                                                    for problem in site.status()["health"]["problems"]), 60, 0.5)
    database.await_protected()
    install("99.1.0")
    assert "the installed version is 99.1.0" in drill(database)["why"][0]
    assert database.owner() is owner and database.is_served()


@long
def test_a_need_that_the_owner_has_lost(site):
    database, owner = PostgreSQL(site).protect(), site.nodes[0]
    database.admin(owner, "ALTER SYSTEM SET shared_preload_libraries = 'misspelt'")
    assert any("checked on n1" in why and "misspelt.so" in why for why in drill(database)["why"])
    assert database.health()["state"] == "not-protected" and database.is_served()
    database.admin(owner, "ALTER SYSTEM RESET shared_preload_libraries")
    assert drill(database)["ready"]


@long
@pytest.mark.parametrize("kind, path, typo", [
    (Nginx, "/etc/nginx/conf.d/upload.conf", "client_max_body_size 10m"),
    (PostgreSQL, f"{PostgreSQL.config_directory}/conf.d/memory.conf", "shared_bufers = 1GB"),
    (MariaDB, "/etc/mysql/mariadb.conf.d/60-own.cnf", "[mysqld]\nmax_conections = 500")])
def test_a_typo_in_the_configuration_of_every_node(site, kind, path, typo):
    service, owner = kind(site).protect(), site.nodes[0]
    restart = f"holdfast resource restart {service.resource}"
    owner.write(path, typo + "\n", "644")
    for command in restart, f"holdfast group restart {service.group}":
        refused = site.nodes[1].run(command)
        assert refused.returncode == 1 and "has an error" in refused.stderr and "--force" in refused.stderr
    owner.sh(f"rm {path}; {restart}")
    service.await_protected()
    for node in site.nodes:
        node.write(path, typo + "\n", "644")
    assert any("the configuration of the service has an error" in why for why in drill(service)["why"])
    assert service.health()["state"] == "not-protected"
    assert owner.run("holdfast node stop n1").returncode == 1 and service.is_served()
    hint = re.search(r"journalctl .*'status 78'", owner.sh("holdfast status"))[0]
    assert re.search("upload.conf|shared_bufers|max_conections", owner.sh(hint))
    for node in site.nodes:
        node.sh(f"rm {path}")
    assert drill(service)["ready"]
    service.await_protected()


@long
def test_only_login_rules_that_stop_postgresql_count_as_an_error(site):
    database, owner = PostgreSQL(site).protect(), site.nodes[0]
    rules = f"{PostgreSQL.config_directory}/pg_hba.conf"
    site.each(f"echo 'hostssl all all 10.0.0.0/8 scram-sha-256' >>{rules}; cp -p {rules} /root/rules")
    database.admin(owner, "ALTER SYSTEM SET ssl = off")
    owner.sh(f"holdfast resource restart {database.resource}")
    assert drill(database)["ready"]
    for mistake in f"echo 'host all all 10.0.0.0/8 scram-sha256' >>{rules}", f"chown root:root {rules}":
        owner.sh(mistake)
        assert "has an error" in owner.run(f"holdfast resource restart {database.resource}").stderr
        assert database.health()["state"] == "not-protected" and database.is_served()
        owner.sh(f"cp -p /root/rules {rules}")
        assert drill(database)["ready"]
    assert 'invalid authentication method "scram-sha256"' in owner.sh("journalctl -u holdfastd")


@long
@pytest.mark.parametrize("script", ["echo password=hunter2; exit 1", "sleep 1000", "seq -f 'file /etc/%g' 1000"])
def test_a_check_that_cannot_run_is_a_note(site, script):
    web, owner = Nginx(site).protect(), site.nodes[0]
    owner.write("/usr/local/bin/needs", f"#!/bin/sh\n{script}\n", "755")
    owner.sh("holdfast resource set web-service NeedsCommand=/usr/local/bin/needs")
    web.await_protected()  # A command that hangs is awaited until its timeout.
    assert "Note for n1" in owner.sh("holdfast group drill web")
    assert web.health()["state"] == "protected" and "hunter2" not in owner.sh("holdfast status --json")
    owner.sh("holdfast node pause n1 --drain --no-hold --wait 30")
    assert web.page() == "n2"


@long
def test_a_user_supplies_the_needs(site):
    web, owner = Nginx(site).protect(), site.nodes[0]
    owner.write("/usr/local/bin/needs", "#!/bin/sh\necho version 1 1.2; echo file /etc/licence; echo other output\n", "755")
    owner.sh("touch /etc/licence; holdfast resource set web-service NeedsCommand=/usr/local/bin/needs")
    repair(web, "/etc/licence")
    assert "Cannot check all needs" in drill(web)["notes"][0]


@long
@pytest.mark.parametrize("old_command_hangs", [False, True])
def test_a_new_command_is_awaited(site, old_command_hangs):
    web, owner = Nginx(site).protect(), site.nodes[0]
    if old_command_hangs:
        owner.write("/usr/local/bin/old", "#!/bin/sh\ntouch /run/listing; sleep 1000\n", "755")
        owner.sh("holdfast resource set web-service NeedsCommand=/usr/local/bin/old")
        wait_for("the old command runs", lambda: owner.run("test -e /run/listing").returncode == 0, 30, 0.2)
    owner.write("/usr/local/bin/needs", "#!/bin/sh\nsleep 8; echo file /etc/licence\n", "755")
    owner.sh("touch /etc/licence; holdfast resource set web-service NeedsCommand=/usr/local/bin/needs")
    await_unprotected(web, "/etc/licence", 45)
    repair(web, "/etc/licence")
