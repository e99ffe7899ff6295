"""`holdfast group copy-config` makes the ConfigFiles of the nodes equal, over a real ssh."""
import json
import subprocess

import pytest
from hosts import Host, Site
from services import MariaDB, Nginx, PostgreSQL
from support import wait_for

COPY = "holdfast group copy-config app"
BACKUPS = "/var/backups/holdfast-config"
KEY = "-----BEGIN PRIVATE KEY-----\nc2VjcmV0\n"


@pytest.fixture(scope="module")
def three():
    """Three nodes with the group `app` on n1, whose unit lists /etc/app and /etc/app.conf."""
    with Site(3) as site:
        for node in site.nodes:
            node.write("/etc/systemd/system/app.service", "[Service]\nExecStart=/bin/sleep infinity\n")
        site.each("systemctl daemon-reload")
        site.nodes[0].sh("holdfast group create app --template address Address=192.0.2.111 Unit=app --yes\n"
                         "holdfast resource set app-service ConfigFiles=/etc/app,/etc/app.conf\n"
                         "holdfast group online app --node n1")
        yield site


@pytest.fixture
def nodes(three) -> list[Host]:
    """The files are equal, but newer on the standbys."""
    for node in three.nodes:
        node.sh(f"rm -rf /etc/app /etc/app.conf /etc/linked {BACKUPS}; mkdir /etc/app; cd /etc/app; echo old | tee a.conf b.conf; touch -d -1hour . *")
    return three.nodes


def listing(node: Host) -> str:
    return node.sh(r"cd /etc; find app* -printf '%p %y %m %u %g %l\n' -type f -exec sha256sum {} \; | sort | cat -v")


def refused(node: Host, command: str, code: int = 1) -> str:
    done = node.run(command)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stderr


def ask(node: Host) -> subprocess.Popen:
    """Runs the command on a terminal until it asks its question."""
    process = node.start(f"script -qefc '{COPY}' /root/typescript")
    wait_for("the question", lambda: node.run("grep -q 'y/N' /root/typescript && rm /root/typescript").returncode == 0, 60)
    return process


def expect_drill(node: Host, group: str, ready: bool) -> None:
    result = node.json(f"group drill {group}")
    assert result["ready"] == ready, result


def test_an_edit_reaches_the_standby_and_serves_the_client(site):
    web = Nginx(site).protect()
    n1, n2 = site.nodes
    n1.write("/etc/nginx/sites-available/shop", "server { listen 80 default_server; return 200 edited; }\n", "640")
    n1.sh("cd /etc/nginx; chown root:www-data sites-available/shop; rm sites-enabled/default; ln -s ../sites-available/shop sites-enabled")
    shown = n2.sh("holdfast group copy-config web --dry-run")
    assert "add /etc/nginx/sites-enabled/shop" in shown and "remove /etc/nginx/sites-enabled/default" in shown
    assert "--yes" in refused(n2, "holdfast group copy-config web", 2)
    assert n2.sh("ls /etc/nginx/sites-enabled") == "default"
    n2.sh("holdfast group copy-config web --yes")
    assert n2.sh("stat -Lc '%U:%G %a' /etc/nginx/sites-enabled/shop") == "root:www-data 640"
    expect_drill(n1, "web", True)
    web.await_protected()
    n1.sh("holdfast group move --no-hold web n2")
    assert web.page() == "edited"


@pytest.mark.long
def test_a_typo_needs_force(site):
    PostgreSQL(site).protect()
    n1, n2 = site.nodes
    path = f"{PostgreSQL.config_directory}/conf.d/memory.conf"
    n1.write(path, "shared_bufers = 1GB\n", "644")
    assert "has an error" in refused(n1, "holdfast group copy-config db --yes")
    assert n2.run(f"test -e {path}").returncode == 1
    n1.sh("holdfast group copy-config db --yes --force")
    assert "shared_bufers" in n2.sh(f"cat {path}")


