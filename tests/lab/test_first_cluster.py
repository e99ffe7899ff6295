"""Follows the first-cluster guide, and then cuts the power while a client writes through the virtual IP."""
import re

import pytest
from first_cluster import GUIDE, MACHINES, SECTIONS, follow_first_cluster
from holdfast_lab import config, kernel_update, servers
from manual import QUESTION, steps
from setup_result import check_cluster

LAB = {**MACHINES, "product": None}
STORAGE_TOOLS = ("open-iscsi", "multipath-tools")
PSQL = f"PGPASSWORD=secret PGCONNECT_TIMEOUT=10 timeout 60 /usr/lib/postgresql/{config.POSTGRESQL}/bin/psql -h 10.77.1.80 -U app -Atc"
WRITER = f'n=0; while sleep 1; do n=$((n + 1)); {PSQL} "INSERT INTO rows VALUES ($n)" && echo $n >>/root/committed; done'


@pytest.fixture(scope="module")
def start_lab():
    def start(lab):
        for node in lab.nodes:
            kernel_update.attach_repository(node, ("--reinstall", *STORAGE_TOOLS), lab.state_dir)
        lab.start()

    return start


def prepare_bare_servers(lab, deb):
    """Only n1 gets Holdfast. The module is built outside, because DKMS takes minutes under emulation."""
    servers.allow_ssh(lab)
    servers.install_module(lab)
    lab.each(kernel_update.use_repository)
    lab.each(lambda node: node.check(f"dpkg --remove dkms {' '.join(STORAGE_TOOLS)}", timeout=600))
    _, install, _ = next(steps(GUIDE, "Before you begin"))
    lab.nodes[0].put(f"/root/{deb.name}", deb, timeout=300)
    lab.nodes[0].check(f"cd /root && {install}", timeout=900)


def test_the_guide_has_at_most_five_commands_and_no_whole_wwn():
    found = [step for section in SECTIONS for step in steps(GUIDE, section)]
    assert 0 < len(found) <= 5
    for prompt, command, output in found:
        assert prompt == "n1"
        assert not re.search("[0-9a-f]{16}|[;&|]", " ".join([command, *filter(QUESTION.search, output)]))


def wait_for_commits(client):
    before = int(client.check("wc -l </root/committed"))
    client.wait("five more rows are committed", f"test $(wc -l </root/committed) -ge {before + 5}", 600, 3)


def test_a_client_writes_across_a_power_cut(lab, deb):
    n1, n2 = lab.nodes
    prepare_bare_servers(lab, deb)
    reader = follow_first_cluster(lab, has_packages=False)

    n2.check(f"{PSQL} 'CREATE TABLE rows (number int)' && touch /root/committed", timeout=120)
    n2.put("/root/writer", WRITER)
    n2.check("systemd-run --unit writer sh /root/writer", timeout=120)
    wait_for_commits(n2)
    n1.check("mountpoint /srv/db")
    n1.power_cut()
    wait_for_commits(n2)
    committed = n2.check("systemctl stop writer && cat /root/committed", timeout=120).split()
    assert set(committed) <= set(n2.check(f"{PSQL} 'SELECT number FROM rows'", timeout=120).split())
    reader.step(n2, "holdfast status", ["... db is not protected...", "WARNING for db: Node 'n1' is down..."])

    reader.step(n1, "holdfast node list", ["n1 ... Up ..."])  # Boots the node.
    check_cluster(lab, ["n1", "n2"])
    n1.wait("the database is protected again", "holdfast status | grep 'db is protected.$'", 120, 5)

    n1.check("holdfast --yes --wait 600 group prepare db --undo", timeout=600)
    assert n1.check("cd /; runuser -u postgres -- psql -Atc 'SHOW data_directory'", timeout=120).startswith("/var/lib/postgresql/")