@pytest.mark.long
def test_postgresql_keeps_a_new_login_rule_after_a_power_cut(site):
    database = PostgreSQL(site).protect()
    n1, n2 = site.nodes
    assert "n2 has the same files as n1" in n1.sh("holdfast group copy-config db --yes")
    rule = "host app postgres 192.0.2.254/32 trust"
    n1.sh(f"sed -i '1i {rule}' {database.config_directory}/pg_hba.conf")
    expect_drill(n1, "db", False)
    done = n1.run("holdfast group copy-config db --yes")
    assert (done.returncode, done.stderr) == (0, "") and f"+{rule}\n" in done.stdout
    assert n1.json("group drill db")["ready"]
    assert not [node["obstacles"] for node in n1.status()["nodes"] if node["obstacles"]]
    n1.power_cut()
    database.await_served()
    assert site.client.sh(f"psql -qAt -h {database.address} -U postgres app -c 'SELECT current_user'") == "postgres"
    assert "The node is down" in n2.run("holdfast group copy-config db --yes").stderr


@pytest.mark.long
def test_mariadb_gets_an_edit_behind_the_links_of_my_cnf(site):
    MariaDB(site).protect()
    n1, n2 = site.nodes
    n1.sh("printf '[mysqld]\\nmax_connections = 77\\n' >>/etc/mysql/my.cnf")
    assert "my.cnf differs" in n1.run("holdfast group drill maria").stdout
    (target,) = n1.json("group copy-config maria --yes")["nodes"]
    assert [change["path"] for change in target["changes"]] == ["/etc/mysql/mariadb.cnf"]
    assert n2.sh("readlink /etc/mysql/my.cnf") == "/etc/alternatives/my.cnf"
    expect_drill(n1, "maria", True)
    n1.sh("holdfast group move --no-hold maria n2")
    assert n2.sh("mariadb -NBe 'SELECT @@max_connections'") == "77"


@pytest.mark.long
def test_all_kinds_of_files_are_copied_from_any_node(nodes):
    n1, n2, n3 = nodes
    for node, uid in zip(nodes, (2001, 2002, 2003)):
        node.sh(f"id app || useradd -u {uid} app")
    n2.sh("cd /etc/app; mkdir gone; touch -d -2hours gone/file; ln -s gone sub; touch -hd -2hours sub")
    n1.sh(r"""cd /etc/app; echo new >a.conf; chown app:app a.conf; chmod 600 b.conf; mkdir -m 750 sub; echo top >../app.conf
              head -c 3M /dev/urandom >sub/big; printf '\033[2Jx\n' >$'-a b\n$(touch x)\'\033[1m\xff'; ln -s /missing dangling""")
    shown = n3.sh(f"{COPY} --yes")
    assert "-old\n+new\n" in shown and "mode 0644 -> 0600" in shown and "\033" not in shown
    assert listing(n1) == listing(n2) == listing(n3)
    assert n2.sh("stat -c %u /etc/app/a.conf") == "2002"
    assert n2.sh(f"cd {BACKUPS}/*; cat */etc/app/a.conf; ls */etc/app/gone").split() == ["old", "file"]
    assert n2.sh(f"find {BACKUPS} ! -type l -perm /077 -o ! -user root") == ""
    expect_drill(n1, "app", True)
    assert [node["changes"] for node in n1.json("group copy-config app")["nodes"]] == [[], []]


@pytest.mark.long
@pytest.mark.parametrize("file", ["/etc/app/a.conf", "/etc/app/only-here", "/etc/app.conf"])
def test_a_newer_file_needs_force(nodes, file):
    n1, n2, n3 = nodes
    n1.sh("echo first | tee /etc/app/a.conf /etc/app/b.conf")
    n2.sh(f"echo second >{file}")
    before = [listing(node) for node in nodes]
    refusal = refused(n1, f"{COPY} --yes")
    assert f"{file} on n2" in refusal and "--from n2" in refusal
    assert [listing(node) for node in nodes] == before
    n1.sh(f"{COPY} --yes --force")
    assert listing(n2) == listing(n3) == before[0]
    assert n2.sh(f"cat {BACKUPS}/*/*{file}") == "second"


@pytest.mark.long
def test_mistyped_properties_cause_no_false_advice(nodes):
    n1 = nodes[0]
    expect_drill(n1, "app", True)
    assert "no unit 'ap'" in n1.sh("holdfast resource set app-service Unit=ap --dry-run 2>&1")
    assert "no unit" not in n1.sh("holdfast resource set app-service Unit=app --dry-run 2>&1")
    assert "restart" not in n1.sh("holdfast resource set app-service ConfigFiles=/etc/absent 2>&1")
    try:
        assert "the owner has" not in n1.run("holdfast group drill app").stdout
    finally:
        n1.sh("holdfast resource set app-service ConfigFiles=/etc/app,/etc/app.conf")


@pytest.mark.long
def test_from_names_another_source(nodes):
    n1, n2, n3 = nodes
    n2.sh("echo second >/etc/app/a.conf")
    assert "holdfast group restart app" in n3.sh(f"{COPY} --yes --from n2")
    assert [node.sh("cat /etc/app/a.conf") for node in nodes] == ["second"] * 3
    assert n1.sh("holdfast --complete group copy-config app --from ''").split() == ["n1", "n2", "n3"]
    assert "no node 'n9'" in refused(n1, f"{COPY} --from n9")
    n2.sh("rm -r /etc/app")
    assert "has none of" in refused(n1, f"{COPY} --yes --force --from n2")


@pytest.mark.long
def test_the_own_address_of_the_source_needs_force(nodes):
    n1, n2, _ = nodes
    n1.sh("ip address replace 2001:db8::11/64 dev eth0 nodad")
    for text in "listen 192.0.2.11:80;", "host=192.0.2.11.", "[2001:DB8:0::11]:80", "bind:2001:db8::11", "::ffff:192.0.2.11":
        n1.write("/etc/app/a.conf", text)
        assert "own address" in refused(n1, f"{COPY} --yes"), text
    assert n2.sh("cat /etc/app/a.conf") == "old"
    n1.sh(f"{COPY} --yes --force")
    # 192.0.2.111 is the virtual IP.
    n1.write("/etc/app/b.conf", "192.0.2.111 192.0.2.110 1192.0.2.11 127.0.0.1 ::1 192.0.2.12 2001:db8::110 1:2001:db8::11")
    n1.sh(f"{COPY} --yes")
    assert listing(n2) == listing(n1)


@pytest.mark.long
def test_secrets_are_copied_but_not_shown(nodes):
    n1, n2, _ = nodes
    n1.write("/etc/app/server.pem", KEY)
    n1.write("/etc/app/bare", "c2VjcmV0\n", "640")
    n1.write("/etc/app/root.conf", "c2VjcmV0\n", "600")
    n1.write("/etc/app/a.conf", "port 7\nrequirepass c2VjcmV0\nuser a password c2VjcmV0\nhost a ldap ldapbindpasswd=c2VjcmV0\n", "640")
    n1.write("/etc/app/b.conf", "password = c2VjcmV0\n")
    n1.sh("mkdir -m 700 /etc/app/private; echo c2VjcmV0 >/etc/app/private/bare")
    for shown in n2.sh(f"{COPY} --dry-run --json"), n2.sh(f"{COPY} --yes"):
        assert "+port 7" in shown and "c2VjcmV0" not in shown
    assert listing(n2) == listing(n1)


@pytest.mark.long
def test_the_link_of_a_user_does_not_get_a_file_of_root_copied(nodes):
    n1, n2, _ = nodes
    n2.write("/etc/linked", "n2")
    n1.write("/etc/linked", "n1")
    n1.sh(f"ln -s ../linked /etc/app/link; chown -h www-data /etc/app/link; {COPY} --yes")
    assert n2.sh("cat /etc/app/link") == "n2"
    n1.sh(f"chown -h root /etc/app/link; {COPY} --yes")
    assert n2.sh("cat /etc/app/link") == "n1"


@pytest.mark.long
@pytest.mark.parametrize("fault, repair, cause", [
    ("systemctl stop ssh", "systemctl start ssh", "Cannot reach node n2"),
    (f"mkdir -p {BACKUPS}; mount -t tmpfs -o size=4k none {BACKUPS}; head -c 4k /dev/zero >{BACKUPS}/full", f"umount {BACKUPS}", "No space left"),
    ("mount --bind -o ro /etc /etc", "umount /etc", "/etc/app/a.conf: Read-only"),
    ("userdel shop", "useradd shop", "the user 'shop'"),
    ("systemd-run -u lock flock /run/holdfast-copy-config.lock sleep 999; while flock -n /run/holdfast-copy-config.lock true; do :; done",
     "systemctl stop lock", "another command"),
], ids=["unreachable", "full", "read-only", "no-user", "locked"])
def test_a_failed_node_keeps_its_files_and_the_others_get_theirs(three, nodes, fault, repair, cause):
    n1, n2, n3 = nodes
    three.each("id shop || useradd shop")
    n1.sh("echo new | tee /etc/app/a.conf /etc/app/b.conf; chown shop /etc/app/b.conf")
    before = listing(n2)
    n2.sh(fault)
    done = n1.run(f"{COPY} --yes --json")
    n2.sh(repair)
    assert done.returncode == 1 and "to node n2" in json.loads(done.stderr)["message"], done.stderr
    failed, copied = json.loads(done.stdout)["nodes"]
    assert cause in failed["error"] and not failed["copied"] and copied["copied"]
    assert (listing(n2), listing(n3)) == (before, listing(n1))
    n1.sh(f"{COPY} --yes")
    assert listing(n2) == listing(n1)


@pytest.mark.long
def test_ssh_to_the_wrong_machine_changes_nothing(nodes):
    n1, n2, _ = nodes
    n1.sh("echo new >/etc/app/a.conf")
    assert "ssh connects to node n3" in refused(n1, f"{COPY} --yes --ssh HostName=n3")
    assert n2.sh("cat /etc/app/a.conf") == "old"


@pytest.mark.long
def test_a_node_without_holdfastd_gets_the_files(three, nodes):
    n1, _, n3 = nodes
    n1.sh("echo new >/etc/app/a.conf")
    n3.sh("systemctl stop holdfastd")
    done = n1.run(f"{COPY} --yes")
    n3.sh("systemctl start holdfastd")
    wait_for("n3 is back", lambda: {node["state_text"] for node in n1.status()["nodes"]} == {"Up"}, 60)
    assert done.returncode == 0 and "n3" in done.stderr
    assert listing(n3) == listing(n1)


@pytest.mark.long
def test_huge_files_are_refused(nodes):
    n1, n2, _ = nodes
    n1.sh("head -c 17M /dev/urandom >/etc/app/huge")
    assert "16 MiB" in refused(n2, f"{COPY} --yes")
    n1.sh("cd /etc/app; rm huge; touch {1..500}")
    assert "the limit is" in refused(n2, f"{COPY} --yes")


@pytest.mark.long
@pytest.mark.parametrize("changed", [0, 1], ids=["source", "target"])
def test_an_edit_during_the_question_is_neither_copied_nor_lost(nodes, changed):
    n1, n2, _ = nodes
    n1.sh("echo shown >/etc/app/a.conf")
    question = ask(n1)
    nodes[changed].sh("echo later >/etc/app/a.conf")
    before = listing(n2)
    assert "have changed since" in question.communicate("y\n")[0] and question.returncode == 1
    assert listing(n2) == before


@pytest.mark.long
def test_the_answer_decides(nodes):
    n1, n2, _ = nodes
    n1.sh("echo new >/etc/app/a.conf")
    for answer, code, text in ("n\n", 1, "old"), ("y\n", 0, "new"):
        question = ask(n1)
        question.communicate(answer)
        assert (question.returncode, n2.sh("cat /etc/app/a.conf")) == (code, text)


@pytest.mark.long
def test_a_killed_copy_leaves_whole_files_and_can_be_repeated(nodes):
    n1, n2, _ = nodes
    n1.sh("echo new >/etc/app/a.conf; yes | head -c 1M >/etc/app/b.conf")
    before = listing(n2)
    # The kernel kills the command in the middle of its write to b.conf.
    assert n2.run(f"ulimit -c 0 -f 512; {COPY} --yes; true").returncode != 0
    assert [line for line in listing(n2).splitlines() if ".holdfast-new" not in line] == before.splitlines() != listing(n2).splitlines()
    n2.sh(f"{COPY} --yes")
    assert listing(n2) == listing(n1)
